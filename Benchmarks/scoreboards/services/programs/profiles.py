"""Serves user profiles from a Redis cache with redis.asyncio. A request has a deadline of one second."""

import asyncio
import sys

import redis.asyncio as redis
from service import serve_requests, setting

size = setting("BLOCKING_POOL_SIZE")
pool = redis.BlockingConnectionPool(host="db", max_connections=size) if size else redis.ConnectionPool(host="db")
cache = redis.Redis(connection_pool=pool)


async def show_profile(number):
    user = f"user:{number % 7}"
    expected = f"profile of {user}".encode()
    async with asyncio.timeout(1):
        profile = await cache.get(user)
        if profile is None:
            await cache.set(user, expected)
        elif profile != expected:
            sys.exit(f"error: wrong response: {user} received {profile}")


asyncio.run(serve_requests(show_profile, batch=1, every=0.5))
