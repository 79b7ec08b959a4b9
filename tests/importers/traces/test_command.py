"""Combines traces with stack files and recordings on the command line."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.scenario.calls import iter_calls
from tests.cli.helpers import invoke, invoke_json
from tests.helpers import REPO_ROOT
from tests.importers.traces.helpers import CLIENT, server, span, write_traces

STACK = """
services:
  proxy: {image: nginx, ports: ["80:80"], depends_on: [front], networks: [public]}
  front:
    image: shop/front
    environment: {OTEL_SERVICE_NAME: storefront}
    networks: [public, private]
    deploy: {replicas: 3}
  cart: {image: shop/cart, networks: [other]}
  db: {image: "postgres:17", networks: [private]}
networks: {public: {}, private: {}, other: {}}
"""


def write_shop_traces(path: Path) -> Path:
    query = span(CLIENT, "SELECT", (1, 2), db_system="postgresql", server_address="10.0.1.7")
    cart = span(CLIENT, "GET", (3, 6), server("CartService", "/cart", (4, 5)))
    ads = span(CLIENT, "GET", (7, 9), server("ads", "/ad", (7, 8)))
    return write_traces(path, [server("storefront", "/", (0, 10), query, cart, ads)] * 3)


def test_traces_replace_the_calls_of_a_stack_and_keep_its_proxy(tmp_path: Path) -> None:
    (stack := tmp_path / "stack.yml").write_text(STACK)
    traces = write_shop_traces(tmp_path / "traces.jsonl")
    out = tmp_path / "scenario.yaml"

    document = invoke_json(f"import {stack} --traces {traces} --load 40/s -o {out}")

    assert document["services"]["front"]["routes"]["/"]["calls"] == [
        {"to": target, "per_request": 1} for target in ("ads/ad", "cart/cart", "db")
    ]
    scenario = netsim.load(out)
    assert scenario.services["front"].replicas == 3
    assert [str(call.to) for _, call in iter_calls(scenario.services["proxy"])] == ["front"]
    assert str(scenario.load["users"].to) == "proxy:80"
    assert "rate: 40/s" in out.read_text()
    assert set(scenario.services["cart"].networks) == {"other", "traced"}
    assert set(scenario.services["ads"].networks) == {"traced"}
    assert set(scenario.services["db"].networks) == {"private"}


@pytest.mark.slow
def test_spans_of_one_trace_can_be_in_several_files(tmp_path: Path) -> None:
    lines = write_shop_traces(tmp_path / "all.jsonl").read_text().splitlines(keepends=True)
    for index in range(2):
        (tmp_path / f"{index}.jsonl").write_text("".join(lines[index::2]))

    split = invoke_json(f"import --traces {tmp_path}/0.jsonl {tmp_path}/1.jsonl")

    assert split == invoke_json(f"import --traces {tmp_path}/all.jsonl")


def test_missing_trace_file_is_invalid_input(tmp_path: Path) -> None:
    assert invoke(f"import --traces {tmp_path}/none.jsonl").exit_code == 3


@pytest.mark.full
def test_measured_cpu_usage_is_divided_among_the_traced_calls(tmp_path: Path) -> None:
    recording = REPO_ROOT / "tests/data/lab/forecasts/shop"
    out = tmp_path / "scenario.yaml"
    queries = [span(CLIENT, "SELECT", (n, n + 1), server_address="store") for n in range(1, 9, 2)]
    roots = [server("web", "/slow", (0, 34), *queries), server("web", "/fast", (0, 14), *queries)]
    traces = write_traces(tmp_path / "traces.jsonl", roots)
    invoke(f"import {recording} -o {out}")
    before = netsim.load(out).services

    invoke(f"import {recording} --traces {traces} -o {out}")

    after = netsim.load(out).services
    cpu_ps = before["web"].work.cpu.mean
    # Durations have three significant digits.
    assert 4 * after["store"].work.cpu.mean == pytest.approx(
        before["store"].work.cpu.mean, rel=0.01
    )
    assert [route.work.cpu.mean for route in after["web"].routes.values()] == pytest.approx(
        [0.5 * cpu_ps, 1.5 * cpu_ps], rel=0.01
    )
