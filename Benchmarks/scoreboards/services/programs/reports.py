"""Queries PostgreSQL through psycopg's asynchronous pool. A request has a deadline of one second."""

import asyncio

from psycopg_pool import AsyncConnectionPool
from service import serve_requests


async def main():
    pool = AsyncConnectionPool("host=db user=postgres connect_timeout=5", min_size=2)

    async def count_orders(_):
        async with asyncio.timeout(1), pool.connection() as connection:
            await connection.execute("select count(*) from orders")

    await serve_requests(count_orders, batch=3, every=1)


asyncio.run(main())
