"""The first recommendation undoes a wrong setting, as plain runs with another seed confirm."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim

pytestmark = pytest.mark.slow

FILE = Path(__file__).parent / "misconfigured.yaml"
API, PAY, WEB = "services.web.calls[0]", "services.web.calls[1]", "services.proxy.calls[0]"
CRASH = {
    "duration": "45s",
    "faults": "[{at: 2s, crash: worker-4}]",
    "load.users.rate": "60/s",
    "thresholds": "[users.errors < 15%]",
}
#: The wrong settings, and a part of each key that the recommendation must set.
CASES = {
    "scheduler": ({"services.api.ipvs": "{scheduler: dh}"}, ["ipvs.scheduler"]),
    "handshakes": ({f"{PAY}.connection": "{requests: 1, tls: true}"}, ["connection.pool"]),
    "connect-timeout": ({f"{PAY}.connect_timeout": "20ms"}, ["connect_timeout"]),
    "call-limit": ({f"{WEB}.limit": "{concurrency: 3}"}, ["limit.concurrency"]),
    "two-limits": (
        {f"{API}.timeout": "10ms", f"{WEB}.rate_limit": "{rate: 10/s}"},
        [f"{API}.timeout", "rate_limit.rate"],
    ),
    "pool-and-workers": (
        {f"{WEB}.connection": "{pool: 1}", "services.api.work.workers": "1"},
        ["connection.pool", "api.work.workers"],
    ),
    "ports": (
        {
            f"{API}.connection": "new",
            "services.web.sysctls": "{ip_local_port_first: 40000, ip_local_port_last: 40100}",
        },
        ["services.web"],
    ),
    "memory": (
        {
            "services.api.memory": "{base: 100M, per_request: 20M}",
            "services.api.resources.limits.memory": "128M",
        },
        ["limits.memory"],
    ),
    "impatient-probe": (
        {f"{WEB}.active_check": "{interval: 1s, timeout: 1us}"},
        ["active_check.timeout"],
    ),
    "no-balancer-check": (CRASH | {"outside.load_balancer.healthcheck": "none"}, ["healthcheck"]),
    "heartbeat": (CRASH | {"swarm.dispatcher_heartbeat": "60s"}, ["dispatcher_heartbeat"]),
}


@pytest.mark.full
@pytest.mark.parametrize("name", CASES)
def test_first_recommendation_corrects_the_setting(name: str) -> None:
    misconfigured, keys = CASES[name]

    result = netsim.run(netsim.load(FILE, misconfigured), effort="quick", failure_matrix=False)
    fix = result.summary.recommendations[0].set
    changed = netsim.run(netsim.load(FILE, misconfigured | fix), effort="verdict", seed=7, runs=5)

    assert result.status != "pass"
    assert [key for key in keys if key not in " ".join(fix)] == []
    assert not [key for key in fix if key.startswith("nodes.")]
    assert changed.status == "pass"


@pytest.mark.full
def test_constraint_that_crowds_a_service_stays() -> None:
    """It may isolate the service, so the node that it allows has to grow."""
    pinned = {"services.web.placement.constraints": "[node.labels.disk == ssd]"}

    result = netsim.run(netsim.load(FILE, pinned), effort="quick", failure_matrix=False)

    assert list(result.summary.recommendations[0].set) == ["nodes.worker.cores"]


@pytest.mark.full
def test_reported_idle_pool_gets_its_known_change() -> None:
    file = FILE.parents[2] / "data" / "advice" / "idle-pool.yaml"

    fix = netsim.run(file, effort="quick", failure_matrix=False).summary.recommendations[0]

    assert list(fix.set) == ["services.db.sysctls.tcp_keepalive_time"]
    assert fix.after.thresholds[0].value == 0


@pytest.mark.full
def test_move_to_a_remote_database_is_named_but_left_to_the_user() -> None:
    """The report ended with that move, but a constraint keeps the service at its own site."""
    file = FILE.parents[2] / "data" / "advice" / "remote-database.yaml"

    summary = netsim.run(file, effort="quick", failure_matrix=False).summary

    (untried,) = summary.problems[0].untried_changes
    assert (untried.title.code, untried.reason.code) == ("change.same_site", "veto.constraints")
    assert list(summary.recommendations[0].set) == ["services.blog.calls[0].parallel"]


@pytest.mark.full
def test_connections_that_ignore_new_tasks_are_named_and_moved_in_the_swarm() -> None:
    file = FILE.parents[2] / "data" / "advice" / "scale-out.yaml"

    summary = netsim.run(file, effort="quick", failure_matrix=False).summary

    assert "slowdown.idle_new_tasks" in {each.code for each in summary.slowdowns}
    assert list(summary.recommendations[0].set) == ["services.gateway.work.threads"]


@pytest.mark.full
def test_lost_quorum_gets_managers_although_retries_would_hide_its_errors() -> None:
    file = Path(netsim.__file__).parent / "data" / "starter.yaml"

    summary = netsim.run(file, effort="quick").summary

    # The outage of db comes first, because it is a greater harm than a lost reserve.
    assert summary.recommendations[1].set == {"nodes.manager.count": "3"}
