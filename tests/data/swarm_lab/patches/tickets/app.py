"""Serves a short page."""


def app(environ, start_response):
    """Answer a request."""
    start_response("200 OK", [("Content-Length", "3")])
    return [b"ok\n"]
