"""Short power cuts, after which a client's kernel still retransmits on a closed connection."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.network.build import build_model
from netsim.simulation.run import simulate

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parents[2] / "data" / "storms"


@pytest.mark.parametrize("name", sorted(file.stem for file in FOLDER.glob("*.yaml")))
def test_storm_reads_no_stale_id(name: str) -> None:
    scenario = netsim.load(FOLDER / f"{name}.yaml")
    assert simulate(scenario, build_model(scenario), scenario.seed, 0, engine="checked").complete


def test_power_cut_gives_a_result_for_every_seed() -> None:
    scenario = netsim.load(FOLDER / "power-cut.yaml")
    model = build_model(scenario)
    assert all(simulate(scenario, model, seed, 0).complete for seed in range(1, 21))
