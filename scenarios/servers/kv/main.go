// A key-value store with a write-ahead log and a synchronous backup. GET /KEY reads, and POST /KEY writes.
// It has a planted defect in compact.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

type store struct {
	sync.Mutex
	values  map[string]string
	log     *os.File
	records int
	backup  string
}

// A server that cannot write must not go on.
func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (s *store) recover() {
	for _, name := range []string{"snapshot", "log"} {
		text, _ := os.ReadFile(name)
		for _, line := range strings.Split(string(text), "\n") {
			if key, value, ok := strings.Cut(line, " "); ok {
				s.values[key] = value
			}
		}
	}
	var err error
	s.log, err = os.OpenFile("log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	log.Printf("recovered %d keys", len(s.values))
}

// compact replaces the log by a snapshot.
func (s *store) compact() {
	file, err := os.Create("snapshot.new")
	must(err)
	for key, value := range s.values {
		_, err = fmt.Fprintln(file, key, value)
		must(err)
	}
	// The defect: without this sync, the log can be gone before the snapshot is durable.
	if os.Getenv("SYNC_SNAPSHOT") != "" {
		must(file.Sync())
	}
	must(file.Close())
	must(os.Rename("snapshot.new", "snapshot"))
	must(s.log.Truncate(0))
}

func (s *store) write(key, value string) error {
	if s.backup != "" {
		client := http.Client{Timeout: 200 * time.Millisecond}
		response, err := client.Post("http://"+s.backup+":8080"+key, "text/plain", strings.NewReader(value))
		if err != nil {
			return err
		}
		response.Body.Close()
	}
	_, err := fmt.Fprintln(s.log, key, value)
	must(err)
	must(s.log.Sync())
	s.values[key] = value
	if s.records++; s.records%4 == 0 {
		s.compact()
	}
	return nil
}

func (s *store) ServeHTTP(response http.ResponseWriter, request *http.Request) {
	value, err := io.ReadAll(request.Body)
	s.Lock()
	defer s.Unlock()
	if request.Method == http.MethodGet {
		fmt.Fprintln(response, s.values[request.URL.Path])
	} else if err == nil {
		err = s.write(request.URL.Path, string(value))
	}
	if err != nil {
		log.Print(err)
		http.Error(response, err.Error(), http.StatusServiceUnavailable)
	}
}

func main() {
	s := &store{values: map[string]string{}}
	flag.StringVar(&s.backup, "backup", "", "the host that gets each write first")
	flag.Parse()
	s.recover()
	if s.backup != "" {
		log.Print("replicating to ", s.backup)
	}
	log.Fatal(http.ListenAndServe(":8080", s))
}
