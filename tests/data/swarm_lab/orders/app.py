"""Runs one query per request on a pooled connection, which it discards after an error."""

import os
import queue

import psycopg2

idle = queue.LifoQueue()


def take_connection():
    """Return an idle connection, or a new one."""
    try:
        return idle.get_nowait()
    except queue.Empty:
        url = os.environ["DATABASE_URL"]
        connection = psycopg2.connect(url, sslmode="disable", connect_timeout=2)
        connection.autocommit = True
        return connection


def app(_environ, start_response):
    """Answer a request."""
    status = "200 OK"
    try:
        connection = take_connection()
        connection.cursor().execute("SELECT now()")
        idle.put(connection)
    except psycopg2.Error:
        status = "500 Internal Server Error"
    start_response(status, [("Content-Length", "3")])
    return [b"ok\n"]


print("ready", flush=True)
