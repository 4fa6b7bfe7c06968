"""The built-in client for Redis and Valkey. Its transactions use WATCH, MULTI and EXEC."""

import os
import time

import redis

from faultline_client import Conflict, Failed, OptimisticClient, serve

ACQUIRE = "return redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[2]) and redis.call('incr', KEYS[2])"
IF_HELD = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2])"
SWAP = "return (redis.call('get', KEYS[1]) or 'absent') == ARGV[1] and redis.call('set', KEYS[1], ARGV[2])"


class RedisClient(OptimisticClient):
    def connect(self):
        # Bypass the redis-py connection pool, which resends a command if the connection breaks.
        account = {"username": self.options.get("user"), "password": self.options.get("password")}
        self.connection = redis.Connection(host=self.server, port=self.port(6379), decode_responses=True, **account)
        self.connection.connect()
        self.name = os.urandom(8).hex()
        self.lease = round(1000 * float(self.options.get("lease", 2)))

    def call(self, *words):
        self.connection.send_command(*words)
        return self.connection.read_response()

    def is_failure(self, error):
        refusals = redis.exceptions.ReadOnlyError, redis.exceptions.BusyLoadingError, redis.exceptions.ExecAbortError
        return isinstance(error, refusals) or str(error).startswith(("MASTERDOWN", "NOREPLICAS", "MISCONF", "MOVED", "CLUSTERDOWN"))

    def read(self, key):
        if self.is_in_transaction:
            self.call("watch", key)
        return self.call("get", key), None

    def write(self, key, text):
        self.call("set", key, text)

    def write_if(self, versions, texts):
        self.call("multi")
        for key, text in texts.items():
            self.call("set", key, text)
        return self.call("exec") is not None

    def delete(self, key):
        self.call("del", key)

    def cas(self, key, old, new):
        return self.call("eval", SWAP, 1, key, "absent" if old is None else old, new) is not None

    def append(self, key, element):
        if self.is_in_transaction:
            return super().append(key, element)
        self.call("append", key, f",{element}")

    def increment(self, key, amount):
        return self.call("incrby", key, amount)

    def enqueue(self, element):
        self.call("rpush", "queue", element)

    def dequeue(self):
        element = self.call("lpop", "queue")
        return element and int(element)

    def drain(self):
        return [int(element) for element in self.call("lpop", "queue", 10**9) or []]

    def acquire(self):
        for _ in range(25):
            token = self.call("eval", ACQUIRE, 2, "lock", "token", self.name, self.lease)
            if token:
                return token
            time.sleep(0.02)
        raise Conflict("the lock is taken", code="lock-is-taken")

    def renew(self):
        if not self.call("eval", IF_HELD, 1, "lock", self.name, self.lease):
            raise Failed("the lease has expired", code="lease-expired")

    def release(self):
        self.call("eval", IF_HELD, 1, "lock", self.name, 0)


serve(RedisClient)
