"""An API that stores orders in Redis. With RETRY=blindly, it repeats a request whose response was lost."""

import os
from http.server import BaseHTTPRequestHandler, HTTPServer

import redis

db = redis.Redis("db", socket_timeout=2, socket_connect_timeout=2)
ATTEMPTS = 2 if os.environ.get("RETRY") == "blindly" else 1


class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        self.respond(201, lambda: db.rpush("orders", "book"))

    def do_GET(self):
        self.respond(200, lambda: db.llen("orders"))

    def respond(self, status, query):
        for _ in range(ATTEMPTS):
            try:
                body = str(query())
                break
            except redis.RedisError as error:
                body = str(error)
        else:
            status = 503
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body.encode())


HTTPServer(("", 8000), Orders).serve_forever()
