"""A Dramatiq worker with two threads. Its main thread enqueues a job of 1.5 s every second."""

import logging
import time

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker
from service import report_progress

logging.basicConfig()
broker = RedisBroker(host="db", socket_timeout=5, middleware=[])


@dramatiq.actor(broker=broker)
def resize_image():
    time.sleep(1.5)
    report_progress()


dramatiq.Worker(broker, worker_threads=2).start()
while True:
    try:
        resize_image.send()
    except redis.RedisError as error:
        print(repr(error), flush=True)
    time.sleep(1)
