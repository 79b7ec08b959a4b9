"""A small shop with three services, the first test application. It needs only the standard library.

`web` renders pages, `api` finds similar articles and `store` holds them. The ROLE environment
variable selects the service. Every call resolves the next service by DNS, picks a random task and
opens a new connection. `web` writes an access log in `LOG_FORMAT`.

CPU speed on a shared machine varies by up to 50%. To keep that out of the measurements, a service
repeats its work until the request has used a fixed CPU time, which depends on the article. That
time appears in no setting that netsim could import. Tasks use processes instead of threads to avoid
the GIL.
"""

from __future__ import annotations

import contextlib
import gzip
import html
import json
import os
import random
import socket
import sqlite3
import sys
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler

LOG_FORMAT = 'nginx=$msec $request_time $connection_requests "$request" $status $body_bytes_sent'
ARTICLE_COUNT, CALL_TIMEOUT_S = 4000, 2.0
PROCESS_COUNT = 64
WORDS = [
    "red",
    "blue",
    "green",
    "small",
    "large",
    "old",
    "new",
    "wooden",
    "paper",
    "glass",
    "warm",
    "cold",
    "round",
    "soft",
    "hard",
    "light",
]
WORD_COUNT_BY_ARTICLE = random.Random(3).choices(range(10, 41), k=ARTICLE_COUNT)


def create_article_database() -> sqlite3.Connection:
    """Return an in-memory database with the same articles in every task."""
    rng = random.Random(7)
    database = sqlite3.connect(":memory:")
    database.execute(
        "create table article (id integer primary key, shelf int, price int, text text)"
    )
    database.execute("create index shelves on article (shelf)")
    rows = (
        (k, rng.randrange(400), rng.randrange(100, 9999), " ".join(rng.choices(WORDS, k=count)))
        for k, count in enumerate(WORD_COUNT_BY_ARTICLE)
    )
    database.executemany("insert into article values (?, ?, ?, ?)", rows)
    return database


def call_service(service: str, path: str) -> bytes:
    """Call a random task of a service and return the body. Raises OSError if the call fails."""
    task = random.choice(socket.gethostbyname_ex(f"tasks.{service}")[2])
    connection = HTTPConnection(task, 8000, timeout=CALL_TIMEOUT_S)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read()
    finally:
        connection.close()
    if response.status != 200:
        raise ConnectionError(f"{service} returned HTTP {response.status}")
    return body


class Service:
    """The behavior of one service.

    Attributes:
        callees: The services that it calls, in order.
        cpu_per_word_s: The CPU time per word in the article's description.
    """

    callees: tuple[str, ...] = ()
    cpu_per_word_s = 0.0

    def get_cpu_time_s(self, article_id: int) -> float:
        """Return the CPU time that a request for this article must use."""
        return self.cpu_per_word_s * WORD_COUNT_BY_ARTICLE[article_id]

    def build_response(self, article_id: int, *callee_responses: bytes) -> bytes:
        """Compute the response body from the responses of the callees."""
        raise NotImplementedError


class StoreService(Service):
    """Returns all articles on the same shelf as the requested one."""

    cpu_per_word_s = 60e-6

    def __init__(self) -> None:
        self.articles = create_article_database()

    def build_response(self, article_id: int, *callee_responses: bytes) -> bytes:
        """Return the ID, price and description of each article as JSON."""
        query = (
            "select b.id, b.price, b.text from article a "
            "join article b on a.shelf = b.shelf where a.id = ?"
        )
        return json.dumps(self.articles.execute(query, (article_id,)).fetchall()).encode()


class ApiService(Service):
    """Returns the ten articles with the most similar descriptions."""

    callees = ("store",)
    cpu_per_word_s = 200e-6

    def build_response(self, article_id: int, *callee_responses: bytes) -> bytes:
        """Rank the store's articles by the number of shared words."""
        rows = json.loads(callee_responses[0])
        wanted = next(set(text.split()) for key, _, text in rows if key == article_id)
        ranked = [
            (sum(word in wanted for word in text.split()), key, price, text)
            for key, price, text in rows
        ]
        return json.dumps(sorted(ranked, reverse=True)[:10]).encode()


class ShopWebService(Service):
    """Renders the similar articles as compressed HTML."""

    callees = ("api",)
    cpu_per_word_s = 100e-6

    def build_response(self, article_id: int, *callee_responses: bytes) -> bytes:
        """Return the articles as a gzipped HTML list."""
        items = (
            f"<li id='{key}'><b>{price / 100:.2f}</b> {html.escape(text)}"
            for _, key, price, text in json.loads(callee_responses[0])
        )
        return gzip.compress(("<ul>" + "\n".join(items) + "</ul>").encode())


class ArticleRequestHandler(BaseHTTPRequestHandler):
    """Handles `GET /ARTICLE_ID`."""

    service: Service
    write_access_log = False

    def build_response(self, article_id: int) -> bytes:
        """Call the callees, then repeat the work until it has used its CPU time."""
        cpu_deadline_s = time.process_time() + self.service.get_cpu_time_s(article_id)
        callee_responses = [
            call_service(service, f"/{article_id}") for service in self.service.callees
        ]
        while True:
            body = self.service.build_response(article_id, *callee_responses)
            if time.process_time() >= cpu_deadline_s:
                return body

    def do_GET(self) -> None:
        """Send the response and write the access log."""
        start_s = time.time()
        try:
            status = 200
            body = self.build_response(int(self.path.rpartition("/")[2]))
        except OSError as error:
            status = 502
            body = str(error).encode()
        self.wfile.write(
            f"HTTP/1.0 {status} .\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body
        )
        if self.write_access_log:
            now = time.time()
            sys.stdout.write(
                f'{now:.3f} {now - start_s:.3f} 1 "{self.requestline}" {status} {len(body)}\n'
            )
            sys.stdout.flush()


def serve(service: Service, *, write_access_log: bool) -> None:
    """Serve requests on port 8000 with `PROCESS_COUNT` processes until killed."""
    ArticleRequestHandler.service, ArticleRequestHandler.write_access_log = (
        service,
        write_access_log,
    )
    listener = socket.create_server(("", 8000), backlog=4096)
    for _ in range(PROCESS_COUNT - 1):
        if os.fork() == 0:
            break
    while True:
        connection, client = listener.accept()
        with connection, contextlib.suppress(OSError):
            ArticleRequestHandler(connection, client, None)  # type: ignore[arg-type]


if __name__ == "__main__":
    name = os.environ["ROLE"]
    serve(
        {"store": StoreService, "api": ApiService, "web": ShopWebService}[name](),
        write_access_log=name == "web",
    )
