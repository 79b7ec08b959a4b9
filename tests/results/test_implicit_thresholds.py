"""The implicit thresholds and the overall verdict, on scenarios that arithmetic can decide."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest

import netsim
from netsim.report.ci.junit import render_junit
from netsim.report.text.markdown import render_run_markdown
from netsim.report.text.terminal import render_run
from netsim.results.thresholds.implicit import evaluate_implicit_thresholds
from netsim.scenario.overrides import Overrides
from tests.helpers import load_scenario_text
from tests.results import made_up
from tools.consistency.scenarios import generate_scenario

# One core serves 50 req/s.
ONE_CORE = """
netsim: 1
duration: 10s
runs: 2
nodes: {node: {role: manager, cores: 1}}
services:
  web: {ports: ["80:80"], work: {cpu: 20ms}}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 2s}
"""
THREE_NODES = """
netsim: 1
duration: 30s
runs: 2
nodes: {node: {count: 3, role: manager}}
services:
  web: {replicas: 3, ports: ["80:80"], work: {cpu: 1ms}}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 2s}
"""
OVERLOAD = {"load.users.rate": "100/s"}
UPDATE = {"operations": '[{at: 2s, update: {web: {image: {name: "web:2"}}}}]'}


def run(folder: Path, text: str, settings: dict[str, object]) -> netsim.Result:
    return netsim.run(load_scenario_text(text, folder, settings), effort="verdict")


def list_unmet(result: netsim.Result) -> dict[str, str]:
    return {each.metric: each.status for each in result.thresholds if each.status != "pass"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "unmet"),
    [
        ({}, {}),
        ({"runs": 1}, {}),
        (OVERLOAD, {"users.errors": "fail"}),
        ({**OVERLOAD, "thresholds": "[]"}, {}),
        ({**OVERLOAD, "thresholds": "[users.errors <= 100%]"}, {"capacity": "fail"}),
        ({**OVERLOAD, "thresholds": "[nodes.node-1.nic_tx < 50%]"}, {"users.errors": "fail"}),
        ({"load.users.rate": "60/s", "load.users.timeout": "1h"}, {"users.sustained": "fail"}),
        (
            {**OVERLOAD, "load.users.timeout": "1h", "thresholds": "[users.errors < 0.1%]"},
            {"users.sustained": "fail"},
        ),
        # Responses take longer than the warm-up, so requests in flight grow without any queue.
        ({"services.web.work": "{io_wait: 20s, workers: 1000}", "load.users.timeout": "1h"}, {}),
        ({"load.users.rate": "1/h"}, {"users.errors": "inconclusive"}),
    ],
)
def test_workload_must_succeed_and_be_sustained(
    tmp_path: Path, settings: dict[str, object], unmet: dict[str, str]
) -> None:
    assert list_unmet(run(tmp_path, ONE_CORE, settings)) == unmet


@pytest.mark.slow
@pytest.mark.parametrize("is_ignored", [False, True])
def test_limit_that_the_run_is_too_short_to_reach_fails_it(
    tmp_path: Path, *, is_ignored: bool
) -> None:
    # 600 new connections per second stay in TIME_WAIT for 60 s, but there are only 28,232 ports.
    text = ONE_CORE.replace("20ms}}", "10us}, calls: [{to: db, connection: new}]}\n  db: {}")
    text += "start: cold\n"
    if is_ignored:
        text += "x-netsim: {ignore: [client-ports, conntrack]}"

    result = run(tmp_path, text, {"load.users.rate": "600/s", "duration": "1s", "warmup": "1s"})

    assert result.workload_metrics["users"].failed == 0
    assert list_unmet(result).get("limits.client-ports") == (None if is_ignored else "fail")


@pytest.mark.slow
def test_every_output_reports_the_same_verdict(tmp_path: Path) -> None:
    result = run(tmp_path, ONE_CORE, OVERLOAD)

    assert result.to_dict()["summary"]["result"] == "fail"
    assert "fail" in repr(result)
    assert render_run(result).splitlines()[-1].startswith("FAIL")
    assert "**FAIL**" in render_run_markdown(result)
    assert ElementTree.fromstring(render_junit(result)).get("failures") == "1"


def test_stack_file_with_assumed_load_gives_an_estimate(tmp_path: Path) -> None:
    stack = tmp_path / "stack.yml"
    stack.write_text(
        'services: {web: {image: "web:1", ports: ["80:80"], '
        'deploy: {resources: {limits: {cpus: "0.01"}}}}}'
    )

    result = netsim.run(netsim.load(stack, Overrides(load=20)), runs=2, effort="verdict")

    assert max(each.error_rate.value for each in result.workload_metrics.values()) > 0.5
    assert result.summary.result == "estimate"


@pytest.mark.slow
def test_value_far_beyond_its_limit_fails_with_two_runs(tmp_path: Path) -> None:
    settings = {
        "services.web.replicas": 1,
        "faults": "[{at: 1s, crash: node-1}]",
        "thresholds": "[users.errors < 0.1%]",
    }

    errors, *_ = run(tmp_path, THREE_NODES, settings).thresholds

    assert errors.low < errors.limit
    assert errors.reason.code == "threshold_reason.far_beyond"
    assert errors.status == "fail"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "unmet"),
    [
        ({**UPDATE, "services.web.replicas": 1}, {}),
        (
            {
                **UPDATE,
                "services.web.update_config.order": "start-first",
                "services.web.placement.max_replicas_per_node": 1,
            },
            {"services.web.updated": "fail"},
        ),
        (
            {**UPDATE, "services.web.update_config.delay": "1m"},
            {"services.web.updated": "inconclusive"},
        ),
        (
            {
                "services.web.placement.constraints": "[node.hostname == node-1]",
                "faults": "[{at: 1s, crash: node-1}]",
                "duration": "60s",
            },
            {"users.recovers": "fail"},
        ),
    ],
)
def test_errors_during_an_event_pass_unless_it_never_ends(
    tmp_path: Path, settings: dict[str, object], unmet: dict[str, str]
) -> None:
    assert list_unmet(run(tmp_path, THREE_NODES, settings)) == unmet


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "status"),
    [
        # The managers need at least 15 s to notice the crash.
        ({"duration": "10s"}, "inconclusive"),
        ({"duration": "60s", "operations": "[{at: 59s, scale: {other: 2}}]"}, "fail"),
    ],
)
def test_run_that_ends_in_an_outage_does_not_pass(
    tmp_path: Path, settings: dict[str, object], status: str
) -> None:
    text = THREE_NODES.replace("load:", "  other: {}\nload:")
    pinned = {
        "services.web.placement.constraints": "[node.hostname == node-1]",
        "services.other.placement.constraints": "[node.hostname == node-2]",
        "faults": "[{at: 1s, crash: node-1}]",
    }

    assert list_unmet(run(tmp_path, text, pinned | settings)) == {"users.recovers": status}


PARTITION = {"faults": "[{at: 10s, partition: [[node-1], [node-2, node-3]], for: 3s}]"}


@pytest.mark.slow
def test_event_recovers_although_the_next_one_follows_at_once(tmp_path: Path) -> None:
    settings = PARTITION | {"operations": "[{at: 13s, scale: {web: 4}}]", "duration": "60s"}

    partition, scaling = run(tmp_path, THREE_NODES, settings).failovers

    assert partition.failed_requests > 0
    assert (partition.outcome, scaling.outcome) == ("recovered", "recovered")


@pytest.mark.slow
def test_errors_of_an_unfinished_update_do_not_make_an_earlier_event_final(tmp_path: Path) -> None:
    settings = PARTITION | {
        "operations": "[{at: 13s, update: {web: {force: true}}}]",
        "services.web.update_config.parallelism": 3,
        "services.web.image.startup_time": "30s",
        "services.web.healthcheck.start_period": "60s",
    }

    assert list_unmet(run(tmp_path, THREE_NODES, settings))["users.recovers"] == "inconclusive"


@pytest.mark.slow
def test_unrelated_operations_do_not_shorten_an_outage(tmp_path: Path) -> None:
    text = THREE_NODES.replace("load:", "  other: {}\nload:")
    kill = {
        "services.web.replicas": 1,
        "faults": "[{at: 5s, kill_task: web.1}]",
        "thresholds": "[failover.outage < 4s]",
    }
    scaling = {"operations": "[{at: 7s, scale: {other: 2}}, {at: 9s, scale: {other: 3}}]"}

    alone, split = (run(tmp_path, text, each).thresholds[0] for each in (kill, kill | scaling))

    assert alone.value > 5  # The default restart delay.
    assert (split.status, split.value) == ("fail", pytest.approx(alone.value, rel=0.2))


@pytest.mark.slow
@pytest.mark.parametrize(("at", "is_superseded"), [("3s", True), ("60s", False)])
def test_update_that_a_rollback_cancels_is_not_called_complete(
    tmp_path: Path, at: str, *, is_superseded: bool
) -> None:
    operations = [{"at": "2s", "update": {"web": {"force": True}}}, {"at": at, "rollback": "web"}]

    result = run(tmp_path, THREE_NODES, {"operations": operations, "duration": "120s"})

    assert [each.superseded for each in result.failovers] == [is_superseded, False]
    assert ("services.web.updated" in {x.metric for x in result.thresholds}) != is_superseded


@pytest.mark.slow
def test_no_recovery_is_checked_while_a_fault_causes_errors(tmp_path: Path) -> None:
    settings = {"faults": "[{at: 1s, link: node-1, delay: 3s}]"}

    result = run(tmp_path, ONE_CORE, settings)

    assert result.workload_metrics["users"].error_rate.value > 0.5
    assert "users.recovers" not in {each.metric for each in result.thresholds}


@pytest.mark.slow
def test_missing_p99_is_explained(tmp_path: Path) -> None:
    text = render_run(run(tmp_path, ONE_CORE, {"duration": "1s"}), verbose=True)

    assert 'No p99 for "users": p99 needs at least 100' in text


@pytest.mark.slow
def test_one_burst_before_an_early_event_is_no_certain_failure(tmp_path: Path) -> None:
    """In 300 runs, 0.8% of the requests before the event fail. One of these three has 16%."""
    settings: dict[str, object] = {"seed": 1170035, "runs": 3, "duration": "8s"}

    result = run(tmp_path, json.dumps(generate_scenario(170035)), settings)

    (errors,) = (each for each in result.thresholds if each.metric == "users.errors")
    assert errors.value > 2 * errors.limit
    assert errors.status == "inconclusive"


@pytest.mark.slow
@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("seed", "runs", "duration", "unmet"),
    [
        # Gossip is blocked until 27 s, and the last run needs some seconds more to catch up.
        (170057, 17, "30s", {"users.recovers": "inconclusive"}),
        (170057, 17, "90s", {}),
        # After a brief link failure, some runs lack a DNS record for up to a minute.
        (193068, 25, "60s", {"users.recovers": "inconclusive"}),
        (193068, 12, "240s", {}),
        # One run has a burst of errors in the 4 s before an update.
        (193147, 3, "480s", {"users.errors": "inconclusive"}),
    ],
)
def test_transient_errors_are_not_final(
    tmp_path: Path, seed: int, runs: int, duration: str, unmet: dict[str, str]
) -> None:
    settings: dict[str, object] = {"seed": 10**6 + seed, "runs": runs, "duration": duration}

    assert list_unmet(run(tmp_path, json.dumps(generate_scenario(seed)), settings)) == unmet


@pytest.mark.slow
@pytest.mark.parametrize(("duration", "status"), [("40s", "inconclusive"), ("120s", "pass")])
def test_update_that_is_late_in_some_runs_is_no_lasting_failure(
    tmp_path: Path, duration: str, status: str
) -> None:
    """In one run, an update and a rollback take ten seconds longer, because a node was frozen."""
    settings: dict[str, object] = {"seed": 1180051, "runs": 11, "duration": duration}

    assert run(tmp_path, json.dumps(generate_scenario(180051)), settings).status == status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("duration", "unmet"),
    [
        ("10s", {"calls.web.log.recovers": "inconclusive"}),
        ("40s", {"calls.web.log.errors": "fail"}),
    ],
)
def test_asynchronous_calls_do_not_pass_while_they_fail(
    tmp_path: Path, duration: str, unmet: dict[str, str]
) -> None:
    text = THREE_NODES.replace("load:", "  log: {networks: [app]}\nnetworks: {app: {}}\nload:")
    settings: dict[str, object] = {
        "services.web.networks": "[app]",
        "services.web.calls": "[{to: log, wait: false, timeout: 100ms, connection: new}]",
        "operations": "[{at: 2s, scale: {log: 0}}]",
        "duration": duration,
    }

    assert list_unmet(run(tmp_path, text, settings)) == unmet


@pytest.mark.parametrize(("failed", "status"), [(10, "pass"), (11, "fail")])
def test_errors_that_remain_after_a_recovery_must_meet_the_default_limit(
    failed: int, status: str
) -> None:
    """At 1,000 req/s, the last 40 s decide. Before the crash, 0.5% of the requests fail."""
    users = made_up.make_requests(
        made_up.Sent(0, 100, 995), made_up.Sent(0, 100, 5, outcome="refused")
    )
    seconds = np.arange(101)
    account = made_up.make_account(1000 * seconds, failed * seconds)
    run = made_up.make_run(
        users, failovers=[made_up.make_event(20)], accounts={made_up.USERS: account}
    )
    metrics = made_up.make_metrics(run, faults="[{at: 20s, crash: node-2}]")

    checks = evaluate_implicit_thresholds(metrics)

    assert [each.status for each in checks if each.kind == "errors"] == [status]
