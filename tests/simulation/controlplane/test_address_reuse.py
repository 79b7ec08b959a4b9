"""Tests for clients on a node with stale tables after an IP address has been reassigned.

A node whose dockerd is dead keeps forwarding by its old tables, so its clients reach addresses that
now belong to other tasks. Sources: libnetwork's drivers/overlay/peerdb.go (the oldest entry for an
address is used until it is deleted) and service_common.go (a backend list contains each address
once).
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import TaskAddedDuringRun, build_model, copy_model_with_runtime_tasks
from netsim.network.model.entities import Model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog
from netsim.simulation.coupling.address_reuse import apply_address_reuse
from netsim.simulation.coupling.control_events import run_control_plane
from netsim.simulation.dataplane.commands import (
    NEVER_PS,
    AddressHolder,
    CommandKind,
    DataPlaneCommand,
)
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.loaded_swarms import simulate_with_load

STALE_NODE_YAML = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {cores: 4}, x: {cores: 4}}
networks: {shop: {attachable: true, subnet: 10.5.0.0/28}}
services:
  web: {replicas: 2, networks: [shop], work: {cpu: 100us}, restart_policy: {delay: 100ms},
    placement: {constraints: [node.role == worker, node.hostname == w-1]}}
  db: {replicas: 2, networks: [shop], work: {cpu: 100us},
    restart_policy: {delay: 100ms}, placement: {constraints: [node.hostname == w-1]}}
containers: {a: {node: x-1, networks: [shop]}}
load: {asks: {from: a, to: web, rate: {constant: 40/s}, connection: new, timeout: 300ms}}
"""


def stale_node_scenario_yaml(*tasks: str) -> str:
    """Return a scenario that kills dockerd on x-1 at 1 s, and then one task every 3 s."""
    kills = "".join(f", {{at: {2 + 3 * k}s, kill_task: {task}}}" for k, task in enumerate(tasks))
    return f"{STALE_NODE_YAML}faults: [{{at: 1s, kill_daemon: x-1, for: 100s}}{kills}]\n"


def list_address_leases(text: str, folder: Path) -> list[tuple[str, str, float, float]]:
    """Return (task, last address octet, start_s, end_s) for tasks created during the run."""
    scenario = load_scenario_text(text, folder)
    trace = run_control_plane(build_model(scenario), 3, 0)
    times = {(c.kind, c.subject): c.at_ps / PS_PER_S for c in trace.commands if c.times_ps is None}
    return [
        (
            task.name,
            task.addresses["shop"].rpartition(".")[2],
            times[CommandKind.TASK_LISTENING, task.name],
            times.get((CommandKind.SANDBOX_REMOVED, task.name), 1e9),
        )
        for task in trace.runtime_tasks
    ]


def count_outcomes(log: RequestLog, since_s: float, until_s: float) -> Counter[str]:
    in_window = (log.start_ps >= since_s * PS_PER_S) & (log.start_ps < until_s * PS_PER_S)
    return Counter(REQUEST_OUTCOMES[int(outcome)] for outcome in log.outcome[in_window])


def test_address_reused_by_another_service_refuses_connections(tmp_path: Path) -> None:
    """db.1 is killed repeatedly until it gets the old address of web.1.

    Half of the requests go to that address. They are refused while the db task runs, and time out
    before and after.
    """
    text = stale_node_scenario_yaml("web.1", *["db.1"] * 11)
    reused_octet = (
        build_model(load_scenario_text(text, tmp_path))
        .tasks["web.1"]
        .addresses["shop"]
        .rpartition(".")[2]
    )
    name, _, begin_s, end_s = next(
        lease for lease in list_address_leases(text, tmp_path) if lease[1] == reused_octet
    )
    assert name.startswith("db.1")
    assert end_s < 40
    log = simulate_with_load(text, tmp_path).workloads["asks"].log
    before = count_outcomes(log, 6, begin_s - 0.5)
    assert set(before) == {"completed", "timeout"}
    assert before["timeout"] == pytest.approx(before.total() / 2, abs=2)
    during = count_outcomes(log, begin_s + 0.1, end_s - 0.5)
    assert set(during) == {"completed", "refused"}
    assert during["refused"] == pytest.approx(during.total() / 2, abs=2)
    assert set(count_outcomes(log, end_s + 0.5, min(39, end_s + 2))) == {"completed", "timeout"}


def test_address_reused_by_same_service_serves_requests(tmp_path: Path) -> None:
    """web.1 is killed repeatedly until it gets its first address back."""
    text = stale_node_scenario_yaml(*["web.1"] * 11)
    reused_octet = (
        build_model(load_scenario_text(text, tmp_path))
        .tasks["web.1"]
        .addresses["shop"]
        .rpartition(".")[2]
    )
    _, _, begin_s, end_s = next(
        lease for lease in list_address_leases(text, tmp_path) if lease[1] == reused_octet
    )
    log = simulate_with_load(text, tmp_path).workloads["asks"].log
    assert count_outcomes(log, 6, begin_s - 0.5)["timeout"] > 100
    assert set(count_outcomes(log, begin_s + 0.1, min(39, end_s) - 0.5)) == {"completed"}


# The following tests apply hand-written backend changes.

TWO_SERVICES_YAML = """netsim: 1
duration: 20s
warmup: 0s
nodes: {m: {role: manager, count: 3, cores: 4}}
networks: {shop: {}}
services:
  web: {replicas: 1, networks: [shop]}
  db: {replicas: 1, networks: [shop]}
"""


def make_backend_change(what: CommandKind, task: str, *times_s: float) -> DataPlaneCommand:
    """Return a command with one arrival time per node; a negative time means never."""
    times = np.array([NEVER_PS if at < 0 else round(at * PS_PER_S) for at in times_s], np.int64)
    return DataPlaneCommand(what, task, value=int(what == CommandKind.BACKEND_ADD), times_ps=times)


def build_reuse_case(
    service: str, node: str, added_s: tuple[float, ...], removed_s: tuple[float, ...]
) -> tuple[Model, list[DataPlaneCommand]]:
    """Stop web.1 on m-1 at 2 s and give its address to a new task of `service` at 5 s."""
    scenario = loads(TWO_SERVICES_YAML)
    old = build_model(scenario).tasks["web.1"]
    new_task = TaskAddedDuringRun(
        service, f"{service}.1.9", 1, node, scenario.services[service], old.addresses
    )
    changes = [
        DataPlaneCommand(CommandKind.SANDBOX_REMOVED, "web.1", 2 * PS_PER_S),
        make_backend_change(CommandKind.BACKEND_REMOVE, "web.1", *removed_s),
        DataPlaneCommand(CommandKind.TASK_LISTENING, new_task.name, 5 * PS_PER_S),
        make_backend_change(CommandKind.BACKEND_ADD, new_task.name, *added_s),
    ]
    return copy_model_with_runtime_tasks(build_model(scenario), [new_task]), changes


def summarize_commands(
    commands: list[DataPlaneCommand], kind: CommandKind
) -> list[tuple[str, int, tuple[tuple[str, ...], ...], list[float]]]:
    """Return (subject, value, groups, arrival times in seconds) for commands of one kind."""
    return [
        (
            c.subject,
            c.value,
            c.groups,
            [-1 if at == NEVER_PS else at / PS_PER_S for at in c.times_ps.tolist()],
        )
        for c in commands
        if c.kind == kind and c.times_ps is not None
    ]


def test_commands_are_unchanged_if_removal_arrives_before_reuse() -> None:
    model, changes = build_reuse_case("db", "m-2", (5.5, 5.2, 6), (2, 3, 4.9))
    assert list(apply_address_reuse(model, changes, 0)) == changes


def test_stale_entry_routes_to_old_node_until_it_is_removed() -> None:
    """m-3 learns of the db task at 6 s, but sends its traffic to m-1 until 8 s."""
    model, changes = build_reuse_case("db", "m-2", (5.5, 5.2, 6), (2, 3, 8))
    commands = list(apply_address_reuse(model, changes, 0))
    assert summarize_commands(commands, CommandKind.ADDRESS_REUSED) == [
        ("db.1.9", AddressHolder.UNUSED, (), [-1, -1, 5]),
        ("db.1.9", AddressHolder.TASK, (("db.1.9",),), [-1, -1, 8]),
    ]
    assert summarize_commands(commands, CommandKind.BACKEND_ADD) == summarize_commands(
        changes, CommandKind.BACKEND_ADD
    )


def test_stale_entry_reaches_new_task_on_same_node() -> None:
    model, changes = build_reuse_case("db", "m-1", (5.2, 5.5, 6), (2, 3, 8))
    assert summarize_commands(
        list(apply_address_reuse(model, changes, 0)), CommandKind.ADDRESS_REUSED
    ) == [
        ("web.1", AddressHolder.OTHER_CONTAINER, (), [-1, -1, 5]),
    ]


@pytest.mark.parametrize("node", ["m-1", "m-2"])
def test_backend_list_contains_reused_address_once(node: str) -> None:
    """The new backend is added only when the stale one is removed.

    Until then, its traffic is served if the new task is on the same node, and lost otherwise.
    """
    model, changes = build_reuse_case("web", node, (5.5, 5.2, 6), (2, 3, 8))
    commands = list(apply_address_reuse(model, changes, 0))
    additions = summarize_commands(
        [change for change in commands if change.network == "shop"], CommandKind.BACKEND_ADD
    )
    assert [times for *_, times in additions] == [[5.5, 5.2, 8]]
    holders = summarize_commands(commands, CommandKind.ADDRESS_REUSED)
    assert holders == (
        [("web.1", AddressHolder.TASK, (("web.1.9",),), [-1, -1, 5])] if node == "m-1" else []
    )


def test_cached_dns_answer_reaches_new_owner_of_address() -> None:
    """m-3 routes the cached address to the new task once it learns of it at 6 s."""
    text = TWO_SERVICES_YAML + (
        "containers: {a: {node: m-3, networks: [shop]}}\n"
        "load: {kept: {from: a, to: tasks.web, rate: {constant: 1/s}, dns: {cache: true}}}\n"
    )
    scenario = loads(text.replace("shop: {}", "shop: {attachable: true}"))
    _, changes = build_reuse_case("db", "m-2", (5.5, 5.2, 6), (2, 3, 4))
    old = build_model(scenario).tasks["web.1"].addresses
    model = copy_model_with_runtime_tasks(
        build_model(scenario),
        [TaskAddedDuringRun("db", "db.1.9", 1, "m-2", scenario.services["db"], old)],
    )
    assert summarize_commands(
        list(apply_address_reuse(model, changes, 0)), CommandKind.ADDRESS_REUSED
    ) == [
        ("web.1", AddressHolder.OTHER_CONTAINER, (), [5.5, 5.2, 6]),
    ]
