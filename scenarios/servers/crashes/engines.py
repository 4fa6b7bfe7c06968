"""engines.py sqlite|lmdb|postgres: keeps the registers of store.h in a real storage engine.

A value fills several sectors and is repeated in them, so that a torn page shows.
"""

import itertools
import os
import socketserver
import sys
import threading
import time


def padded(value):
    return b"%d " % value * 700


def unpadded(data):
    if data is None:
        return 0
    value = int(bytes(data).split()[0])
    if bytes(data) != padded(value):
        sys.exit(f"the value {value} is damaged")
    return value


class SQLite:
    def __init__(self):
        import sqlite3

        self.database = sqlite3.connect("kv.db", isolation_level=None, check_same_thread=False)
        self.database.executescript(os.environ["PRAGMAS"])
        self.database.execute("create table if not exists kv (k integer primary key, v blob)")
        assert self.database.execute("pragma integrity_check").fetchall() == [("ok",)]

    def get(self, key):
        return self.database.execute("select (select v from kv where k = ?)", (key,)).fetchone()[0]

    def put(self, key, data):
        self.database.execute("replace into kv values (?, ?)", (key, data))


class LMDB:
    def __init__(self):
        import lmdb

        self.environment = lmdb.open("db", map_size=1 << 20, writemap="WRITEMAP" in os.environ)

    def get(self, key):
        with self.environment.begin() as transaction:
            return transaction.get(b"%d" % key)

    def put(self, key, data):
        with self.environment.begin(write=True) as transaction:
            transaction.put(b"%d" % key, data)


class Postgres:
    def __init__(self):
        import psycopg2

        self.writes = itertools.count(1)
        while True:
            try:
                connection = psycopg2.connect(host="127.0.0.1", dbname="postgres", sslmode="disable", gssencmode="disable")
                break
            except psycopg2.OperationalError:
                time.sleep(0.01)
        connection.autocommit = True
        self.cursor = connection.cursor()

    def get(self, key):
        self.cursor.execute("select v from kv where k = %s", (key,))
        return self.cursor.fetchone()[0]

    def put(self, key, data):
        self.cursor.execute("update kv set v = %s where k = %s", (data, key))
        if next(self.writes) % 5 == 0:
            self.cursor.execute("checkpoint")


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            kind, *numbers = line.split()
            key, value, expected = map(int, numbers)
            with lock:
                try:
                    present = unpadded(engine.get(key))
                    writes = kind == b"W" or kind == b"C" and present == expected
                    if writes:
                        engine.put(key, padded(value))
                except BaseException as error:
                    print(repr(error), flush=True)
                    os._exit(1)
            self.wfile.write(b"%d\n" % (present if kind == b"R" else writes))


# What a killed process has left in the page cache must be durable before a client sees it.
os.sync()
engine, lock = {"sqlite": SQLite, "lmdb": LMDB, "postgres": Postgres}[sys.argv[1]](), threading.Lock()
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((os.environ["IP"], 7000), Handler).serve_forever()
