"""The swarm lab's load generator tells a wrong path from an outage."""

from __future__ import annotations

import asyncio
import random

import pytest

from validation.swarm_lab import load

OK, NOT_FOUND, NO_ROUTE = b"200 OK\r\n\r\n", b"404 \r\n\r\n", b"404 \r\n\r\n404 page not found\n"


async def run_client(responses: list[bytes], duration_s: float) -> load.Client:
    """Send one request at a time to a server that repeats the last of its responses."""
    remaining = iter(responses)

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.0 " + next(remaining, responses[-1]))
        writer.close()

    async with await asyncio.start_server(respond, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        nodes = load.NodeBalancer(["127.0.0.1"], port)
        client = load.Client(nodes, port, lambda _: 100, pool_size=1, rng=random.Random(1))
        await client.run(duration_s)
    return client


@pytest.mark.parametrize("response", [NOT_FOUND, b"301 \r\n\r\n", NO_ROUTE])
def test_wrong_path_stops_the_load(response: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    if response == NO_ROUTE:
        monkeypatch.setattr(load, "ROUTE_DISCOVERY_S", 0)

    client = asyncio.run(run_client([response], duration_s=20))

    assert client.path_error
    assert len(client.requests) < 1000  # The whole run has about 2,000.


@pytest.mark.slow
@pytest.mark.parametrize(
    "responses", [[OK, NOT_FOUND], [NO_ROUTE, OK], [b"503 \r\n\r\n"], [b"429 \r\n\r\n"]]
)
def test_outage_counts_as_failed_requests(responses: list[bytes]) -> None:
    client = asyncio.run(run_client(responses, duration_s=0.1))

    assert not client.path_error
    assert any(request.has_failed for request in client.requests)
