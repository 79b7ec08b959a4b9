"""What clients meet at addresses that were given again, by a node that has not heard of it.

A node whose dockerd is dead goes on forwarding by the tables that it had (`kill_daemon`), so the clients on it ask for
tasks that have ended, at addresses that others have by now. Sources: libnetwork's drivers/overlay/peerdb.go (the oldest
row of an address is used until it goes) and service_common.go (a list has an address once).
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.loading import loads
from netsim.network.build import RuntimeTask, build_model, with_runtime_tasks
from netsim.network.model.entities import Model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.coupling.address_reuse import apply_address_reuse
from netsim.simulation.coupling.control_events import run_control_plane
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.commands import (
    NEVER_PS,
    AddressHolder,
    CommandKind,
    DataPlaneCommand,
)
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, cores: 4}, w: {cores: 4}, x: {cores: 4}}
networks: {shop: {attachable: true, subnet: 10.5.0.0/28}}
services:
  web: {replicas: 2, networks: [shop], work: {cpu: 100us}, restart_policy: {delay: 100ms}, placement: {constraints: [node.role == worker, node.hostname == w-1]}}
  db: {replicas: 2, networks: [shop], work: {cpu: 100us}, restart_policy: {delay: 100ms}, placement: {constraints: [node.hostname == w-1]}}
containers: {a: {node: x-1, networks: [shop]}}
load: {asks: {from: a, to: web, rate: {constant: 40/s}, connection: new, timeout: 300ms}}
"""


def killed(*tasks: str) -> str:
    """x-1 hears of nothing from 1 s on; then these tasks die, one every 3 s."""
    kills = "".join(f", {{at: {2 + 3 * k}s, kill_task: {task}}}" for k, task in enumerate(tasks))
    return f"{TEXT}faults: [{{at: 1s, kill_daemon: x-1, for: 100s}}{kills}]\n"


def record(
    text: str,
    folder: Path,
) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )


def tenures(text: str, folder: Path) -> list[tuple[str, str, float, float]]:
    """Tasks that begin while the clock runs: name, the last part of the address, begin and end (s)."""
    scenario = load_scenario_text(text, folder)
    found = run_control_plane(build_model(scenario), 3, 0)
    times = {(c.kind, c.subject): c.at_ps / SECOND_PS for c in found.commands if c.times_ps is None}
    return [
        (
            new.name,
            new.addresses["shop"].rpartition(".")[2],
            times[CommandKind.TASK_LISTENING, new.name],
            times.get((CommandKind.SANDBOX_REMOVED, new.name), 1e9),
        )
        for new in found.runtime_tasks
    ]


def fates(log: RequestLog, since: float, until: float) -> Counter[str]:
    when = (log.start_ps >= since * SECOND_PS) & (log.start_ps < until * SECOND_PS)
    return Counter(REQUEST_OUTCOMES[int(fate)] for fate in log.outcome[when])


def test_another_service_behind_the_address_refuses(tmp_path: Path) -> None:
    """web.1 dies, then db.1 again and again, until it gets what web.1 had. Half of the requests go there: silence, then RST
    for as long as that task of db lives, then silence."""
    text = killed("web.1", *["db.1"] * 11)
    first = (
        build_model(load_scenario_text(text, tmp_path))
        .tasks["web.1"]
        .addresses["shop"]
        .rpartition(".")[2]
    )
    name, _, begin, end = next(found for found in tenures(text, tmp_path) if found[1] == first)
    assert name.startswith("db.1")
    assert end < 40
    log = record(text, tmp_path).workloads["asks"].log
    before = fates(log, 6, begin - 0.5)
    assert set(before) == {"completed", "timeout"}
    assert before["timeout"] == pytest.approx(before.total() / 2, abs=2)
    during = fates(log, begin + 0.1, end - 0.5)
    assert set(during) == {"completed", "refused"}
    assert during["refused"] == pytest.approx(during.total() / 2, abs=2)
    assert set(fates(log, end + 0.5, min(39, end + 2))) == {"completed", "timeout"}


def test_a_task_of_the_same_service_behind_the_address_serves(tmp_path: Path) -> None:
    """Only web.1 dies, until it gets its first address again: to a node that has heard of nothing all is as before."""
    text = killed(*["web.1"] * 11)
    first = (
        build_model(load_scenario_text(text, tmp_path))
        .tasks["web.1"]
        .addresses["shop"]
        .rpartition(".")[2]
    )
    _, _, begin, end = next(found for found in tenures(text, tmp_path) if found[1] == first)
    log = record(text, tmp_path).workloads["asks"].log
    assert fates(log, 6, begin - 0.5)["timeout"] > 100
    assert set(fates(log, begin + 0.1, min(39, end) - 0.5)) == {"completed"}


# What follows from rows that come and go at given times.

ROWS = """netsim: 1
duration: 20s
warmup: 0s
nodes: {m: {role: manager, count: 3, cores: 4}}
networks: {shop: {}}
services:
  web: {replicas: 1, networks: [shop]}
  db: {replicas: 1, networks: [shop]}
"""


def row(what: CommandKind, task: str, *times_s: float) -> DataPlaneCommand:
    times = np.array([NEVER_PS if at < 0 else round(at * SECOND_PS) for at in times_s], np.int64)
    return DataPlaneCommand(what, task, value=int(what == CommandKind.BACKEND_ADD), times_ps=times)


def story(
    service: str, node: str, added: tuple[float, ...], dropped: tuple[float, ...]
) -> tuple[Model, list[DataPlaneCommand]]:
    """web.1 on m-1 has ended at 2 s, and ``service``'s new task on ``node`` has its address from 5 s on."""
    scenario = loads(ROWS)
    old = build_model(scenario).tasks["web.1"]
    later = RuntimeTask(
        service, f"{service}.1.9", 1, node, scenario.services[service], old.addresses
    )
    changes = [
        DataPlaneCommand(CommandKind.SANDBOX_REMOVED, "web.1", 2 * SECOND_PS),
        row(CommandKind.BACKEND_REMOVE, "web.1", *dropped),
        DataPlaneCommand(CommandKind.TASK_LISTENING, later.name, 5 * SECOND_PS),
        row(CommandKind.BACKEND_ADD, later.name, *added),
    ]
    return with_runtime_tasks(build_model(scenario), [later]), changes


def told(
    found: list[DataPlaneCommand], what: CommandKind
) -> list[tuple[str, int, tuple[tuple[str, ...], ...], list[float]]]:
    return [
        (
            c.subject,
            c.value,
            c.groups,
            [-1 if at == NEVER_PS else at / SECOND_PS for at in c.times_ps.tolist()],
        )
        for c in found
        if c.kind == what and c.times_ps is not None
    ]


def test_who_heard_of_the_end_in_time_sees_nothing_of_it() -> None:
    model, changes = story("db", "m-2", (5.5, 5.2, 6), (2, 3, 4.9))
    assert list(apply_address_reuse(model, changes, 0)) == changes


def test_an_older_row_leads_to_its_node_until_it_goes() -> None:
    """m-3 hears of the new task of db at 6 s, of web's end at 8 s: between them what it sends for db goes to m-1."""
    model, changes = story("db", "m-2", (5.5, 5.2, 6), (2, 3, 8))
    found = list(apply_address_reuse(model, changes, 0))
    assert told(found, CommandKind.ADDRESS_REUSED) == [
        ("db.1.9", AddressHolder.UNUSED, (), [-1, -1, 5]),
        ("db.1.9", AddressHolder.TASK, (("db.1.9",),), [-1, -1, 8]),
    ]
    assert told(found, CommandKind.BACKEND_ADD) == told(changes, CommandKind.BACKEND_ADD)


def test_on_the_same_node_the_old_row_leads_to_the_new_task() -> None:
    model, changes = story("db", "m-1", (5.2, 5.5, 6), (2, 3, 8))
    assert told(list(apply_address_reuse(model, changes, 0)), CommandKind.ADDRESS_REUSED) == [
        ("web.1", AddressHolder.OTHER_CONTAINER, (), [-1, -1, 5]),
    ]


@pytest.mark.parametrize("node", ["m-1", "m-2"])
def test_a_list_has_an_address_of_one_service_once(node: str) -> None:
    """The new task of web gets its own place when the old row goes; until then what goes to the old one's place is served on the
    same node, and lost on another."""
    model, changes = story("web", node, (5.5, 5.2, 6), (2, 3, 8))
    found = list(apply_address_reuse(model, changes, 0))
    places = told([change for change in found if change.network == "shop"], CommandKind.BACKEND_ADD)
    assert [times for *_, times in places] == [[5.5, 5.2, 8]]
    holders = told(found, CommandKind.ADDRESS_REUSED)
    assert holders == (
        [("web.1", AddressHolder.TASK, (("web.1.9",),), [-1, -1, 5])] if node == "m-1" else []
    )


def test_who_keeps_what_dns_said_asks_for_the_address_when_the_row_has_gone() -> None:
    """And gets to whoever has it now, wherever that is: from 6 s on m-3 knows the new task's row."""
    text = ROWS + (
        "containers: {a: {node: m-3, networks: [shop]}}\n"
        "load: {kept: {from: a, to: tasks.web, rate: {constant: 1/s}, dns: {cache: true}}}\n"
    )
    scenario = loads(text.replace("shop: {}", "shop: {attachable: true}"))
    _, changes = story("db", "m-2", (5.5, 5.2, 6), (2, 3, 4))
    old = build_model(scenario).tasks["web.1"].addresses
    model = with_runtime_tasks(
        build_model(scenario), [RuntimeTask("db", "db.1.9", 1, "m-2", scenario.services["db"], old)]
    )
    assert told(list(apply_address_reuse(model, changes, 0)), CommandKind.ADDRESS_REUSED) == [
        ("web.1", AddressHolder.OTHER_CONTAINER, (), [5.5, 5.2, 6]),
    ]
