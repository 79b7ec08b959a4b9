"""An application whose path gives the seconds to sleep. The response names the worker."""

import asyncio
import json
import os
import time


def _log(mark):
    with open("handlers.log", "a") as log:
        log.write(mark)


def _describe(started_s):
    _log("(")
    return json.dumps({"worker": os.getpid(), "started_s": started_s}).encode()


def wsgi(environ, start_response):
    """Serve a WSGI request."""
    body = _describe(time.time())
    time.sleep(float(environ["PATH_INFO"][1:]))
    _log(")")
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]


async def asgi(scope, receive, send):  # noqa: ARG001 (Daphne passes it by name)
    """Serve an ASGI request."""
    if scope["type"] != "http":
        return
    body = _describe(time.time())
    await asyncio.sleep(float(scope["path"][1:]))
    _log(")")
    headers = [(b"content-length", b"%d" % len(body))]
    await send({"type": "http.response.start", "status": 200, "headers": headers})
    await send({"type": "http.response.body", "body": body})


def create_flask():
    """Return the application for Flask's development server."""
    from flask import Flask

    app = Flask(__name__)
    app.wsgi_app = wsgi
    return app
