"""The web shop against arithmetic: who is asked how often, how busy that makes them, and how long its queue is."""

from __future__ import annotations

import pytest

import netsim
from netsim.network.build import build_model
from netsim.scenario.call_graph import count_requests_by_endpoint
from netsim.simulation.dataplane.engine import simulate
from tests.helpers import ROOT

#: By the shares that stand in the file.
WANTED = {
    "proxy": 1,
    "web": 1,
    "cache": 0.7,
    "db": 0.7 * 0.1 + 0.25 * 2 + 0.05,
    "rabbitmq": 0.05,
    "packer": 0.05,
    "mailer": 0.05,
}


def test_rates_and_use_are_those_of_arithmetic() -> None:
    scenario = netsim.load(ROOT / "scenarios" / "web-shop.yaml", {"duration": "60s"})
    assert count_requests_by_endpoint(scenario, "proxy:80") == pytest.approx(WANTED)
    record = simulate(scenario, build_model(scenario), 1, 0)
    sent = int(record.workloads["users"].fates.sum())
    routes = {
        name: int(found.fates.sum()) / sent
        for name, found in record.workloads["users"].routes.items()
    }
    assert routes == pytest.approx({"/": 0.7, "/search": 0.25, "/order": 0.05}, rel=0.1)
    asked = dict.fromkeys(WANTED, 0.0)
    busy = dict(asked)
    for name, station in record.stations.items():
        if station.kind == "workers":
            asked[name.rpartition(".")[0]] += station.waits / sent
            busy[name.rpartition(".")[0]] += station.busy_ps / scenario.duration
    # Draws: the rarest are some 900, whose spread is 3 %.
    assert asked == pytest.approx(WANTED, rel=0.1)
    assert asked["db"] == pytest.approx(WANTED["db"], rel=0.04)
    assert busy["packer"] == pytest.approx(sent / 60 * 0.05 * 0.2, rel=0.12)
    assert busy["mailer"] == pytest.approx(sent / 60 * 0.05 * 0.305, rel=0.12)


@pytest.mark.slow
def test_arithmetic_within_two_percent() -> None:
    """In half an hour the rarest are 27,000, whose spread is 0.6 %."""
    scenario = netsim.load(ROOT / "scenarios" / "web-shop.yaml", {"duration": "30m"})
    record = simulate(scenario, build_model(scenario), 1, 0)
    asked = dict.fromkeys(WANTED, 0.0)
    busy = dict(asked)
    for name, station in record.stations.items():
        if station.kind == "workers":
            asked[name.rpartition(".")[0]] += station.waits / 1800
            busy[name.rpartition(".")[0]] += station.busy_ps / scenario.duration
    assert asked == pytest.approx({name: 300 * share for name, share in WANTED.items()}, rel=0.02)
    assert busy["packer"] == pytest.approx(300 * 0.05 * 0.2, rel=0.02)
    assert busy["mailer"] == pytest.approx(300 * 0.05 * 0.305, rel=0.02)
    cores = (
        sum(one.busy_ps for one in record.stations.values() if one.kind == "cpu")
        / scenario.duration
    )
    own = (
        0.2 + 0.7 * 4 + 0.25 * 12 + 0.05 * 8 + 0.7 * 0.05 + 0.62 * 1 + 0.05 * 0.1 + 0.05 * 5
    )  # ms a request
    assert 300 * own / 1000 < cores < 300 * (own + 1.5) / 1000  # and what its packets cost
