"""The web application of `netsim serve`.

It has three routes. `GET /` returns the page, `GET /revision` notifies the page when the file has
changed, and `POST /answer` streams the stages of an answer as JSON lines.
"""

from __future__ import annotations

import asyncio
import json
import socket
import threading
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import uvicorn
from pydantic import ValidationError
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.trustedhost import TrustedHostMiddleware
from starlette.requests import Request
from starlette.responses import HTMLResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import Route

from netsim.report.server.session import Question, WhatIfSession

#: Other names are refused, so that a website cannot reach the page by rebinding its own DNS name.
ALLOWED_HOSTS = ("127.0.0.1", "localhost")
MAX_REQUEST_BODY_BYTES = 65_536
#: The simulations for one question are stopped after this time.
WHAT_IF_SIMULATION_TIMEOUT_S = 300
_PAGE_HEADERS = {"Cache-Control": "no-store", "X-Frame-Options": "DENY"}


class WhatIfServer:
    """Serves the what-if page for a scenario file or the files of a stack.

    One thread runs all simulations, and each question cancels the one before it.

    Attributes:
        app: The ASGI application.
    """

    def __init__(self, *files: str) -> None:
        self._session = WhatIfSession(*files)
        self._simulation_thread = ThreadPoolExecutor(1)
        self._cancel_current = threading.Event()
        self.app = Starlette(
            routes=[
                Route("/", self._get_page),
                Route("/revision", self._get_revision),
                Route("/answer", self._post_question, methods=["POST"]),
            ],
            middleware=[Middleware(TrustedHostMiddleware, allowed_hosts=ALLOWED_HOSTS)],
        )

    def serve(self, listener: socket.socket) -> None:
        """Answer requests on a bound socket until the user presses Ctrl-C."""
        config = uvicorn.Config(self.app, log_level="critical", timeout_graceful_shutdown=1)
        try:
            uvicorn.Server(config).run([listener])
        finally:
            self._cancel_current.set()

    async def _get_page(self, _: Request) -> Response:
        self._cancel_current.set()
        page = self._simulation_thread.submit(self._session.render_page)
        return HTMLResponse(await asyncio.wrap_future(page), headers=_PAGE_HEADERS)

    async def _get_revision(self, _: Request) -> Response:
        return PlainTextResponse(self._session.read_file_change_token(), headers=_PAGE_HEADERS)

    async def _post_question(self, request: Request) -> Response:
        if request.headers.get("origin") != f"http://{request.headers['host']}":
            raise HTTPException(403, "Only the netsim page may send questions.")
        body = b""
        async for chunk in request.stream():
            body += chunk
            if len(body) > MAX_REQUEST_BODY_BYTES:
                raise HTTPException(413, "The question is too large.")
        try:
            question = Question.model_validate_json(body)
        except ValidationError:
            raise HTTPException(422, "The question is malformed.") from None
        self._cancel_current.set()
        self._cancel_current = cancel = threading.Event()
        return StreamingResponse(self._stream(question, cancel), media_type="application/x-ndjson")

    async def _stream(self, question: Question, cancel: threading.Event) -> AsyncIterator[str]:
        loop = asyncio.get_running_loop()
        updates = asyncio.Queue[dict[str, Any] | None]()

        def publish(update: dict[str, Any] | None) -> None:
            if not cancel.is_set():
                loop.call_soon_threadsafe(updates.put_nowait, update)

        job = asyncio.wrap_future(
            self._simulation_thread.submit(self._session.answer, question, cancel, publish)
        )
        job.add_done_callback(lambda _: updates.put_nowait(None))
        deadline = loop.call_later(WHAT_IF_SIMULATION_TIMEOUT_S, cancel.set)
        try:
            while (update := await updates.get()) is not None:
                yield json.dumps(update) + "\n"
        finally:  # Also reached when the browser closes the connection.
            deadline.cancel()
            cancel.set()
