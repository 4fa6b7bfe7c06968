"""Waits for jobs on a Redis list with redis-py, and retries after errors."""

import time

import redis
from service import report_progress, setting

db = redis.Redis("db", health_check_interval=30, socket_timeout=setting("SOCKET_TIMEOUT"))
while True:
    try:
        if job := db.brpoplpush("jobs", "running", timeout=2):
            db.lrem("running", 1, job)
        report_progress()
    except redis.RedisError as error:
        print(repr(error), flush=True)
        time.sleep(1)
