"""An RQ worker (`rq_jobs.py work`), or a producer that enqueues a job every three seconds."""

import sys
import time

import redis
import rq
from service import report_progress

if sys.argv[1] == "work":
    rq.Worker(["default"], connection=redis.Redis("db"), default_worker_ttl=60).work(logging_level="WARNING")
else:
    queue = rq.Queue(connection=redis.Redis("db", socket_timeout=5))
    while True:
        try:
            queue.enqueue(report_progress)
        except redis.RedisError as error:
            print(repr(error), flush=True)
        time.sleep(3)
