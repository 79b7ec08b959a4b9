"""The application with the retries that `netsim fix` recommends."""

import os
import time

import redis

cache = redis.from_url(os.environ["REDIS_URL"])


def query():
    """Return whether the query succeeded, after up to 30 retries that start 500 ms apart."""
    for _ in range(1 + 30):
        start = time.monotonic()
        try:
            cache.incr("hits")
        except redis.RedisError:
            time.sleep(max(0, start + 0.5 - time.monotonic()))
        else:
            return True
    return False


def app(environ, start_response):
    """Answer a request."""
    is_ok = environ["PATH_INFO"] == "/health" or query()
    status = "200 OK" if is_ok else "500 Internal Server Error"
    start_response(status, [("Content-Length", "3")])
    return [b"ok\n"]


print("ready", flush=True)
