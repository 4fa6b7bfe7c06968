import redis
from faultline_client import Client, serve


class Lists(Client):
    def connect(self):
        self.redis = redis.Redis(self.server)
        self.redis.ping()

    def txn(self, steps, has_lists):
        transaction = self.redis.pipeline()
        for kind, key, element in steps:
            transaction.lrange(key, 0, -1) if kind == "r" else transaction.rpush(key, element)
        for step, result in zip(steps, transaction.execute()):
            if step[0] == "r":
                step[2] = [int(element) for element in result]
        return steps


serve(Lists)
