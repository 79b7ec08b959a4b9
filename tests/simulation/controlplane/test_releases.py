"""What another release of Docker Engine changes, by ``swarm.engine`` alone, beside what real ones of it did (``tests/data/swarm/releases.jsonl``).

`release_rows` has the rows; where spreads are compared as well, the rule is that of `test_truth`.
"""

from __future__ import annotations

import json

import numpy as np
import pytest

from netsim.scenario.engine_versions import (
    get_default_release,
    get_engine_value,
    list_releases,
    load_engine_behaviors,
    load_measured_releases,
)
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.release_rows import (
    CUT,
    MEASURED,
    MORE,
    OTHER_WORK,
    ROWS,
    START_WORK,
    S,
    names_back,
    names_back_of_all,
    on,
    real,
    start_work,
    trials,
)
from tests.simulation.controlplane.swarms import Lab, samples, swarm, text, worlds
from tests.simulation.controlplane.test_truth import DATA, fits

#: Rows that take no second.
QUICK = {"start", "check", "start period", "stop", "killed"}


@pytest.mark.parametrize(
    ("row", "engine"),
    [
        pytest.param(row, engine, marks=[pytest.mark.slow] * (row not in QUICK))
        for row in ROWS
        for engine in MEASURED
    ],
)
def test_the_median_is_within_a_tenth_or_the_measured_spread(row: str, engine: str) -> None:
    if not ROWS[row].measured(engine):
        pytest.skip("not measured")
    assert ROWS[row].holds(engine), (
        ROWS[row].simulated(engine),
        np.median(ROWS[row].measured(engine)),
    )


def test_a_start_took_as_much_processor_time_on_that_machine_as_is_simulated() -> None:
    """And so it does on another one that is as busy."""
    assert start_work()[0] == pytest.approx(START_WORK, abs=0.1)
    rows = [json.loads(line) for line in (DATA.parent / "lab" / "busy-starts.jsonl").open()][1:]
    each = [row["core_s"] / 20 for row in rows if row["on"] == "overlay"]
    assert np.median(each) / get_engine_value("start_work_s", "20.10") == pytest.approx(
        START_WORK, rel=0.1
    )


def nodes_without_names(engine: str, number: int) -> int:
    """How many lack names of a node whose cable was out for 8 s, 3 s after it is back."""
    world = swarm(
        on(engine, "faults: [{at: 1s, link_down: worker-2, for: 8s}]\n", "13s"), replication=number
    )
    world.env.run(until=12 * S)
    tasks = [task for service in world.store.services.values() for task in service.tasks]
    return sum(
        not all(world.views.has_backend(node, task) for task in tasks)
        for node in range(len(world.underlay.names))
    )


def test_a_short_cut_leaves_one_node_without_names_on_released_engines_alone() -> None:
    """Five sixths of trials do, so that none of six would is chance once in 46,000 times. On the development branch all have them."""
    released = [nodes_without_names("29.7", number) for number in range(6)]
    assert 1 <= max(released) <= 2
    assert not any(nodes_without_names("next", number) for number in range(6))


@pytest.mark.slow
@pytest.mark.parametrize("engine", [*MEASURED, "next"])
@pytest.mark.parametrize(
    ("case", "fault", "dark_s"),
    [("blip8", "cut: worker-2", 8), ("switch40", "switch_down: true", 40)],
)
def test_names_come_back(case: str, fault: str, dark_s: int, engine: str) -> None:
    """To all nodes; of a cut cable also to those who are not the last. Of a dark switch three trials of 29.7 had them after 6.5, 13 and 26 s, and 25 of its
    NetworkDB alone after 31 s in the median."""
    trials = names_back_of_all(case, engine)
    if not trials:
        pytest.skip("not measured")
    # The median of three trials lies as low as any tenth of all once in 36 times: 40 replications do not know that tenth well enough.
    told = names_back(engine, fault, dark_s, 40 if len(trials) > 3 else 160)
    fits(np.array([max(times) for times in trials]), list(told.max(axis=1)), polled_s=0.15)
    if case == "blip8":  # of swarms alone: the code by itself needs no time for what it does
        others = [sorted(times)[2:4] for times in real(case, engine, "names_back_s")]
        fits(np.array(others).mean(axis=1), list(np.sort(told)[:, 2:4].mean(axis=1)), polled_s=0.15)


@pytest.mark.parametrize("engine", MEASURED[1:])
def test_twenty_more_replicas_take_half_of_the_work(engine: str) -> None:
    before, now = (
        np.median(samples(on(e, MORE, "60s"), "replaced_s", 5, lab=Lab(OTHER_WORK, START_WORK)))
        for e in ("20.10", engine)
    )
    old, new = (
        np.median(
            [row["core_s"] - start_work()[1] * row["replaced_s"] for row in trials("scale", e)]
        )
        for e in ("20.10", engine)
    )
    measured = new / old
    assert now / before == pytest.approx(measured, abs=0.1)


@pytest.mark.parametrize("engine", MEASURED)
def test_a_switch_that_is_dark_for_10_s_costs_no_name(engine: str) -> None:
    """Who hears nobody distrusts itself, and holds the others for alive longer than that. (28.5 was not tried, and has the same memberlist.)"""
    assert all(max(times) < 0.1 for times in real("switch10", engine, "names_back_s"))
    scenario = on(engine, "faults: [{at: 1s, switch_down: true, for: 10s}]\n", "12s")
    for number in range(4):
        world = swarm(scenario, replication=number)
        world.env.run(until=12 * S)
        assert not [c for c in world.journal.commands if c.kind == CommandKind.BACKEND_REMOVE]


@pytest.mark.slow
@pytest.mark.parametrize("engine", MEASURED)
def test_a_cut_node_and_a_lost_leader_take_as_long_on_all(engine: str) -> None:
    cut = on(engine, CUT, "40s")
    for number, name in (("down_s", "node_down_s"), ("rows_gone_s", "gossip_removed_s")):
        fits(np.array(real("cut", engine, number)), samples(cut, name, 40), polled_s=0.15)
    leader = text(
        f"swarm: {{engine: '{engine}'}}\nfaults: [{{at: 1s, link_down: leader}}]\n",
        workers=1,
        duration="60s",
    )
    fits(np.array(real("leader", engine, "elected_s")), samples(leader, "leader_elected_s", 40))


def test_releases_are_told_apart() -> None:
    assert get_default_release() == "29.7"
    assert set(load_measured_releases()) <= set(list_releases())
    for one in load_engine_behaviors().values():
        assert one.steps[0].since == list_releases()[0]
        assert all(step.evidence in ("measured", "read") and step.source for step in one.steps)
    cuts = {
        name: get_engine_value("cuts_at_stop", name)
        for name in ("28.5", "29.0", "29.1.4", "29.1", "25.0.14", "25.0", "next")
    }
    assert cuts == {
        "28.5": False,
        "29.0": True,
        "29.1.4": True,
        "29.1": False,
        "25.0.14": True,
        "25.0": False,
        "next": False,
    }
    assert [get_engine_value("oldest_api", name) for name in ("20.10", "28.5", "29.2", "29.7")] == [
        "1.12",
        "1.24",
        "1.44",
        "1.40",
    ]


def test_a_name_that_came_too_early_for_some_is_everywhere_within_a_bulk_sync() -> None:
    """A node without power for 15 s is back 30 s later, and its only task starts before all others know that the node lives: those take no
    row of it, and get it by a bulk sync, of which each begins one every 30 s."""
    scenario = """netsim: 1
duration: 80s
nodes: {manager: {count: 3, role: manager, cores: 4}, disk: {cores: 4}}
networks: {back: {}}
services: {db: {networks: [back], placement: {constraints: [node.hostname == disk-1]}}}
faults: [{at: 5s, crash: disk-1, for: 15s}]
"""
    late = 0
    for world in worlds(scenario, 12):
        world.env.run(until=52 * S)
        (task,) = world.store.services["db"].running_tasks
        late += not all(world.views.has_backend(node, task) for node in range(4))
        world.env.run(until=80 * S)
        assert all(world.views.has_backend(node, task) for node in range(4))
    assert late  # or this has shown nothing
