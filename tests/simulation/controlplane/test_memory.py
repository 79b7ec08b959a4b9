"""Memory: what the scheduler counts, whom the kernel kills, and what follows from it."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.model.problems import ModelError
from netsim.results.records.run_record import RunRecord
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import records

HEAD = "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{app: {{}}}}\n"
RESERVED = """
nodes: {node: {count: 3, role: manager, cores: 4, memory: 8GiB}}
services:
  web: {replicas: 6, networks: [app], resources: {reservations: {memory: 3GiB}, limits: {memory: 3GiB}}}
faults: [{at: 10s, crash: node-3}]
"""


def run(text: str, duration: str = "60s") -> RunRecord:
    (record,) = records(HEAD.format(duration=duration) + text, 1)
    return record


def test_tasks_of_a_lost_node_stay_pending_without_room_for_what_they_reserve() -> None:
    """A node of 8 GiB takes two tasks that reserve 3 GiB."""
    (found,) = run(RESERVED).outcomes
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert found.cause.code == "no_room"
    assert_contains_message(found.cause, "cause.tasks_not_replaced", missing=2, desired=6)
    assert_contains_message(found.cause, "cause.needs_resources", cpus=None, memory_bytes=3 * 2**30)
    (found,) = run(RESERVED.replace("8GiB", "9GiB")).outcomes
    assert found.state == "recovered"


def test_what_does_not_fit_at_first_is_refused_in_the_words_of_the_scheduler() -> None:
    with pytest.raises(ModelError, match=r"no suitable node \(insufficient resources on 3 nodes\)"):
        build_model(
            loads(
                "netsim: 1\nnetworks: {app: {}}\n" + RESERVED.replace("replicas: 6", "replicas: 7")
            )
        )


LIMIT = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {web: {networks: [app], memory: 300M, resources: {limits: {memory: LIMIT}}}}
"""


def test_a_process_beyond_its_limit_is_killed_each_time() -> None:
    record = run(LIMIT.replace("LIMIT", "256M"))
    (found,) = record.outcomes
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert found.cause.code == "memory"
    assert_contains_message(
        found.cause, "cause.memory_limit", used_bytes=300 * 2**20, limit_bytes=256 * 2**20
    )
    kills = [float(str(line["t_s"])) for line in record.timeline if line["what"] == "oom_kill"]
    assert kills[0] == 0
    assert len(kills) > 5
    # The restart delay of 5 s, and what starting and stopping take.
    assert all(5 < b - a < 8 for a, b in zip(kills, kills[1:], strict=False))
    assert not run(LIMIT.replace("LIMIT", "300M")).timeline


def test_a_restart_policy_counts_exit_code_137_as_a_failure() -> None:
    policy = "restart_policy: {condition: on-failure, max_attempts: 2, delay: 1s}, memory: 300M"
    record = run(LIMIT.replace("LIMIT", "256M").replace("memory: 300M", policy))
    assert [line["what"] for line in record.timeline].count("oom_kill") == 3
    assert [line["what"] for line in record.timeline].count("not restarted") == 1


def test_on_a_full_node_the_largest_process_is_killed() -> None:
    """Two nodes of 1 GiB with 700 and 500 MiB each: the large ones go, and find no better node."""
    record = run(
        """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4, memory: 1G}}
services:
  large: {replicas: 2, networks: [app], memory: 700M, placement: {constraints: [node.role == worker]}}
  small: {replicas: 2, networks: [app], memory: 500M, placement: {constraints: [node.role == worker]}}
"""
    )
    killed = {
        str(line["who"]).partition(".")[0] for line in record.timeline if line["what"] == "oom_kill"
    }
    assert killed == {"large"}
    (found,) = record.outcomes
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert_contains_message(
        found.cause,
        "cause.node_memory",
        node="worker-1",
        used_bytes=1200 * 2**20,
        memory_bytes=2**30,
    )


CROWD = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services:
  web:
    replicas: 2
    networks: [app]
    ports: ["80:80"]
    memory: {base: 100M, per_request: 2M}
    work: {io_wait: 500ms}
    resources: {limits: {memory: LIMIT}}
load: {users: {from: outside, to: "web:80", rate: {poisson: [[0s, 50/s], [10s, 50/s], [10.1s, 400/s], [16s, 400/s]]}, timeout: 5s}}
"""


def test_requests_take_memory() -> None:
    """By Little's law a task has 400/s / 2 * 0.52 s = 104 requests at a time: 308 MiB."""
    text = HEAD.format(duration="16s") + CROWD
    found = netsim.run(loads(text.replace("LIMIT", "256M")), runs=1, advice="none").to_dict()
    kills = [line for line in found["timeline"] if line["what"] == "oom_kill"]
    assert kills
    assert all(10 < line["t_s"] < 16 for line in kills)
    assert kills[0]["detail"]["code"] == "cause.memory_limit"
    assert kills[0]["detail"]["params"]["under_load"]
    assert found["failovers"][0]["cause"]["code"] in ("memory", "run_ended")
    calm = netsim.run(loads(text.replace("LIMIT", "350M")), runs=1, advice="none").to_dict()
    assert not calm["timeline"]
