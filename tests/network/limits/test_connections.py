"""Connections that a database takes, by hand: PostgreSQL's 100, MariaDB's 151, or what is written."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits

TEXT = """netsim: 1
nodes: {{m: {{role: manager, count: 3}}}}
networks: {{net: {{}}}}
services:
  web: {{replicas: {web}, networks: [net], calls: [{{to: db{pool}}}]}}
  jobs: {{replicas: 2, networks: [net], calls: [{{to: tasks.db, count: 2{pool}}}]}}
  db: {{networks: [net], {db}}}
"""


def found(web: int, pool: str, db: str) -> list[Limit]:
    written = loads(TEXT.format(web=web, pool=f", connection: {pool}" if pool else "", db=db))
    return [
        one for one in check_limits(build_model(written, audit=True)) if one.id == "connections"
    ]


@pytest.mark.parametrize(
    ("web", "pool", "db", "wanted"),
    [
        (3, "{pool: 15}", "image: postgres:16", (75, 100, "ok")),
        (5, "{pool: 15}", "image: postgres:16", (105, 100, "risk")),
        (5, "{pool: 15}", "image: mysql:8", (105, 151, "ok")),
        (5, "{pool: 15}", "work: {connections: 300}, image: postgres:16", (105, 300, "ok")),
        (
            9,
            "",
            "image: bitnami/postgresql",
            (110, 100, "risk"),
        ),  # drivers keep 10 if nobody says it
    ],
)
def test_kept_connections_are_counted(
    web: int, pool: str, db: str, wanted: tuple[int, int, str]
) -> None:
    (limit,) = found(web, pool, db)
    assert (limit.used, limit.most, limit.status) == wanted
    assert not limit.refused
    assert ("nobody says it" in limit.detail) == (not pool)
    if not pool:
        assert "beyond 9 for each" in (limit.help or "")


def test_programs_without_such_a_limit_have_none() -> None:
    assert not found(99, "", "image: myapp:1")
    assert not found(99, "", "image: postgres:16, software: unknown")


def test_requests_that_are_refused_for_it_say_so() -> None:
    text = TEXT.format(
        web=5, pool=", connection: {pool: 30}", db="image: postgres:16, work: {io_wait: 5ms}"
    )
    load = "duration: 2s\nload: {users: {from: outside, to: 'web:80', rate: {constant: 1000/s}}}\n"
    text = text.replace("replicas: 5,", "replicas: 5, ports: ['80:80'],", 1) + load
    reason = netsim.run(loads(text), runs=1).summary.overload_reason
    assert (reason.params["used"], reason.params["maximum"]) == (210, 100)
