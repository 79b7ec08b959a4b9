"""Draws combinations of a proxy, a server, a pool and an event, for a blind comparison."""

from __future__ import annotations

import random
from typing import Any

Row = dict[str, Any]
#: The requests per second that the four workers of one backend can serve.
CAPACITY_PER_S = 20
#: How many cases of each shape a draw has. `chain` and `database` have at least three hops.
COUNT_BY_SHAPE = {"proxy": 8, "chain": 3, "database": 5, "vip": 4}
_SERVERS = ("sync", "gthread", "waitress", "granian", "uwsgi", "uvicorn", "puma", "go")
_SETTINGS_BY_PROXY: dict[str, list[Row]] = {
    "nginx": [
        {},
        {"upstream": "least_conn;"},
        {"each": "max_conns=12"},
        {"config": "proxy_read_timeout 1s;"},
        {"config": "proxy_ignore_client_abort on;"},
    ],
    "haproxy": [
        {"config": "balance roundrobin"},
        {"config": "balance leastconn"},
        {"config": "balance roundrobin", "each": "maxconn 8"},
        {"config": "balance roundrobin\n  no option abortonclose", "each": "maxconn 8"},
        {
            "config": "balance roundrobin\n  option abortonclose\n  option redispatch",
            "each": "check",
        },
    ],
    "traefik": [{}, {"middleware": {"inFlightReq": {"amount": 24}}}],
    "caddy": [
        {"config": "lb_policy round_robin"},
        {"config": "lb_policy least_conn"},
        {"config": "lb_policy round_robin\ntransport http {\nmax_conns_per_host 8\n}"},
    ],
}
_POOLS: list[Row] = [
    {"server": "sqlalchemy"},
    {"server": "sqlalchemy", "pool": {"pool_timeout": 1}},
    {"server": "pg", "pool": {"max": 4}},
    {"server": "pg", "pool": {"max": 4, "connectionTimeoutMillis": 500}},
    {"server": "pg", "pool": {"max": 6, "query_timeout": 1500}},
    {"server": "pg", "pool": {"max": 30, "query_timeout": 1500}, "bouncer": ""},
    {"server": "pg", "pool": {"max": 12, "connectionTimeoutMillis": 1000}, "bouncer": ""},
]


def _draw_programs(rng: random.Random, shape: str) -> Row:
    proxies = [name for name in _SETTINGS_BY_PROXY if shape != "vip" or name != "caddy"]
    proxy = rng.choice(proxies)
    row = {"proxy": proxy} | rng.choice(_SETTINGS_BY_PROXY[proxy])
    if shape == "database":
        return row | rng.choice(_POOLS)
    if shape == "chain":
        return row | {"has_middle": True, "server": rng.choice(_SERVERS)}
    if shape == "vip":  # The guests have only gunicorn.
        return row | {"has_vip": True, "server": rng.choice(_SERVERS[:2]), "backends": 2}
    return row | {"server": rng.choice(_SERVERS), "backends": rng.choice((1, 2, 3))}


def draw_row(rng: random.Random, shape: str) -> Row:
    """Draw one case of a shape in `COUNT_BY_SHAPE`."""
    row = _draw_programs(rng, shape)
    backends = row.get("backends", 1)
    capacity_per_s = CAPACITY_PER_S * backends
    row["rate_per_s"] = round(capacity_per_s * rng.choice((0.4, 0.55, 0.7)))
    row["timeout_s"] = rng.choice((2, 3))
    row["retries"] = rng.choice((0, 0, 0, 1))
    events = ["burst", "slow"]
    if shape == "proxy" and backends > 1:
        events += ["silent", "refuse"]
    event = rng.choice(events)
    if event == "burst":
        row["burst_per_s"] = round(capacity_per_s * rng.choice((1.5, 2)))
    else:
        row["fault"] = [event, "db" if shape == "database" else "app1", rng.choice((10, 15, 20))]
    return row


def draw_rows(seed: int) -> dict[str, Row]:
    """Return the rows of one draw, by name."""
    rng = random.Random(seed)
    return {
        f"drawn{seed}-{shape}-{number}": draw_row(rng, shape)
        for shape, count in COUNT_BY_SHAPE.items()
        for number in range(1, count + 1)
    }
