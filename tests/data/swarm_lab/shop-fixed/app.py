"""The application with the retries and the connect timeout that `netsim fix` recommends."""

import functools
import os
import time

import psycopg2


@functools.cache
def connect():
    """Return the worker's connection."""
    connection = psycopg2.connect(os.environ["DATABASE_URL"], sslmode="disable", connect_timeout=1)
    connection.autocommit = True
    return connection


def query():
    """Return whether the query succeeded, after up to 30 retries that start 500 ms apart."""
    for _ in range(1 + 30):
        start = time.monotonic()
        try:
            connect().cursor().execute("SELECT now()")
        except psycopg2.Error:
            connect.cache_clear()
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
