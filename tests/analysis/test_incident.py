"""`--event` with a fault or an operation."""

from functools import cache

import pytest

import netsim
from netsim.analysis.answer.incident import replay_incident
from netsim.analysis.failures.selection import is_incident
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.report.presentation.incident import describe_failure_period, describe_weaker_changes
from netsim.results.schema.base import SampledEstimate

SWARM = """netsim: 1
runs: 1
duration: 2s
nodes: {manager: {role: manager}, worker: {count: 4}}
services:
  api:
    ports: ["80:8000"]
    placement: {constraints: [node.role == manager]}
    calls:
      - {to: tasks.pricing, client: grpcio, client_options: {lb_policy: round_robin}, timeout: 1s}
  pricing:
    replicas: 4
    placement: {constraints: [node.role == worker]}
    work: {cpu: 2ms}
outside: {load_balancer: {nodes: manager}}
load:
  users: {from: outside, to: "api:80", rate: 20/s, timeout: 5s}
thresholds: [users.errors < 5%]
"""
SWARM_WITH_VIPS = """netsim: 1
nodes: {manager: {role: manager}, app: {count: 3}}
services:
  web:
    replicas: 3
    ports: ["80:8000"]
    placement: {constraints: [node.role == worker]}
    calls: [{to: api, timeout: 2s}]
  api: {replicas: 3, placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "web:80", rate: 30/s, timeout: 5s}
"""
KEEPALIVE = "services.api.calls[0].client_options.keepalive_time"


def replay(*events, overrides=None):
    return replay_incident(build_model(loads(SWARM, overrides=overrides)), events)


@cache
def run_freeze():
    return netsim.run(loads(SWARM), events=["freeze=worker-1,for=90s"], effort="quick")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("freeze=worker-1", True),
        ("drain=worker-1", True),
        ("update={api: {force: true}}", True),
        ("drain", False),
        ("drain=*", False),
        ("update=api", False),
        ("node=worker-1", False),
    ],
)
def test_rows_of_the_matrix_keep_their_form(text, expected):
    assert is_incident(text, build_model(loads(SWARM))) is expected


@pytest.mark.parametrize(
    ("text", "written"),
    [
        ("freeze=worker-1, for = 90s", "freeze: worker-1, for: 90s, at: 5s"),
        ("partition=[[worker-1, worker-2]],at=1s", "partition: [[worker-1, worker-2]], at: 1s"),
        ("link=worker-*,loss=5%,one_way", "link: worker-*, loss: 5%, one_way: true, at: 5s"),
        ("registry_down", "registry_down: true, at: 5s"),
    ],
)
def test_event_is_the_entry_that_a_scenario_would_have(text, written):
    expected = loads(SWARM, overrides={"duration": "9s", "faults": f"[{{{written}}}]"})

    assert replay(text).faults == expected.faults


def test_incident_replaces_the_events_but_not_the_standing_faults():
    faults = "[{link: worker-2, loss: 1%}, {at: 1s, crash: worker-3}]"

    scenario = replay("scale={pricing: 2}", overrides={"faults": faults})

    assert [fault.verb for fault in scenario.faults] == ["link"]
    assert [each.scale for each in scenario.operations] == [{"pricing": 2}]


def test_run_outlasts_the_fault_unless_its_duration_is_set():
    assert replay("freeze=worker-1,for=90s").duration > 105 * PS_PER_S
    assert replay("freeze=worker-1", overrides={"duration": "9s"}).duration == 9 * PS_PER_S
    with pytest.raises(netsim.ScenarioError):
        replay("freeze=worker-1,at=10s", overrides={"duration": "9s"})


def test_all_problems_name_their_option():
    with pytest.raises(netsim.ScenarioError) as caught:
        replay("freeze=worker-9", "crash=worker-1,fr=1s")

    assert [(each.file, each.code) for each in caught.value.problems] == [
        ("--event freeze=worker-9", "UNKNOWN_NODE"),
        ("--event crash=worker-1,fr=1s", "UNKNOWN_KEY"),
    ]


@pytest.mark.parametrize(
    ("service", "code"),
    [("{image: redis, storage: none}", "no_change.one_copy"), ("{}", "no_change.one_task")],
)
def test_second_replica_is_not_named_for_a_broker(service, code):
    scenario = loads(SWARM, overrides=netsim.Overrides(add={"services.jobs": service}))

    assert explain_lack_of_change(scenario, [("single_replica", "jobs")]).code == code


@pytest.mark.full
def test_frozen_node_fails_its_share_of_the_calls_while_it_is_frozen():
    (event,) = run_freeze().failovers

    # One of four tasks, at 20 req/s for 90 s. The tolerance is three standard deviations.
    assert event.failure_period.during == pytest.approx(450, abs=64)
    assert event.failure_period.after < 10
    assert event.failure_period.event_s == 90
    # Gossip drops the node within seconds, and from then on only the channel holds on to it.
    assert (event.cause.code, event.cause.where) == ("dead_connection", "pricing")


@pytest.mark.full
def test_keepalive_comes_first_because_it_has_no_side_effect():
    first, *_ = run_freeze().summary.recommendations

    assert KEEPALIVE in first.set
    assert first.after.failed_requests < first.before.failed_requests / 5


@pytest.mark.full
def test_weaker_change_is_compared_with_its_own_runs_and_has_its_options():
    scenario = loads(SWARM_WITH_VIPS)
    events = ["freeze=app-2,for=60s"]

    result = netsim.run(scenario, events=events, effort="quick")

    change = result.summary.problems[0].other_changes[0]
    (first,) = netsim.run(scenario, events=events, runs=1, effort="verdict").failovers
    assert change.failed_before == first.failed_requests != result.failovers[0].failed_requests
    (text,) = describe_weaker_changes(result)
    assert all(key in text for key in change.set)


@pytest.mark.full
def test_error_duration_says_when_it_leaves_failures_out():
    result = run_freeze()
    (event,) = result.failovers
    sporadic = event.model_copy(update={"outage_s": SampledEstimate.from_samples([5.0])})

    whole, partial = (describe_failure_period(result, x, "it") for x in (event, sporadic))

    assert (len(whole), len(partial)) == (1, 2)


@pytest.mark.full
@pytest.mark.parametrize(
    "fault", ["steal: worker-1, share: 100%", "link_down: worker-1", "partition: [[worker-1]]"]
)
def test_silent_connections_get_a_keepalive_whatever_the_fault(fault):
    overrides = {"duration": "130s", "faults": f"[{{at: 5s, for: 90s, {fault}}}]"}

    result = netsim.run(loads(SWARM, overrides=overrides), effort="quick", failure_matrix=False)

    assert KEEPALIVE in result.summary.recommendations[0].set
