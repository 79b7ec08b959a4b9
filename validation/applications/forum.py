"""A small forum, the second test application. It uses the server in `shop.py`.

`web` calls `people` and then `posts`. Most discussion threads are short, and a few are very long.
"""

from __future__ import annotations

import hashlib
import html
import json
import os
import random

from shop import ARTICLE_COUNT, WORDS, Service, serve

_RNG = random.Random(11)
POST_COUNT_BY_THREAD = [1 + int(_RNG.expovariate(1 / 12)) for _ in range(ARTICLE_COUNT)]


class PeopleService(Service):
    """Lists the users who are online. Every request takes the same CPU time."""

    def get_cpu_time_s(self, thread_id: int) -> float:
        """Return a constant CPU time."""
        return 2.2e-3

    def build_response(self, thread_id: int, *callee_responses: bytes) -> bytes:
        """Return 50 generated user names as JSON."""
        names = (hashlib.sha256(f"{thread_id} {k}".encode()).hexdigest()[:8] for k in range(50))
        return json.dumps(sorted(names)).encode()


class PostsService(Service):
    """Returns the posts of a thread. The CPU time grows with their number."""

    def get_cpu_time_s(self, thread_id: int) -> float:
        """Return a CPU time that is proportional to the number of posts."""
        return 450e-6 * POST_COUNT_BY_THREAD[thread_id]

    def build_response(self, thread_id: int, *callee_responses: bytes) -> bytes:
        """Return the generated posts as JSON."""
        rng = random.Random(thread_id)
        return json.dumps(
            [" ".join(rng.choices(WORDS, k=30)) for _ in range(POST_COUNT_BY_THREAD[thread_id])]
        ).encode()


class ForumWebService(Service):
    """Renders a thread as HTML."""

    callees = ("people", "posts")

    def get_cpu_time_s(self, thread_id: int) -> float:
        """Return a fixed CPU time plus a share for each post."""
        return 1.5e-3 + 60e-6 * POST_COUNT_BY_THREAD[thread_id]

    def build_response(self, thread_id: int, *callee_responses: bytes) -> bytes:
        """Return the users and posts as HTML paragraphs."""
        people, posts = map(json.loads, callee_responses)
        return "".join(f"<p>{html.escape(post)}" for post in [", ".join(people), *posts]).encode()


if __name__ == "__main__":
    name = os.environ["ROLE"]
    serve(
        {"people": PeopleService, "posts": PostsService, "web": ForumWebService}[name](),
        write_access_log=name == "web",
    )
