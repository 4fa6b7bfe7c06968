"""A client for Nomad's variables. Without `?stale`, the leader answers all reads."""

import http.client
import json

from faultline_client import Client, serve


class NomadClient(Client):
    def connect(self):
        self.connection = http.client.HTTPConnection(self.server, 4646)
        self.connection.connect()

    def request(self, method, key, body=None):
        self.connection.request(method, f"/v1/var/{key}", body)
        response = self.connection.getresponse()
        text = response.read()
        if response.status not in (200, 404):
            raise OSError(f"{response.status} {text.decode()}")
        return json.loads(text)["Items"]["value"] if response.status == 200 else None

    def get(self, key):
        return self.request("GET", key)

    def put(self, key, text):
        self.request("PUT", key, json.dumps({"Items": {"value": text}}))


serve(NomadClient)
