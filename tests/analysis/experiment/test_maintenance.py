"""The drain of every node in turn, and the time that replacing a task takes."""

from __future__ import annotations

from functools import cache

import pytest

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.maintenance import (
    estimate_batch_s,
    estimate_replacement_s,
    merge_drains,
)
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.cases import list_drains
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.outcome import Outcome
from tests.results import made_up
from tests.results.made_up import S, make_event, near

IMAGE = "size: 250MB, startup_time: 4s"


@pytest.mark.parametrize(
    ("image", "keys", "replacement_s", "batch_s"),
    [
        ("", "", 12 + 7, 12 + 3),
        ("", "healthcheck: {interval: 5s}, update_config: {delay: 6s}", 12 + 12, 12 + 12 + 6),
        ("", "update_config: {order: start-first}", 12 + 7, 3),
        ("shutdown_time: 3s", "work: {cpu: 1s, io_wait: 4s}", 5 + 7, 5 + 3),
        ("shutdown_time: 3s, drain_timeout: 9s", "work: {cpu: 1s, io_wait: 4s}", 7 + 7, 7 + 3),
        ("shutdown_time: 30s", "", 12 + 7, 12 + 3),
    ],
)
def test_time_to_replace_a_task(image: str, keys: str, replacement_s: int, batch_s: int) -> None:
    """A task stops after 2 s and at most the 10 s of grace. It starts in 1 + 2 + 4 s."""
    model = made_up.make_model(
        services=f"{{web: {{ports: ['80:80'], image: {{{IMAGE}, {image}}}, {keys}}}}}"
    )
    spec = model.scenario.services["web"]

    assert (estimate_replacement_s(spec), estimate_batch_s(spec)) == near((replacement_s, batch_s))


@cache
def drain_three_nodes() -> CaseRun:
    """Only the first and the last node may run the global service."""
    model = made_up.make_model(
        duration="1s",
        warmup="0s",
        nodes="{node: {role: manager, count: 3}}",
        services="{web: {mode: global, ports: ['80:80'], stop_grace_period: 4s,"
        " image: {size: 1MB, startup_time: 0s},"
        " placement: {constraints: [node.hostname != node-2]}}}",
        load="{users: {from: outside, to: 'web:80', rate: {constant: 10/s}, timeout: 1s,"
        " connection: new}}",
    )
    runner = Runner()
    (peak,) = runner.list_peaks(Experiment(model.scenario))
    (case,) = list_drains(model)
    return runner.decide(peak.during(case)).case_runs[0]


@pytest.mark.slow
def test_operator_waits_for_the_tasks_to_stop_and_skips_an_empty_node() -> None:
    run = drain_three_nodes()

    times_s, *commands = zip(*((ps / S, *rest) for ps, *rest in run.case.steps), strict=True)

    assert commands == [("drain", "activate") * 2, ("node-1", "node-1", "node-3", "node-3")]
    # A task stops in 2 + 4 s. The operator looks every second, and reacts in half a second.
    assert times_s[0] == 0
    assert 6 <= times_s[1] <= 7.5
    assert 6 <= times_s[3] - times_s[2] <= 7.5
    assert 1 <= times_s[2] - times_s[1] <= 5
    assert (len(run.record.failovers), run.impact.outcome.result) == (1, Outcome.RECOVERS)


def test_run_of_a_drain_has_its_commands() -> None:
    run = drain_three_nodes()

    times_ps = [run.at_ps + ps for ps, _, _ in run.case.steps]

    assert [each.at for each in run.scenario.operations] == times_ps


@pytest.mark.parametrize(("first_s", "recovered_s"), [(4, 50 + 7 - 20), (None, None)])
def test_drains_are_one_event_with_the_worst_outcome(
    first_s: float | None, recovered_s: float | None
) -> None:
    events = [
        make_event(20, first_s, kind="drain", nodes=("a",), services=("web",)),
        make_event(30, 99, kind="oom", nodes=("c",)),
        make_event(50, 7, kind="drain", nodes=("b",), services=("db", "web")),
    ]
    results = (Outcome.RECOVERS, Outcome.NO_RECOVERY, Outcome.DEGRADED)
    record = made_up.make_run(failovers=events, outcomes=[*map(RecoveryOutcome, results)])

    merged = merge_drains(record)

    (event,) = merged.failovers
    assert (event["at_s"], event["recovered_s"]) == (20, recovered_s)
    assert (event["nodes"], event["services"]) == (("a", "b"), ("db", "web"))
    assert merged.outcomes == [RecoveryOutcome(Outcome.DEGRADED)]
