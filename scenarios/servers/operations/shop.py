"""An application that keeps prices in PostgreSQL. It has its own assertions, metrics and traces, and needs no library for them."""

import collections
import json
import os
import secrets
import time
import urllib.request
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

answers = collections.Counter()


def state(kind, name, condition=True, **details):
    print(json.dumps({"assert": kind, "name": name, "condition": condition, "details": details}), flush=True)


def export(name, start, traceparent):
    _, trace, parent, _ = traceparent.split("-")
    span = {"traceId": trace, "parentSpanId": parent, "spanId": secrets.token_hex(8), "name": name}
    span |= {"startTimeUnixNano": start, "endTimeUnixNano": time.time_ns()}
    body = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}).encode()
    url = os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] + "/v1/traces"
    urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})).close()


class Shop(BaseHTTPRequestHandler):
    def answer(self, status, text=""):
        answers[status] += 1
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())

    def query(self, statement, *values):
        start = time.time_ns()
        try:
            with closing(psycopg2.connect()) as database, database, database.cursor() as cursor:
                cursor.execute(statement, values)
                rows = cursor.fetchall()
        except psycopg2.Error as error:
            state("reachable", "the database is away")
            return self.answer(503, str(error))
        state("always", "an item has at most one price", len(rows) <= 1, rows=rows)
        export(statement.split()[0], start, self.headers["traceparent"])
        self.answer(200, rows[0][0]) if rows else self.answer(404)

    def do_GET(self):
        if self.path == "/metrics":
            return self.answer(200, "".join(f'shop_answers_total{{status="{status}"}} {count}\n' for status, count in answers.items()))
        self.query("select price from items where name = %s", self.path)

    def do_PUT(self):
        price = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.query("insert into items values (%s, %s) on conflict (name) do update set price = %s returning price", self.path, price, price)


ThreadingHTTPServer(("", 8080), Shop).serve_forever()
