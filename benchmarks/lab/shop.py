"""A small shop of three services, which all run this file with Python alone: ``web`` makes pages, ``api`` finds what fits to an article, ``store`` keeps them.

Each request opens a connection of its own, looks up the name of the next service, and takes one of its tasks. ``web`` writes an access log in the format
LOG_FORMAT.

How fast a core works changes by half with what others do on the same machine. So that this is not what is measured, an answer is worked out again until it
has had the processor time that belongs to its article, which goes by the length of its description. No setting tells what that is. Each task has some
processes, which answer a request at a time: threads of Python would wait for each other.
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
ARTICLES, PATIENCE_S = 4000, 2.0
PROCESSES = 64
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
WORDS_OF = random.Random(3).choices(range(10, 41), k=ARTICLES)


def articles() -> sqlite3.Connection:
    """The shop's stock, the same in every task."""
    rng = random.Random(7)
    found = sqlite3.connect(":memory:")
    found.execute("create table article (id integer primary key, shelf int, price int, text text)")
    found.execute("create index shelves on article (shelf)")
    rows = (
        (k, rng.randrange(400), rng.randrange(100, 9999), " ".join(rng.choices(WORDS, k=count)))
        for k, count in enumerate(WORDS_OF)
    )
    found.executemany("insert into article values (?, ?, ?, ?)", rows)
    return found


def ask(service: str, path: str) -> bytes:
    """The answer of one of its tasks. Raises ``OSError`` if there is none."""
    task = random.choice(socket.gethostbyname_ex(f"tasks.{service}")[2])
    connection = HTTPConnection(task, 8000, timeout=PATIENCE_S)
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        body = answer.read()
    finally:
        connection.close()
    if answer.status != 200:
        raise ConnectionError(f"{service} answers {answer.status}")
    return body


class Role:
    """One of the services. ``asks``: others, one after the other; ``per_word_s``: processor time for each word of the article."""

    asks: tuple[str, ...] = ()
    per_word_s = 0.0

    def cost_s(self, number: int) -> float:
        """Processor time of a request."""
        return self.per_word_s * WORDS_OF[number]

    def answer(self, number: int, *found: bytes) -> bytes:
        """The work. ``found``: what those say that were asked."""
        raise NotImplementedError


class Store(Role):
    """All articles on the shelf of one."""

    per_word_s = 60e-6

    def __init__(self) -> None:
        self.articles = articles()

    def answer(self, number: int, *found: bytes) -> bytes:
        query = "select b.id, b.price, b.text from article a join article b on a.shelf = b.shelf where a.id = ?"
        return json.dumps(self.articles.execute(query, (number,)).fetchall()).encode()


class Api(Role):
    """The ten that are most like it, by the words of their descriptions."""

    asks, per_word_s = ("store",), 200e-6

    def answer(self, number: int, *found: bytes) -> bytes:
        rows = json.loads(found[0])
        wanted = next(set(text.split()) for key, _, text in rows if key == number)
        alike = [
            (sum(word in wanted for word in text.split()), key, price, text)
            for key, price, text in rows
        ]
        return json.dumps(sorted(alike, reverse=True)[:10]).encode()


class Web(Role):
    """A page of them."""

    asks, per_word_s = ("api",), 100e-6

    def answer(self, number: int, *found: bytes) -> bytes:
        items = (
            f"<li id='{key}'><b>{price / 100:.2f}</b> {html.escape(text)}"
            for _, key, price, text in json.loads(found[0])
        )
        return gzip.compress(("<ul>" + "\n".join(items) + "</ul>").encode())


class Handler(BaseHTTPRequestHandler):
    """Answers ``/NUMBER``."""

    role: Role
    logs = False

    def answer(self, number: int) -> bytes:
        """As often as it takes until the request has had its processor time."""
        spent = time.process_time() + self.role.cost_s(number)
        found = [ask(service, f"/{number}") for service in self.role.asks]
        while True:
            body = self.role.answer(number, *found)
            if time.process_time() >= spent:
                return body

    def do_GET(self) -> None:
        begun = time.time()
        try:
            status, body = 200, self.answer(int(self.path.rpartition("/")[2]))
        except OSError as error:
            status, body = 502, str(error).encode()
        self.wfile.write(
            f"HTTP/1.0 {status} .\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body
        )
        if self.logs:
            now = time.time()
            sys.stdout.write(
                f'{now:.3f} {now - begun:.3f} 1 "{self.requestline}" {status} {len(body)}\n'
            )
            sys.stdout.flush()


def serve(role: Role, logs: bool) -> None:
    """Answer at port 8000, for ever."""
    Handler.role, Handler.logs = role, logs
    listener = socket.create_server(("", 8000), backlog=4096)
    for _ in range(PROCESSES - 1):
        if os.fork() == 0:
            break
    while True:
        connection, client = listener.accept()
        with connection, contextlib.suppress(OSError):
            Handler(connection, client, None)  # type: ignore[arg-type]


if __name__ == "__main__":
    name = os.environ["ROLE"]
    serve({"store": Store, "api": Api, "web": Web}[name](), name == "web")
