"""Routes, subnets and MTUs, against Docker 28.5.2 as `validation.swarm_lab.routing` saw it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest

from tests.helpers import REPO_ROOT
from validation.swarm_lab.routing import predict

FOLDER = REPO_ROOT / "tests/data/routing"
Row = dict[str, Any]


def list_rows(*names: str) -> list[Any]:
    return [
        pytest.param(row, id=f"{name}-{number}")
        for name in names
        for number, row in enumerate(predict.read_recording(FOLDER / f"{name}.jsonl"), 1)
    ]


def assert_agreement(comparisons: Iterable[predict.Comparison]) -> None:
    everything = list(comparisons)
    assert everything
    assert [each for each in everything if not each.agrees] == []


TOPOLOGIES = list_rows("topologies", "without-proxy", "by-hand")


@pytest.mark.parametrize("row", [each for each in TOPOLOGIES if "reached" in each.values[0]])
def test_each_source_reaches_what_it_did_on_real_daemons(row: Row) -> None:
    assert_agreement(predict.compare_pairs(row))


@pytest.mark.sample("topologies-1")
@pytest.mark.parametrize("row", [each for each in TOPOLOGIES if each.values[0].get("kept")])
def test_connect_and_disconnect_break_the_same_connections(row: Row) -> None:
    assert_agreement(predict.compare_kept_connections(row))


@pytest.mark.slow
@pytest.mark.parametrize("row", list_rows("subnets"))
def test_check_rejects_the_subnets_on_which_tasks_did_not_start(row: Row) -> None:
    assert_agreement(predict.compare_subnets(row))


@pytest.mark.sample("transfers-2", every=12)
@pytest.mark.parametrize("row", list_rows("transfers"))
def test_the_same_transfers_hang_on_a_small_mtu(row: Row) -> None:
    assert_agreement([predict.compare_transfer(row)])
