"""The built-in client for HTTP key-value stores that support GET, PUT and DELETE on one URL per key."""

import sys

# Skip importing `ssl`, which is unused and accounts for a quarter of the startup time.
sys.modules["ssl"] = None

import http.client

from faultline_client import Client, Failed, serve


class HTTPClient(Client):
    def connect(self):
        self.connection = http.client.HTTPConnection(self.server, self.port(80))
        self.connection.connect()

    def is_failure(self, error):
        # `http.client` reconnects automatically if the server closed the connection after a response.
        return isinstance(error, ConnectionRefusedError)

    def request(self, method, key, body=None):
        headers = {"traceparent": self.traceparent} if self.traceparent else {}
        self.connection.request(method, self.options.get("path", "/") + key, body, headers)
        response = self.connection.getresponse()
        text = response.read().decode(errors="replace").strip()
        if response.status == 404 and method != "PUT":
            return None
        # The outcome is unknown: a 408 or 5xx can follow a forwarded request, and a redirect can follow a write.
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
