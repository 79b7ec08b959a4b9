"""A small forum, of another shape than the shop: ``web`` asks ``people`` who is there, and then ``posts`` for a thread. Most threads are short and some very long."""

from __future__ import annotations

import hashlib
import html
import json
import os
import random

from shop import ARTICLES, WORDS, Role, serve

_CHANCE = random.Random(11)
POSTS_OF = [1 + int(_CHANCE.expovariate(1 / 12)) for _ in range(ARTICLES)]


class People(Role):
    """Who is there takes as long for every page."""

    def cost_s(self, number: int) -> float:
        return 2.2e-3

    def answer(self, number: int, *found: bytes) -> bytes:
        names = (hashlib.sha256(f"{number} {k}".encode()).hexdigest()[:8] for k in range(50))
        return json.dumps(sorted(names)).encode()


class Posts(Role):
    """All posts of a thread."""

    def cost_s(self, number: int) -> float:
        return 450e-6 * POSTS_OF[number]

    def answer(self, number: int, *found: bytes) -> bytes:
        rng = random.Random(number)
        return json.dumps(
            [" ".join(rng.choices(WORDS, k=30)) for _ in range(POSTS_OF[number])]
        ).encode()


class Web(Role):
    """The page."""

    asks = ("people", "posts")

    def cost_s(self, number: int) -> float:
        return 1.5e-3 + 60e-6 * POSTS_OF[number]

    def answer(self, number: int, *found: bytes) -> bytes:
        people, posts = map(json.loads, found)
        return "".join(f"<p>{html.escape(post)}" for post in [", ".join(people), *posts]).encode()


if __name__ == "__main__":
    name = os.environ["ROLE"]
    serve({"people": People, "posts": Posts, "web": Web}[name](), name == "web")
