"""Sleeps for the seconds in the query string, plus those in the file `DELAY_FILE`."""

import asyncio
import os
import time

_workers = asyncio.Semaphore(4)


def _compute_sleep_s(query):
    with open(os.environ["DELAY_FILE"]) as delay:
        return float(query) + float(delay.read())


def wsgi(environ, start_response):
    """Serve a WSGI request. A health check has no query, and does not sleep."""
    if environ["QUERY_STRING"]:
        time.sleep(_compute_sleep_s(environ["QUERY_STRING"]))
    start_response("200 OK", [("Content-Length", "2")])
    return [b"ok"]


async def asgi(scope, _receive, send):
    """Serve an ASGI request, four at a time."""
    async with _workers:
        await asyncio.sleep(_compute_sleep_s(scope["query_string"]))
    headers = [(b"content-length", b"2")]
    await send({"type": "http.response.start", "status": 200, "headers": headers})
    await send({"type": "http.response.body", "body": b"ok"})
