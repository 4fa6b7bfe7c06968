// A member of a hashicorp/memberlist group, which prints each member that it declares dead.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

type printer struct{}

func (printer) NotifyJoin(*memberlist.Node)       {}
func (printer) NotifyUpdate(*memberlist.Node)     {}
func (printer) NotifyLeave(node *memberlist.Node) { fmt.Println("declared dead:", node.Name) }

func main() {
	localHealth := flag.Int("local-health", 0, "the maximum local health score")
	suspicionFactor := flag.Int("suspicion-factor", 1, "the ratio of the longest suspicion timeout to the shortest")
	flag.Parse()

	name, err := os.Hostname()
	check(err)
	addresses, err := net.LookupHost(name)
	check(err)

	config := memberlist.DefaultLANConfig()
	config.Name = name
	config.BindAddr = addresses[0]
	config.Events = printer{}
	config.LogOutput = io.Discard
	config.SuspicionMult = 5
	config.SuspicionMaxTimeoutMult = *suspicionFactor
	config.AwarenessMaxMultiplier = *localHealth + 1
	list, err := memberlist.Create(config)
	check(err)
	for {
		if _, err := list.Join([]string{"n1"}); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	select {}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
