// Publishes an event to NATS once a second, and consumes it.
package main

import (
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

func main() {
	var options []nats.Option
	if os.Getenv("RECONNECT_FOREVER") != "" {
		options = append(options, nats.MaxReconnects(-1))
	}
	connection, err := nats.Connect("broker", options...)
	for ; err != nil; connection, err = nats.Connect("broker", options...) {
		log.Print(err)
		time.Sleep(time.Second)
	}
	connection.Subscribe("events", func(*nats.Msg) { os.WriteFile("/tmp/progress", nil, 0o644) })
	for range time.Tick(time.Second) {
		if err := connection.Publish("events", nil); err != nil {
			log.Print(err)
		}
	}
}
