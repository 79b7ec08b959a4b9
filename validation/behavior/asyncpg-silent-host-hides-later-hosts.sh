#!/bin/sh
# asyncpg 0.32.0 (PyPI), compared with psycopg 3.3.11.
#
# Expected: With several hosts, the connect timeout applies to each of them, as in libpq. A host that
#   does not answer then only delays the connection.
# Actual: asyncpg's `timeout` covers the whole list. A silent first host uses all of it, so asyncpg
#   raises TimeoutError and never tries the second. psycopg tries it after 2 s.
# Impact: While the first host of a Patroni cluster is silent, no new connection succeeds, even if
#   that host is only a standby and the primary is healthy.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --target "$dir" asyncpg==0.32.0 'psycopg[binary]==3.3.11'
PYTHONPATH=$dir python3 -B - <<'PY'
import asyncio
import select
import socket

import asyncpg
import psycopg


def tries_second_host(connect):
    """Both hosts accept connections and say nothing, so every client ends with an error."""
    first, second = (socket.create_server(("127.0.0.1", 0)) for _ in range(2))
    try:
        connect([first.getsockname()[1], second.getsockname()[1]])
    except (TimeoutError, asyncio.TimeoutError, psycopg.OperationalError):
        pass
    return bool(select.select([second], [], [], 0)[0])


def with_asyncpg(ports):
    asyncio.run(asyncpg.connect(host=["127.0.0.1"] * 2, port=ports, user="app", timeout=2))


def with_psycopg(ports):
    psycopg.connect(f"host=127.0.0.1,127.0.0.1 port={ports[0]},{ports[1]} user=app connect_timeout=2")


tried = {"asyncpg": tries_second_host(with_asyncpg), "psycopg": tries_second_host(with_psycopg)}
print("second host tried:", tried)
assert tried == {"asyncpg": False, "psycopg": True}
PY
