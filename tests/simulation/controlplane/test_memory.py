"""Tests for memory reservations, memory limits and OOM kills."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.problems import ModelError
from netsim.results.records.run_record import RunRecord
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import simulate_runs

HEADER_YAML = "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{app: {{}}}}\n"
RESERVATIONS_YAML = """
nodes: {node: {count: 3, role: manager, cores: 4, memory: 8GiB}}
services:
  web: {replicas: 6, networks: [app],
    resources: {reservations: {memory: 3GiB}, limits: {memory: 3GiB}}}
faults: [{at: 10s, crash: node-3}]
"""


def simulate_scenario(text: str, duration: str = "60s") -> RunRecord:
    (record,) = simulate_runs(HEADER_YAML.format(duration=duration) + text, 1)
    return record


def test_tasks_of_lost_node_stay_pending_if_reservations_do_not_fit() -> None:
    """An 8 GiB node fits two tasks that reserve 3 GiB each."""
    (outcome,) = simulate_scenario(RESERVATIONS_YAML).outcomes
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert outcome.cause.code == "no_suitable_node"
    assert_contains_message(outcome.cause, "cause.tasks_not_replaced", missing=2, desired=6)
    assert_contains_message(
        outcome.cause, "cause.needs_resources", cpus=None, memory_bytes=3 * 2**30
    )
    (outcome,) = simulate_scenario(RESERVATIONS_YAML.replace("8GiB", "9GiB")).outcomes
    assert outcome.state == "recovered"


def test_unschedulable_initial_tasks_raise_dockers_scheduler_error() -> None:
    with pytest.raises(ModelError, match=r"no suitable node \(insufficient resources on 3 nodes\)"):
        build_model(
            loads(
                "netsim: 1\nnetworks: {app: {}}\n"
                + RESERVATIONS_YAML.replace("replicas: 6", "replicas: 7")
            )
        )


MEMORY_LIMIT_YAML = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {networks: [app], memory: 300M, resources: {limits: {memory: LIMIT}}}}
"""


def test_process_above_memory_limit_is_killed_on_every_start() -> None:
    record = simulate_scenario(MEMORY_LIMIT_YAML.replace("LIMIT", "256M"))
    (outcome,) = record.outcomes
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert outcome.cause.code == "memory"
    assert_contains_message(
        outcome.cause, "cause.memory_limit", used_bytes=300 * 2**20, limit_bytes=256 * 2**20
    )
    kills = [float(str(line["t_s"])) for line in record.timeline if line["what"] == "oom_kill"]
    assert kills[0] == 0
    assert len(kills) > 5
    # The 5 s restart delay plus the time to start and stop the container.
    assert all(5 < b - a < 8 for a, b in zip(kills, kills[1:], strict=False))
    assert not simulate_scenario(MEMORY_LIMIT_YAML.replace("LIMIT", "300M")).timeline


def test_restart_policy_counts_oom_kill_as_failure() -> None:
    policy = "restart_policy: {condition: on-failure, max_attempts: 2, delay: 1s}, memory: 300M"
    record = simulate_scenario(
        MEMORY_LIMIT_YAML.replace("LIMIT", "256M").replace("memory: 300M", policy)
    )
    assert [line["what"] for line in record.timeline].count("oom_kill") == 3
    assert [line["what"] for line in record.timeline].count("not restarted") == 1


def test_largest_process_is_killed_when_node_runs_out_of_memory() -> None:
    """Each 1 GiB node runs a 700 MiB and a 500 MiB task, so no node fits the large one."""
    record = simulate_scenario(
        """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4, memory: 1G}}
services:
  large: {replicas: 2, networks: [app], memory: 700M,
    placement: {constraints: [node.role == worker]}}
  small: {replicas: 2, networks: [app], memory: 500M,
    placement: {constraints: [node.role == worker]}}
"""
    )
    killed = {
        str(line["who"]).partition(".")[0] for line in record.timeline if line["what"] == "oom_kill"
    }
    assert killed == {"large"}
    (outcome,) = record.outcomes
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert_contains_message(
        outcome.cause,
        "cause.node_memory",
        used_bytes=1200 * 2**20,
        memory_bytes=2**30,
    )


LOAD_SPIKE_YAML = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services:
  web:
    replicas: 2
    networks: [app]
    ports: ["80:80"]
    memory: {base: 100M, per_request: 2M}
    work: {io_wait: 500ms}
    resources: {limits: {memory: LIMIT}}
load: {users: {from: outside, to: "web:80",
  rate: {poisson: [[0s, 50/s], [10s, 50/s], [10.1s, 400/s], [16s, 400/s]]}, timeout: 5s}}
"""


@pytest.mark.full
def test_concurrent_requests_can_exceed_memory_limit() -> None:
    """By Little's law, a task holds 400 req/s / 2 * 0.52 s = 104 requests, or 308 MiB.

    420 MiB hold 160 requests, which is more than five standard deviations above that mean.
    """
    text = HEADER_YAML.format(duration="16s") + LOAD_SPIKE_YAML
    result = netsim.run(loads(text.replace("LIMIT", "256M")), runs=1, effort="verdict").to_dict()
    kills = [line for line in result["timeline"] if line["what"] == "oom_kill"]
    assert kills
    assert all(10 < line["t_s"] < 16 for line in kills)
    assert kills[0]["detail"]["code"] == "cause.memory_limit"
    assert kills[0]["detail"]["params"]["under_load"]
    assert result["failovers"][0]["cause"]["code"] in ("memory", "run_ended")
    with_higher_limit = netsim.run(
        loads(text.replace("LIMIT", "420M")), runs=1, effort="verdict"
    ).to_dict()
    assert not with_higher_limit["timeline"]


PEAK_YAML = """
netsim: 1
nodes: {manager: {role: manager, cores: 8}}
services:
  web:
    ports: ["80:80"]
    memory: {base: 100M, per_request: 20M}
    resources: {limits: {memory: 512M}}
    work: {cpu: 1ms, io_wait: 100ms}
  db: {work: {io_wait: 100ms}}
load:
  users: {from: outside, to: "web:80", rate: 30/s, timeout: 2s}
"""


@pytest.mark.full
@pytest.mark.parametrize(
    "overrides",
    [
        {},
        {"services.web.work": "{blocking: false, workers: 1}", "services.web.calls": "[{to: db}]"},
        {
            "services.web.resources": None,
            "services.web.replicas": 2,
            "services.web.memory.base": "50M",
            "nodes.manager.memory": "512M",
        },
    ],
    ids=["limit", "event-loop", "node"],
)
def test_first_request_that_does_not_fit_causes_the_kill(overrides: dict[str, object]) -> None:
    """The 21st request does not fit, and the number in progress has a Poisson distribution.

    An arrival finds 20 others about twice a second at 130 req/s, and once a month at 40 req/s.
    """

    def list_kills_mib(rate: str) -> list[float]:
        scenario = loads(PEAK_YAML, overrides={**overrides, "load.users.rate": rate})
        timeline = netsim.run(scenario, runs=1, effort="verdict").to_dict()["timeline"]
        kills = [line["detail"]["params"] for line in timeline if line["what"] == "oom_kill"]
        return [kill["used_bytes"] / 2**20 for kill in kills]

    assert not list_kills_mib("40/s")
    kills_mib = list_kills_mib("130/s")
    assert kills_mib[0] == 520
    assert len(kills_mib) > 2  # Replacements are watched too.
