"""No worker, connection or queue entry stays in use after the load has ended."""

from __future__ import annotations

import json

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.run import SimulationRun
from tools.consistency.leaks import find_leaks, list_resources_in_use
from tools.consistency.scenarios import generate_impatient_scenario, generate_scenario

TWO_TIER_YAML = """
netsim: 1
duration: 5s
nodes: {manager: {role: manager}, worker: {}}
services:
  web: {ports: ["80:80"], placement: {constraints: [node.role == manager]}, calls: [{to: api}]}
  api: {placement: {constraints: [node.role == worker]}, work: {io_wait: 100ms}}
load:
  users: {from: outside, to: "web:80", rate: 100/s}
"""
OVERRIDES_BY_CASE: dict[str, dict[str, object]] = {
    "channel-with-unused-connections": {
        "services.api.replicas": 8,
        "services.api.endpoint_mode": "dnsrr",
        "services.web.calls": "[{to: api, connection: {streams: 100, balance: round_robin}}]",
        "load.users.rate": "{constant: 0.5/s}",
    },
    "abandoned-request-arrives-after-exit": {
        "outside.rtt": "400ms",
        "load.users.timeout": "410ms",
        "faults": "[{at: 1s, kill_task: web.1}]",
    },
    "throttled-caller-times-out-with-addresses-left": {
        "services.api.replicas": 2,
        "services.api.endpoint_mode": "dnsrr",
        "services.web.software": "caddy",
        "services.web.work": "{cpu: {exponential: {mean: 2ms}}}",
        "services.web.resources.limits.cpus": 0.1,
        "services.web.calls": "[{to: api, timeout: 20ms, connection: new}]",
    },
    "calls-wait-forever-for-crashed-node": {"faults": "[{at: 1s, crash: worker-1}]"},
}


@pytest.mark.sample(every=4)
@pytest.mark.parametrize("case", OVERRIDES_BY_CASE)
def test_case_has_no_leak(case: str) -> None:
    assert find_leaks(loads(TWO_TIER_YAML, overrides=OVERRIDES_BY_CASE[case])) == []


@pytest.mark.slow
def test_channel_of_a_proxy_frees_its_streams_beside_sessions() -> None:
    text = TWO_TIER_YAML + (
        '  browsers: {from: outside, to: "web:80", sessions: 2}\n'
        "  batch: {from: web, to: api, rate: 5/s, connection: {streams: 4}}\n"
    )
    assert find_leaks(loads(text, overrides={"services.web.software": "nginx"})) == []


@pytest.mark.slow
def test_lost_workers_and_connections_are_found() -> None:
    simulation = SimulationRun(build_model(loads(TWO_TIER_YAML)), 1, 0)
    simulation.run()
    assert simulation.data_plane is not None
    simulation.data_plane.advance(10 * 10**12)
    memory = simulation.data_plane.memory
    assert list_resources_in_use(memory) == []
    server = memory.run.servers[memory.builder.server_ids["api.1"]]
    server.first_idle_worker_id = memory.run.workers[server.first_idle_worker_id].next_free_id
    assert list_resources_in_use(memory) == ["busy workers of api.1: 1"]
    (client,) = memory.topology.servers["web.1"].call_clients
    pool = memory.run.clients[memory.builder.client_ids[client]].pool
    pool.first_idle_pool_slot_id = memory.run.pool_slots[pool.first_idle_pool_slot_id].next_free_id
    assert len(list_resources_in_use(memory)) == 3  # Also the slot and its open connection.


@pytest.mark.slow
def test_generated_scenarios_are_valid_and_reproducible() -> None:
    for seed in range(30):
        assert generate_scenario(seed) == generate_scenario(seed)
        build_model(loads(json.dumps(generate_scenario(seed))))


@pytest.mark.full
@pytest.mark.parametrize("seed", [*range(100), 94015])  # That one ends during a startup.
def test_generated_scenario_has_no_leak(seed: int) -> None:
    assert find_leaks(generate_scenario(seed)) == []


@pytest.mark.slow
@pytest.mark.sample(every=20)
@pytest.mark.parametrize("seed", range(100))
def test_abandoned_calls_leave_no_leak(seed: int) -> None:
    assert find_leaks(generate_impatient_scenario(seed)) == []


@pytest.mark.slow
def test_request_whose_response_outlives_its_ipvs_entry_is_no_leak() -> None:
    assert find_leaks(generate_scenario(193084) | {"seed": 193084}) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed", [170174, 170178], ids=["pipelined behind an OOM kill", "moved at the end of its work"]
)
def test_request_with_rare_timing_is_not_leaked(seed: int) -> None:
    assert find_leaks(generate_scenario(seed) | {"seed": seed}) == []
