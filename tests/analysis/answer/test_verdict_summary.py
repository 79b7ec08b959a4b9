"""What the runs of the verdict say without a search, and which crashes an answer judges."""

from __future__ import annotations

from typing import Any
from unittest import mock

import pytest

from netsim.analysis.answer import redundancy
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.verdict_summary import summarize_verdict
from netsim.analysis.experiment.experiment import Experiment
from tests.analysis.capacity.trials import (
    connect,
    judge,
    make_check,
    make_endpoints,
    make_task,
    make_trial,
    make_web,
    send,
    use_cpus,
)
from tests.results.made_up import USERS, make_account, make_model


def test_unhealthy_service_is_a_cause_and_hostnames_are_listed_if_they_differ() -> None:
    model = make_web(
        "healthcheck: {timeout: 2s}",
        nodes="{node: {role: manager, count: 2, hostnames: [node-1, fra-02]}}",
    )
    task = make_task(health_checks=9, timed_out_checks=3, unhealthy_count=1)

    summary = summarize_verdict([judge(make_trial(model, endpoints=make_endpoints(web=[task])))])

    assert [(each.code, each.where) for each in summary.causes] == [("health_check", "web")]
    assert summary.hostnames == {"node-2": "fra-02"}


@pytest.mark.parametrize(("busy", "delayed"), [(0.95, 0), (0.85, 400)])
def test_users_without_think_time_get_a_note_on_what_holds_them_back(
    busy: float, delayed: int
) -> None:
    trial = make_trial(
        make_model(load=send("users: 5, connection: {pool: 5}")),
        *use_cpus("node-1", busy, busy),
        connections=connect(packet_lost=delayed),
        accounts={USERS: make_account([0, 20_000])},
    )

    (note,) = summarize_verdict([judge(trial)]).notes

    assert (note.params["resource"] is not None) == (busy > 0.9)
    assert note.params["is_delayed"] == bool(delayed)


@pytest.mark.parametrize(
    ("last", "status"),
    [({}, "pass"), ({"status": "fail"}, "fail"), ({"status": "inconclusive"}, "inconclusive")],
)
def test_redundancy_has_the_status_of_its_worst_crash(last: dict[str, Any], status: str) -> None:
    trial = make_trial(make_model(thresholds="[redundancy.nodes >= 2, users.errors < 1%]"))
    crashes = [judge(trial, make_check(0.5)), judge(trial, make_check(0.5, **last))]
    answer = Answer(mock.MagicMock(), Experiment(trial.scenario), mock.Mock())

    with mock.patch.object(redundancy, "iter_n_plus", return_value=crashes) as iter_n_plus:
        redundancy.REDUNDANCY.run(answer)

    (check,) = answer.redundancy_checks
    assert not check.reason or check.reason.params["is_certain"] == (status == "fail")
    _, spares, *_ = iter_n_plus.call_args.args
    assert spares == redundancy.NPlus(2, ())
    assert (check.metric, check.status) == ("redundancy.nodes", status)


@pytest.mark.parametrize(
    ("sections", "wants_all_figures", "is_simulated"),
    [
        ({}, False, False),
        ({}, True, True),
        ({"availability": "{node: {mtbf: 30d, mttr: 1h}}"}, False, True),
    ],
)
def test_crashes_of_assumed_nodes_are_simulated_only_on_request(
    sections: dict[str, str], *, wants_all_figures: bool, is_simulated: bool
) -> None:
    model = make_model(assumed="{nodes.node.count: {value: 2}}", **sections)

    answer = Answer(None, Experiment(model.scenario), None, wants_all_figures=wants_all_figures)

    assert answer.simulates_nodes == is_simulated
