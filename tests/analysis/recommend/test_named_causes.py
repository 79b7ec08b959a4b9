"""Large losses get a cause that names the mechanism, and a fix that was simulated."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.summary import Summary
from tests.analysis.experiments import decide
from tests.analysis.recommend.proposals import list_client_changes

pytestmark = pytest.mark.slow

ONE_NODE = """netsim: 1
runs: 2
nodes: {box: {role: manager, cores: %d}}
"""
SLOW_START = (
    ONE_NODE % 2
    + """duration: 60s
services:
  web:
    ports: ["80:80"]
    image: {name: "web:1", startup_time: 20s, shutdown_time: 100ms}
    update_config: {order: start-first}
    work: {cpu: 20ms}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 5s}
operations:
  - {at: 5s, update: {web: {image: {name: "web:2", startup_time: 20s, shutdown_time: 100ms}}}}
"""
)
# One request in ten needs three times the quota of a period, on a node that is nearly idle.
THROTTLED = (
    ONE_NODE % 8
    + """duration: 5m
services:
  web:
    ports: ["80:80"]
    resources: {limits: {cpus: 0.5}}
    work: {workers: 1}
    routes:
      /fragment: {share: 90%, work: {cpu: 5ms}}
      /page: {share: 10%, work: {cpu: 150ms}}
load:
  users: {from: outside, to: "web:80", rate: 4/s, timeout: 10s}
thresholds: [users.latency.p99 < 350ms]
"""
)
LATENCY_BOUND = (
    ONE_NODE
    + """duration: 30s
services:
  web:
    ports: ["80:80"]
    resources: {limits: {cpus: 0.25}}
    work: {cpu: {exponential: {mean: 15ms}}, workers: 2}
load:
  users: {from: outside, to: "web:80", rate: 15/s, timeout: 5s}
thresholds: [users.latency.p99 < 200ms]
"""
)
# The capacity is 50 req/s. After the peak, 30 req/s with three retries each are 120 attempts/s.
PEAK = (
    ONE_NODE % 1
    + """duration: 60s
services:
  web: {ports: ["80:80"], work: {cpu: 20ms, workers: 4}}
load:
  users:
    from: outside
    to: "web:80"
    rate: {poisson: [[9s, 30/s], [10s, 80/s], [15s, 80/s], [16s, 30/s]]}
    timeout: 1s
    retries: 3
    connection: new
"""
)
# The limits allow 40 and 41.7 req/s.
TWO_LIMITS = (
    ONE_NODE % 4
    + """duration: 30s
services:
  app:
    ports: ["80:80"]
    resources: {limits: {cpus: 0.8}}
    work: {cpu: {lognormal: {mean: 20ms, cv: 0.3}}}
    calls: [{to: db}]
  db: {resources: {limits: {cpus: 0.5}}, work: {cpu: {lognormal: {mean: 12ms, cv: 0.3}}}}
load:
  users: {from: outside, to: "app:80", rate: 32/s, connection: new, timeout: 10s}
"""
)
# 300 req/s, and room for 20,000 req/s on the CPUs.
MANY_USERS = (
    ONE_NODE % 2
    + """duration: 20s
warmup: 10s
outside: {clients: 1500}
services:
  proxy: {ports: [{published: 443, target: 443, mode: host}], work: {cpu: 100us}}
load:
  users: {from: outside, to: "proxy:443", users: 1500, think_time: 5s, connection: {pool: 1500}}
"""
)
# Three pools of 50 connections, of which 120 are needed, and PostgreSQL's default of 100.
DATABASE = (
    ONE_NODE % 2
    + """duration: 10s
services:
  app: {replicas: 3, ports: ["80:80"], work: {cpu: 10ms}, calls: [{to: db, connection: {pool: 50}}]}
  db: {image: "postgres:16", work: {cpu: 1ms, io_wait: 2s}}
load:
  users: {from: outside, to: "app:80", rate: 60/s, timeout: 5s}
"""
)


def summarize(text: str, **overrides: object) -> Summary:
    scenario = loads(text, overrides=overrides)
    return netsim.run(scenario, effort="quick", failure_matrix=False).summary


@pytest.mark.full
def test_update_without_health_check_sends_traffic_to_a_starting_task() -> None:
    summary = summarize(SLOW_START)

    assert [(cause.code, cause.where) for cause in summary.causes] == [("not_ready", "web")]
    (fix,) = (each for each in summary.recommendations if each.goal == "fault")
    assert list(fix.set) == ["services.web.healthcheck"]
    assert fix.before.failed_requests == pytest.approx(20 * 20, rel=0.15)
    assert fix.after.failed_requests < 5


@pytest.mark.full
def test_single_replica_that_stops_first_is_fixed_by_start_first() -> None:
    settings = {
        "services.web.update_config.order": "stop-first",
        "services.web.healthcheck": "{interval: 5s, start_period: 1m}",
    }

    summary = summarize(SLOW_START, **settings)

    assert [cause.code for cause in summary.causes] == ["single_replica"]
    assert summary.recommendations[0].set == {"services.web.update_config.order": "start-first"}


@pytest.mark.full
def test_throttling_at_low_utilization_is_blamed_on_the_cpu_limit() -> None:
    summary = summarize(THROTTLED)

    assert summary.capacity.cause.code == "cpu_limit"
    (fix,) = summary.recommendations
    assert list(fix.set) == ["services.web.resources.limits.cpus"]
    assert fix.after.p99_s < 0.25 < 0.35 < fix.before.p99_s


@pytest.mark.full
@pytest.mark.parametrize(("cores", "max_limit"), [(1, 1), (32, 2)])
def test_recommended_cpu_limit_fits_the_node_and_the_demand(cores: int, max_limit: int) -> None:
    """The demand is 0.23 CPUs, but throttling breaks the threshold at almost any load."""
    summary = summarize(LATENCY_BOUND % cores)

    assert summary.capacity.factor.value < 0.1
    (fix,) = summary.recommendations
    assert 0.5 <= float(fix.set["services.web.resources.limits.cpus"].strip('"')) <= max_limit
    assert fix.after.p99_s < 0.2


@pytest.mark.full
@pytest.mark.parametrize("retries", [0, 3])
def test_overload_that_outlasts_the_peak_is_a_retry_storm(retries: int) -> None:
    summary = summarize(PEAK, **{"load.users.retries": retries})

    assert ("retry_storm" in {cause.code for cause in summary.causes}) == bool(retries)
    fixes = [fix.set for fix in list_client_changes(summary)]
    assert ({"load.users.retries": "0"} in fixes) == bool(retries)


@pytest.mark.full
def test_two_limits_that_are_reached_together_are_both_named_and_raised() -> None:
    summary = summarize(TWO_LIMITS)

    limits = summary.capacity.cause.message.params["limits"]
    assert {limit.params["service"] for limit in limits} == {"app", "db"}
    (fix,) = summary.recommendations
    assert {path.split(".")[1] for path in fix.set} == {"app", "db"}
    assert fix.after.rps.value > 1.3 * fix.before.rps.value


@pytest.mark.full
def test_open_file_limit_caps_the_number_of_users() -> None:
    summary = summarize(MANY_USERS, **{"swarm.engine": '"29.3"'})

    assert summary.result == "fail"
    assert summary.capacity.cause.code == "open_files"
    assert summary.capacity.factor.value == pytest.approx(1020 / 1500, rel=0.08)
    assert summary.recommendations[0].after.error_rate == 0


@pytest.mark.full
def test_default_connection_limit_of_a_database_is_the_cause() -> None:
    summary = summarize(DATABASE)

    assert summary.result == "fail"
    assert (summary.capacity.cause.code, summary.capacity.cause.where) == ("connections", "db")
    assert summary.recommendations[0].after.error_rate == 0


@pytest.mark.full
def test_capacity_for_users_with_a_fixed_think_time_is_that_of_the_cpus() -> None:
    factor = summarize(MANY_USERS).capacity.factor

    assert 50 < factor.value < 20_000 / 300


def test_users_with_a_fixed_think_time_start_spread_over_it() -> None:
    scenario = loads(MANY_USERS, overrides={"warmup": "0s", "duration": "1s", "runs": 1})

    sent = netsim.run(scenario, effort="verdict").workload_metrics["users"].sent

    assert sent == pytest.approx(300, abs=3 * 300**0.5)


def test_trial_without_any_request_is_inconclusive() -> None:
    # At this rate, a kept connection would outlast the timeout of IPVS, which fails.
    rare = {"load.users.rate": "1/h", "services.app.calls[0].connection": "new"}
    scenario = loads(DATABASE, overrides=rare | {"load.users.connection": "new"})
    assert decide(scenario).status == "inconclusive"


@pytest.mark.full
def test_overload_counts_the_requests_that_never_reach_the_bottleneck() -> None:
    """90 req/s of 10 ms need 1.8 times the limit, but the full pool holds many of them back."""
    text = (
        ONE_NODE % 4
        + """duration: 10s
services:
  api: {ports: ["80:80"], work: {cpu: 10ms}, resources: {limits: {cpus: 0.5}}}
load:
  users: {from: outside, to: "api:80", rate: 90/s, connection: {pool: 20}, timeout: 10s}
"""
    )

    capacity = summarize(text).capacity

    assert capacity.cause.code == "cpu_limit"
    assert capacity.utilization == pytest.approx(1.8, rel=0.03)  # The kernel's work comes on top.
