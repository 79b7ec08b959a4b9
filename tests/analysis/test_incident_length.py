"""An incident runs until it is over, so neither its length nor its start decides its outcome."""

import random
from statistics import fmean

import pytest

import netsim
from netsim.analysis.answer.incident import replay_incident
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from tests.known_misses import known_miss

PINNED = """netsim: 1
runs: 2
nodes: {app: {role: manager, count: 3, cores: 2}, data: {cores: 2}}
services:
  web:
    replicas: 2
    ports: ["80:8000"]
    placement: {constraints: [node.role == manager]}
    calls: [{to: db, timeout: 1s}]
  db: {placement: {constraints: [node.hostname == data-1]}}
load:
  users: {from: outside, to: "web:80", rate: 5/s, connection: new, timeout: 2s}
"""
EXPORTS = """netsim: 1
runs: 1
warmup: 70s
nodes: {manager: {role: manager}, worker: {count: 2}}
services:
  slow: {ports: ["80:8000"], work: {io_wait: 60s, workers: 200}}
load:
  jobs: {from: outside, to: "slow:80", rate: {constant: 1/s}, connection: new, timeout: 100s}
"""
CACHED = """netsim: 1
runs: 2
nodes: {node: {role: manager}}
services:
  proxy: {ports: ["80:80"], calls: [{to: tasks.api, discovery: 600s, timeout: 1s}]}
  api: {}
load:
  users: {from: outside, to: "proxy:80", rate: 2/s, connection: new, timeout: 5s}
"""
UPDATE = "update={api: {force: true}}"
#: A sixth of the requests fail at random for 200 s, so 3% of the windows of 20 have no failure.
RANDOM_ERRORS_SEED = 51


def replay(scenario, *events, **overrides):
    return netsim.run(loads(scenario, overrides=overrides), events=events, effort="verdict")


@pytest.mark.parametrize(
    ("events", "times_s"),
    [(["kill_task=slow.1"], [65]), (["kill_task=slow.1", "crash=worker-1,at=8s"], [5, 8])],
)
def test_events_without_a_time_start_after_the_longest_request(events, times_s):
    scenario = replay_incident(build_model(loads(EXPORTS)), events)

    assert [each.at / PS_PER_S for each in scenario.faults] == pytest.approx(times_s, abs=1)


@pytest.mark.slow
def test_power_loss_lasts_until_the_node_has_booted():
    result = replay(PINNED, "crash=data-1,for=5m")

    (event,) = result.failovers
    assert (result.status, event.outcome) == ("pass", "recovered")
    # The fault, a boot of 30 s, and at most 20 s to rejoin and to start the task.
    assert 330 < event.recovered_s.value < 350


@pytest.mark.slow
def test_run_that_ends_during_the_boot_is_undecided():
    result = replay(PINNED, "crash=data-1,for=80s", duration="100s")

    assert (result.status, result.failovers[0].outcome) == ("inconclusive", None)


@pytest.mark.slow
def test_node_that_never_returns_is_no_recovery():
    result = replay(PINNED, "crash=data-1")

    assert (result.status, result.failovers[0].outcome) == ("fail", "not_recovered")


@pytest.mark.slow
def test_swarm_without_load_is_watched_too():
    result = replay(PINNED.partition("load:")[0], "crash=data-1,for=1m")

    assert result.failovers[0].outcome == "recovered"


@pytest.mark.slow
def test_incident_waits_for_a_cache_to_expire():
    (event,) = replay(CACHED, UPDATE).failovers

    assert event.outcome == "recovered"
    assert 0 < event.failed_requests < 2 * 600 * 1.1


@pytest.mark.slow
def test_shorter_run_says_when_the_cache_expires():
    (event,) = replay(CACHED, UPDATE, duration="90s").failovers

    assert 600 <= event.ends_within_s <= 620


@pytest.mark.slow
def test_row_says_when_the_cache_expires():
    (row,) = replay(CACHED, "update=api").summary.failure_matrix

    assert 600 <= row.ends_within_s <= 620
    assert row.projected_failures < 2 * 620 * 1.1


def draw_incident(seed):
    """Return a scenario and an event. Each of its requests is one call to `api`."""
    rng = random.Random(seed)
    wait_s = rng.choice([0.01, 0.01, 8])
    call = rng.choice(
        [
            "to: api, connection: new",
            "to: api, connection: {pool: 200}",
            "to: tasks.api, discovery: 15s",
            "to: tasks.api, client: grpcio, client_options: {lb_policy: round_robin}",
        ]
    )
    place = rng.choice(["node.role == worker", "node.hostname == worker-1"])
    scenario = f"""netsim: 1
runs: 3
warmup: 10s
nodes: {{manager: {{role: manager}}, worker: {{count: 3}}}}
services:
  web:
    ports: ["80:8000"]
    placement: {{constraints: [node.role == manager]}}
    work: {{workers: 1000}}
    calls: [{{{call}, timeout: {wait_s + 1}s}}]
  api:
    replicas: 3
    placement: {{constraints: [{place}]}}
    image: {{startup_time: {rng.choice([1, 20])}s, shutdown_time: drain}}
    work: {{io_wait: {wait_s}s, workers: 1000}}
outside: {{load_balancer: {{nodes: manager}}}}
load:
  users: {{from: outside, to: "web:80", rate: 10/s, connection: new, timeout: 30s}}
"""
    length = f"for={rng.choice([10, 45, 200])}s"
    event = rng.choice(
        [
            f"crash=worker-1,{length}",
            f"freeze=worker-1,{length}",
            f"link_down=worker-1,{length}",
            f"pause_daemon=worker-1,{length}",
            f"degrade_task=api.1,errors=50%,{length}",
            "reboot=worker-1",
            "restart_daemon=worker-1",
            "kill_task=api.1",
            UPDATE,
        ]
    )
    return scenario, event


@pytest.mark.full
@pytest.mark.parametrize("seed", [*range(30), 37, 53])
def test_outcome_and_count_depend_on_neither_the_length_nor_the_start(seed):
    scenario, event = draw_incident(seed)

    first = replay(scenario, event)
    (own,) = first.failovers
    longer = replay(scenario, event, duration=f"{2 * first.setup.duration_s}s")
    later = replay(scenario, f"{event},at={own.at_s + 60}s")

    assert own.outcome is not None
    assert [x.failovers[0].outcome for x in (longer, later)] == [own.outcome] * 2
    if own.outcome == "recovered":
        # The longer runs have the same random numbers.
        assert longer.failovers[0].failed_requests == pytest.approx(
            own.failed_requests, rel=0.02, abs=1
        )
        # A later event meets other phases of the timers: of polling, that is up to 15 s of the
        # 3.3 req/s of one task. Beyond that, the counts are within the factor of the labs.
        low, high = sorted([later.failovers[0].failed_requests, own.failed_requests])
        assert high <= 1.5 * low + 50


@pytest.mark.full
@pytest.mark.parametrize("seed", [*range(30), RANDOM_ERRORS_SEED])
def test_workload_and_the_services_behind_it_have_one_timeline(seed):
    scenario, event = draw_incident(seed)

    (own,) = replay(scenario, event).failovers

    users = own.series.workloads["users"].error_rate
    if own.failed_requests < 1:
        assert not own.series.services
        return
    web, api = (own.series.services[name] for name in ("web", "api"))
    assert web.error_rate == users
    assert (web.failed, web.outage_s) == pytest.approx((own.failed_requests, own.outage_s.value))
    # A call starts 20 ms after its request, so about 2% of those of a second move to the next.
    assert api.failed == pytest.approx(own.failed_requests, rel=0.02, abs=1)
    differences = [abs(x - y) for x, y in zip(api.error_rate.known, users.known, strict=True)]
    assert fmean(differences) < 0.02
    same_outage = pytest.approx(own.outage_s.value, abs=2)  # One window of 20 requests.
    if seed == RANDOM_ERRORS_SEED:
        reason = "a window without a failure is no outage, and those of the calls begin elsewhere"
        with known_miss(reason, error=api.outage_s - own.outage_s.value, at_most=2.6):
            assert api.outage_s == same_outage
    assert api.outage_s == same_outage
