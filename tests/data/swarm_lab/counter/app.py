"""Increments a counter in Redis for each request."""

import os

import redis

cache = redis.from_url(os.environ["REDIS_URL"])


def app(environ, start_response):
    """Answer a request."""
    status = "200 OK"
    try:
        if environ["PATH_INFO"] != "/health":
            cache.incr("hits")
    except redis.RedisError:
        status = "500 Internal Server Error"
    start_response(status, [("Content-Length", "3")])
    return [b"ok\n"]


print("ready", flush=True)
