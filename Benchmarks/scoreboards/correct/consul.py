"""A client for Consul's key-value store, with consistent reads."""

import socket

from faultline_client import Client, serve


class ConsulClient(Client):
    def connect(self):
        self.stream = socket.create_connection((self.server, 8500)).makefile("rw", newline="\r\n")

    def request(self, method, path, body=""):
        self.stream.write(f"{method} /v1/kv/{path} HTTP/1.1\nHost: consul\nContent-Length: {len(body)}\n\n{body}")
        self.stream.flush()
        status = self.stream.readline().split()[1]
        headers = dict(line.split(": ", 1) for line in iter(self.stream.readline, "\r\n"))
        text = self.stream.read(int(headers["Content-Length"]))
        if status not in ("200", "404"):
            raise OSError(f"{status} {text}")
        return text if status == "200" else None

    def get(self, key):
        return self.request("GET", f"{key}?raw&consistent")

    def put(self, key, text):
        self.request("PUT", key, text)


serve(ConsulClient)
