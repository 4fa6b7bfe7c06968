"""Runs a job every two seconds with APScheduler, which stores its schedule in Redis."""

import asyncio

from apscheduler.jobstores.redis import RedisJobStore
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from service import report_progress


async def main():
    scheduler = AsyncIOScheduler(jobstores={"default": RedisJobStore(host="db", socket_timeout=5)}, timezone="UTC")
    scheduler.add_job(report_progress, "interval", seconds=2, id="cleanup", replace_existing=True)
    scheduler.start()
    await asyncio.Event().wait()


asyncio.run(main())
