"""Tests of tasks that are created while the clock runs."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import numpy as np
import pytest

from netsim.core.jit.checked.build import BoundsCheckingRunner
from netsim.network.build import TaskAddedDuringRun, build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, ReusedIpAddressOwner
from netsim.simulation.dataplane.driver import layout
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.dataplane.planes import (
    build_plane,
    count_outcomes,
    run_to_completion,
)

SCENARIO = """
netsim: 1
duration: 2s
warmup: 0s
nodes: {{m: {{role: manager, count: 3, cores: 4, profile: zero.yaml}}}}
outside: {{rtt: 1ms}}
networks: {{net: {{attachable: true}}}}
services:
  web: {{replicas: {replicas}, networks: [net], work: {{io_wait: 20ms, workers: 99}}, {web}}}
  proxy: {{networks: [net], work: {{workers: 99}}, calls: [{call}], ports: ["81:81"],
    placement: {{constraints: [node.hostname == m-1]}}}}
  broker: {{networks: [net]}}
queues: {{jobs: {{at: broker}}}}
load: {{users: {{from: outside, to: "{target}", rate: {{constant: 180/s}}, connection: new,
  start: 1s}}}}
"""
#: The settings of `SCENARIO` for each way of reaching the tasks of `web`.
ACCESS_METHODS = {
    "routing-mesh": {"web": 'ports: ["80:80"]', "target": "web:80"},
    "vip": {},
    "dns-round-robin": {"web": "endpoint_mode: dnsrr"},
    "api-discovery": {"call": "{to: tasks.web, discovery: 100ms}"},
    "message-queue": {"web": "consume: jobs", "call": "{publish: jobs}"},
    "least-connections": {"web": "ipvs: {scheduler: lc}"},
}
START_COMMANDS = (
    CommandKind.TASK_LISTENING,
    CommandKind.BACKEND_ADD,
    CommandKind.HOST_PORT_ADD,
    CommandKind.DISCOVERED_BACKEND_ADD,
)


def format_scenario(replicas: int, **settings: str) -> str:
    defaults = {"web": "", "call": "{to: web, connection: new}", "target": "proxy:81"}
    if "consume" not in settings.get("web", ""):
        text = SCENARIO.replace("queues: {{jobs: {{at: broker}}}}\n", "")
        return text.format(replicas=replicas, **defaults | settings)
    return SCENARIO.format(replicas=replicas, **defaults | settings)


def create_task(plane: DataPlane, service: str, slot: int, node: str, suffix: str = "") -> str:
    """Create a task with an unused address, and return its name."""
    model = plane.topology.model
    name = f"{service}.{slot}{suffix}"
    addresses = dict.fromkeys(model.networks, f"10.9.0.{len(model.tasks)}")
    task = TaskAddedDuringRun(
        service, name, slot, node, model.scenario.services[service], addresses
    )
    plane.apply([DataPlaneCommand(CommandKind.TASK_CREATED, name, plane.now_ps, task=task)])
    return name


def start_tasks(plane: DataPlane, service: str, slots: Iterable[int], node: str = "") -> None:
    """Create tasks and add them to all lists, 10 ms after each other."""
    for slot in slots:
        plane.advance(plane.now_ps + SECOND_PS // 100)
        name = create_task(plane, service, slot, node or f"m-{slot % 3 + 1}")
        plane.apply([DataPlaneCommand(kind, name, plane.now_ps, 1) for kind in START_COMMANDS])


def count_served(record: RunRecord, service: str, count: int) -> list[int]:
    return [record.resources[f"{service}.{slot}/workers"].served for slot in range(1, count + 1)]


@pytest.mark.full
@pytest.mark.parametrize("initial_count", [0, 1])
@pytest.mark.parametrize("method", ACCESS_METHODS)
@pytest.mark.usefixtures("fixed_backend_order")
def test_created_tasks_share_the_load_like_initial_tasks(
    method: str, initial_count: int, tmp_path: Path
) -> None:
    """Nine tasks outgrow every list three times. The load starts when all of them run."""
    expected = run_to_completion(
        build_plane(format_scenario(9, **ACCESS_METHODS[method]), tmp_path)
    )
    plane = build_plane(format_scenario(initial_count, **ACCESS_METHODS[method]), tmp_path)
    start_tasks(plane, "web", range(initial_count + 1, 10))
    record = run_to_completion(plane)
    assert count_outcomes(record.workloads["users"].log) == {"completed": 179}
    assert count_served(record, "web", 9) == count_served(expected, "web", 9)


@pytest.mark.slow
def test_host_port_of_service_without_initial_tasks_is_reached(tmp_path: Path) -> None:
    port = "ports: [{published: 80, target: 80, mode: host}]"
    expected = build_plane(format_scenario(3, web=port, target="web:80"), tmp_path)
    plane = build_plane(format_scenario(0, web=port, target="web:80"), tmp_path)
    start_tasks(plane, "web", [1, 2, 3])
    record = run_to_completion(plane)
    assert count_served(record, "web", 3) == count_served(run_to_completion(expected), "web", 3)
    assert plane.topology.clients[-1].networks == expected.topology.clients[-1].networks


def test_created_task_gets_no_requests_until_it_is_listed(tmp_path: Path) -> None:
    plane = build_plane(format_scenario(1), tmp_path)
    plane.apply([DataPlaneCommand(CommandKind.TASK_LISTENING, create_task(plane, "web", 2, "m-2"))])
    assert count_served(run_to_completion(plane), "web", 2)[1] == 0


@pytest.mark.parametrize("method", ["vip", "dns-round-robin", "least-connections"])
def test_first_caller_on_a_node_gets_that_nodes_backends(method: str, tmp_path: Path) -> None:
    """Before the caller starts on m-2, that node drops web.1 and misses the addition of web.4."""
    plane = build_plane(format_scenario(2, **ACCESS_METHODS[method]), tmp_path)
    start_tasks(plane, "web", [3])
    late = create_task(plane, "web", 4, "m-3")
    plane.apply(
        [
            DataPlaneCommand(CommandKind.TASK_LISTENING, late),
            DataPlaneCommand(CommandKind.BACKEND_ADD, late, value=1, nodes=np.array([0, 2])),
            DataPlaneCommand(CommandKind.BACKEND_REMOVE, "web.1", nodes=np.array([1])),
            DataPlaneCommand(CommandKind.BACKEND_REMOVE, "proxy.1"),
        ]
    )
    start_tasks(plane, "proxy", [2], "m-2")
    served = count_served(run_to_completion(plane), "web", 4)
    assert [count > 0 for count in served] == [False, True, True, False]


def test_new_caller_finds_the_current_holder_of_a_reused_address(tmp_path: Path) -> None:
    plane = build_plane(format_scenario(1), tmp_path)
    holder = ReusedIpAddressOwner.OTHER_CONTAINER
    plane.apply(
        [
            DataPlaneCommand(CommandKind.ADDRESS_REUSED, "web.1", value=holder, network="net"),
            DataPlaneCommand(CommandKind.BACKEND_REMOVE, "proxy.1"),
        ]
    )
    start_tasks(plane, "proxy", [2], "m-2")
    record = run_to_completion(plane)
    assert record.resources["proxy.2/workers"].served > 0
    assert count_served(record, "web", 1) == [0]


def test_node_failure_ends_a_task_that_does_not_listen_yet(tmp_path: Path) -> None:
    plane = build_plane(format_scenario(0), tmp_path)
    name = create_task(plane, "web", 1, "m-3")
    plane.apply(
        [DataPlaneCommand(kind, "m-3") for kind in (CommandKind.NODE_DOWN, CommandKind.NODE_UP)]
    )
    plane.apply([DataPlaneCommand(kind, name, value=1) for kind in START_COMMANDS])
    assert count_served(run_to_completion(plane), "web", 1) == [0]


def test_run_does_not_change_the_shared_model(tmp_path: Path) -> None:
    scenario = load_scenario_text(format_scenario(1), tmp_path)
    model = build_model(scenario)
    start_tasks(DataPlane(Topology(scenario, model, 1, 0)), "web", [2])
    fresh = build_model(scenario)
    assert (model.tasks, model.services) == (fresh.tasks, fresh.services)
    with pytest.raises(ValueError, match="already"):
        create_task(DataPlane(Topology(scenario, model, 1, 0)), "web", 1, "m-1")


def test_container_can_switch_to_a_network_that_the_scenario_did_not_plan(tmp_path: Path) -> None:
    text = """
netsim: 1
duration: 2s
warmup: 0s
nodes: {m: {role: manager, count: 2, profile: zero.yaml}}
networks: {old: {attachable: true}, new: {attachable: true}}
containers: {box: {node: m-1, networks: [old]}, db: {node: m-2, networks: [old, new]}}
load: {users: {from: box, to: db, rate: {constant: 10/s}, connection: new, timeout: 50ms}}
"""
    at_ps = SECOND_PS + SECOND_PS // 20
    leave = DataPlaneCommand(CommandKind.NETWORK_DISCONNECT, "box", at_ps, network="old")
    move = [
        DataPlaneCommand(CommandKind.NETWORK_CONNECT, "box", at_ps, network="new"),
        DataPlaneCommand(
            CommandKind.CHANGE_CLIENT_NETWORK, "box", at_ps, network="new", groups=(("db",),)
        ),
    ]
    logs = [
        run_to_completion(build_plane(text, tmp_path, commands)).workloads["users"].log
        for commands in ([leave], [leave, *move])
    ]
    assert [count_outcomes(log)["completed"] for log in logs] == [10, 19]


@pytest.mark.full
@pytest.mark.parametrize("has_spare_space", [True, False])
@pytest.mark.parametrize(
    "settings", [*ACCESS_METHODS.values(), {"web": "ipvs: {scheduler: lblcr}"}]
)
def test_growth_under_load_passes_the_checked_build(
    settings: dict[str, str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    *,
    has_spare_space: bool,
) -> None:
    """Eighty tasks start during the load, which moves tables to the spare space or a new array."""
    if not has_spare_space:
        monkeypatch.setattr(layout, "SPARE_INTS_AFTER_COMPACT_TABLES", 0)
        monkeypatch.setattr(layout, "SPARE_SPACE_FACTOR", 0)
    scenario = load_scenario_text(format_scenario(1, **settings), tmp_path)
    topology = Topology(scenario, build_model(scenario), 1, 0, keep_requests=True)
    plane = DataPlane(topology, interpreter=BoundsCheckingRunner())
    plane.advance(SECOND_PS)
    cells = plane.memory.cells
    servers_offset = plane.memory.run.servers.first
    for slot in range(2, 42):
        start_tasks(plane, "web", [slot])
        start_tasks(plane, "proxy", [slot])
    assert plane.memory.run.servers.first != servers_offset
    assert (plane.memory.cells is cells) == has_spare_space
    assert count_outcomes(run_to_completion(plane).workloads["users"].log) == {"completed": 179}
