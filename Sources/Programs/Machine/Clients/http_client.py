"""The ready client for a store that has a URL for each key, with GET, PUT and DELETE."""

import sys

# The client has no use for TLS, whose library takes a quarter of its start.
sys.modules["ssl"] = None

import http.client

from faultline_client import Client, Failed, serve


class HTTPClient(Client):
    def connect(self):
        self.connection = http.client.HTTPConnection(self.server, self.port(80))
        self.connection.connect()

    def is_failure(self, error):
        # The library connects again by itself if the server has closed the connection after an answer.
        return isinstance(error, ConnectionRefusedError)

    def request(self, method, key, body=None):
        headers = {"traceparent": self.traceparent} if self.traceparent else {}
        self.connection.request(method, self.options.get("path", "/") + key, body, headers)
        response = self.connection.getresponse()
        text = response.read().decode(errors="replace").strip()
        if response.status == 404 and method != "PUT":
            return None
        # A server or a proxy that answers with 408 or 5xx may have passed the request on, and some redirections follow a write.
        if response.status in (301, 302, 303, 408) or response.status >= 500:
            raise OSError(f"{response.status} {text}")
        if response.status >= 300:
            raise Failed(f"{response.status} {text}")
        return text or None

    def get(self, key):
        return self.request("GET", key)

    def put(self, key, text):
        self.request("PUT", key, text)

    def delete(self, key):
        self.request("DELETE", key)


serve(HTTPClient)
