"""A client for `set-full` that appends orders to a Redis list with redis-py. It has no retries of its own."""

import redis
from faultline_client import Client, serve


class Orders(Client):
    def connect(self):
        self.redis = redis.StrictRedis(self.server, socket_timeout=5)

    def append(self, key, element):
        self.redis.rpush(key, element)

    def get_list(self, key):
        return [int(element) for element in self.redis.lrange(key, 0, -1)]


serve(Orders)
