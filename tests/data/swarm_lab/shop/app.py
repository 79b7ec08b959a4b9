"""Runs one query per request, and connects again after an error."""

import functools
import os

import psycopg2


@functools.cache
def connect():
    """Return the worker's connection."""
    connection = psycopg2.connect(os.environ["DATABASE_URL"], sslmode="disable")
    connection.autocommit = True
    return connection


def app(environ, start_response):
    """Answer a request."""
    status = "200 OK"
    try:
        if environ["PATH_INFO"] != "/health":
            connect().cursor().execute("SELECT now()")
    except psycopg2.Error:
        connect.cache_clear()
        status = "500 Internal Server Error"
    start_response(status, [("Content-Length", "3")])
    return [b"ok\n"]


print("ready", flush=True)
