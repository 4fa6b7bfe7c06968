// A key-value store on hashicorp/raft. Reads go through the log, and followers forward requests to the leader.
//
// Arguments: the node's address, and the addresses of all members, separated by commas.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	bolt "github.com/hashicorp/raft-boltdb"
)

const (
	clientPort = ":6379"
	raftPort   = ":7000"
	// Marks a forwarded request, which is not forwarded again.
	forwarded = "!"
	timeout   = time.Second
)

var node *raft.Raft

type state struct {
	Data     map[string]string
	Index    uint64
	Checksum uint32
}

type machine struct {
	sync.Mutex
	state
}

// The state machine sees only committed commands, so their index is a lower bound of the commit index.
func (m *machine) report() {
	const line = `{"values": {"commit": %d, "applied": %d, "checksum": "%08x"}}` + "\n"
	fmt.Printf(line, m.Index, m.Index, m.Checksum)
}

func (m *machine) Apply(entry *raft.Log) interface{} {
	m.Lock()
	defer m.Unlock()
	m.Index = entry.Index
	m.Checksum = crc32.Update(m.Checksum, crc32.IEEETable, entry.Data)
	m.report()
	switch words := strings.Fields(string(entry.Data)); words[0] {
	case "SET":
		m.Data[words[1]] = words[2]
	case "DEL":
		delete(m.Data, words[1])
	case "GET":
		if value, exists := m.Data[words[1]]; exists {
			return fmt.Sprintf("$%d\r\n%s", len(value), value)
		}
		return "$-1"
	}
	return "+OK"
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.Lock()
	defer m.Unlock()
	bytes, err := json.Marshal(m.state)
	return snapshot(bytes), err
}

func (m *machine) Restore(from io.ReadCloser) error {
	m.Lock()
	defer m.Unlock()
	var restored state
	if err := json.NewDecoder(from).Decode(&restored); err != nil {
		return err
	}
	m.state = restored
	m.report()
	return nil
}

type snapshot []byte

func (s snapshot) Persist(to raft.SnapshotSink) error {
	if _, err := to.Write(s); err != nil {
		to.Cancel()
		return err
	}
	return to.Close()
}

func (snapshot) Release() {}

// Handles a request on the leader.
func lead(request string) string {
	var result raft.Future
	switch words := strings.Fields(request); words[0] {
	case "TRANSFER":
		result = node.LeadershipTransfer()
	case "REMOVE":
		result = node.RemoveServer(raft.ServerID(words[1]), 0, timeout)
	case "ADD":
		result = node.AddVoter(raft.ServerID(words[1]), raft.ServerAddress(words[1]+raftPort), 0, timeout)
	default:
		applied := node.Apply([]byte(request), timeout)
		if applied.Error() == nil {
			return applied.Response().(string)
		}
		result = applied
	}
	if err := result.Error(); err != nil {
		return "-ERR " + err.Error()
	}
	return "+OK"
}

// A connection to the leader, for the requests of one client.
type forwarder struct {
	leader     string
	connection net.Conn
}

func (f *forwarder) close() {
	if f.connection != nil {
		f.connection.Close()
	}
	f.connection = nil
}

func (f *forwarder) forward(request, leader string) string {
	if f.connection == nil || f.leader != leader {
		f.close()
		f.leader = leader
		f.connection, _ = net.DialTimeout("tcp", leader+clientPort, timeout/2)
	}
	if f.connection == nil {
		return "-NOLEADER\r\n"
	}
	f.connection.SetDeadline(time.Now().Add(timeout * 9 / 10))
	fmt.Fprintln(f.connection, forwarded+request)
	response := make([]byte, 256)
	length, err := f.connection.Read(response)
	if err != nil {
		f.close()
		return "-ERR no response from the leader\r\n"
	}
	return string(response[:length])
}

func serve(client net.Conn) {
	var link forwarder
	defer link.close()
	defer client.Close()
	for lines := bufio.NewScanner(client); lines.Scan(); {
		request := lines.Text()
		leader, _, _ := strings.Cut(string(node.Leader()), ":")
		response := "-NOLEADER\r\n"
		if node.State() == raft.Leader {
			response = lead(strings.TrimPrefix(request, forwarded)) + "\r\n"
		} else if leader != "" && !strings.HasPrefix(request, forwarded) {
			response = link.forward(request, leader)
		}
		io.WriteString(client, response)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func setting(name string) int { return must(strconv.Atoi(os.Getenv(name))) }

func configuration(id string) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.LogLevel = "INFO"
	config.ShutdownOnRemove = false
	config.SnapshotThreshold = uint64(setting("SNAPSHOT_THRESHOLD"))
	config.TrailingLogs = uint64(setting("TRAILING_LOGS"))
	config.SnapshotInterval = time.Duration(setting("SNAPSHOT_INTERVAL_MS")) * time.Millisecond
	config.MaxAppendEntries = setting("BATCH_SIZE")
	config.ElectionTimeout = time.Duration(setting("ELECTION_TIMEOUT_MS")) * time.Millisecond
	config.HeartbeatTimeout = config.ElectionTimeout
	config.LeaderLeaseTimeout = config.ElectionTimeout / 2
	return config
}

func main() {
	config := configuration(os.Args[1])
	log := must(bolt.NewBoltStore("raft.db"))
	snapshots := must(raft.NewFileSnapshotStore(".", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(os.Args[1]+raftPort, nil, 3, timeout, os.Stderr))
	var members raft.Configuration
	for _, ip := range strings.Split(os.Args[2], ",") {
		member := raft.Server{ID: raft.ServerID(ip), Address: raft.ServerAddress(ip + raftPort)}
		members.Servers = append(members.Servers, member)
	}
	// The library rejects this after the first start.
	raft.BootstrapCluster(config, log, log, snapshots, transport, members)
	store := &machine{state: state{Data: map[string]string{}}}
	node = must(raft.NewRaft(config, store, log, log, snapshots, transport))
	listener := must(net.Listen("tcp", clientPort))
	for {
		go serve(must(listener.Accept()))
	}
}
