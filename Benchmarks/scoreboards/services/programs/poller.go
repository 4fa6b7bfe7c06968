// Polls an API over HTTP/2 once a second. Each request has a timeout.
package main

import (
	"crypto/tls"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"golang.org/x/net/http2"
)

func main() {
	transport := &http2.Transport{
		AllowHTTP: true,
		DialTLS: func(network, address string, _ *tls.Config) (net.Conn, error) {
			return net.DialTimeout(network, address, 2*time.Second)
		},
	}
	transport.ReadIdleTimeout, _ = time.ParseDuration(os.Getenv("READ_IDLE_TIMEOUT"))
	client := http.Client{Transport: transport, Timeout: 2 * time.Second}
	for range time.Tick(time.Second) {
		response, err := client.Get("http://api:8000/")
		if err != nil {
			log.Print(err)
			continue
		}
		response.Body.Close()
		os.WriteFile("/tmp/progress", nil, 0o644)
	}
}
