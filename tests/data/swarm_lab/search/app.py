"""Waits for 300 ms in each request, and then increments a counter in Redis."""

import os
import time

import redis

cache = redis.from_url(os.environ["REDIS_URL"], socket_connect_timeout=2)


def app(_environ, start_response):
    """Answer a request."""
    status = "200 OK"
    time.sleep(0.3)
    try:
        cache.incr("hits")
    except redis.RedisError:
        status = "500 Internal Server Error"
    start_response(status, [("Content-Length", "3")])
    return [b"ok\n"]


print("ready", flush=True)
