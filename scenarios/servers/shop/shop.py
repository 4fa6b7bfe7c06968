"""A shop with two bugs. FIXES lists the fixes to apply: `outbox`, `idempotent`, or both."""

import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import psycopg2
import redis

FIXES = os.environ["FIXES"]
ERRORS = (psycopg2.Error, redis.RedisError)
queue = redis.Redis("queue", socket_timeout=5, socket_connect_timeout=2)
database = None


def sql(statement, *values):
    """Runs a statement in a transaction of its own, and reconnects after an error."""
    global database
    if database is None or database.closed:
        database = psycopg2.connect("host=db dbname=postgres connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=5")
        database.autocommit = True
    with database.cursor() as cursor:
        cursor.execute(statement, values)
        return [row[0] for row in cursor] if cursor.description else []


class API(BaseHTTPRequestHandler):
    def do_POST(self):
        try:
            [order] = sql("INSERT INTO orders DEFAULT VALUES RETURNING id")
            queue.lpush("jobs", order)
            self.send_response(201)
        except ERRORS as error:
            print("error:", error, flush=True)
            self.send_response(503)
        self.end_headers()


def ship(order):
    if "idempotent" in FIXES:
        sql("INSERT INTO shipments SELECT %s WHERE %s NOT IN (SELECT order_id FROM shipments)", order, order)
    else:
        sql("INSERT INTO shipments VALUES (%s)", order)


def work():
    print("waiting for jobs", flush=True)
    while True:
        try:
            # A job stays in the list `active` until it is done, so that a crash cannot lose it.
            job = queue.lindex("active", 0) or queue.brpoplpush("jobs", "active", timeout=2)
            if job:
                ship(int(job))
                queue.lrem("active", 1, job)
            elif "outbox" in FIXES:
                for order in sql("SELECT id FROM unshipped ORDER BY id"):
                    queue.lpush("jobs", order)
        except ERRORS as error:
            print("error:", error, flush=True)
            time.sleep(1)


if sys.argv[1] == "worker":
    work()
else:
    HTTPServer(("", 8000), API).serve_forever()
