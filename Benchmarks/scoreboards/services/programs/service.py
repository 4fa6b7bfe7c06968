"""What the Python services share: progress reports for healthy.sh, and settings from the environment."""

import asyncio
import os


def report_progress():
    with open("/tmp/progress", "w"):
        pass


def setting(name, default=None):
    return int(os.environ[name]) if name in os.environ else default


async def serve_requests(handle, batch, every):
    """Stands in for a web framework: starts a batch of requests at an interval, and logs their errors."""

    async def request(number):
        try:
            await handle(number)
            report_progress()
        except Exception as error:
            print("request failed:", repr(error), flush=True)

    number = 0
    async with asyncio.TaskGroup() as requests:
        while True:
            for _ in range(batch):
                number += 1
                requests.create_task(request(number))
            await asyncio.sleep(every)
