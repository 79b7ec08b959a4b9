"""Which event and which fact of the control plane explain a failure that the data plane saw."""

from __future__ import annotations

from functools import cache
from types import SimpleNamespace

import pytest

from netsim.core.cause import Cause, CauseCode
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.results.records.failures import Mechanism
from netsim.simulation.coupling.failure_causes import CauseRefiner
from netsim.simulation.coupling.failure_events import EventFinder
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.failures.named import NamedFailure
from tests.simulation.controlplane.exact_swarms import (
    ON_WORKER_1,
    ON_WORKERS,
    ExactSwarm,
    faults,
    operations,
    placed,
    web,
)

QUICK = "image: {shutdown_time: 0s}, restart_policy: {delay: 1s}"
PAIR = placed("web.1", "web.2"), web("replicas: 2", ON_WORKERS, QUICK)
FAULTS = (
    "at: 1s, link: worker-1, loss: 5%, for: 2s",
    "at: 2s, link: worker-2, loss: 5%",
    "at: 6s, link: worker-1, loss: 9%",
    "at: 7s, block: worker-1, traffic: vxlan",
    "at: 8s, block: worker-1, traffic: gossip",
    "at: 9s, steal: worker-2, share: 50%",
    "at: 10s, pause_daemon: worker-2, for: 1s",
    "at: 11s, link_down: worker-2, for: 1s",
    "at: 12s, partition: [[worker-2], [manager-1, worker-1]], for: 1s",
    "at: 13s, degrade_task: web.1, errors: 10%",
    "at: 14s, crash: worker-2",
)


def replay_history(lab: ExactSwarm) -> TaskHistory:
    """Return what a data plane would have noted of the swarm's commands."""
    servers = {
        name: SimpleNamespace(
            name=name,
            node=lab.swarm.underlay.names[task.node],
            task=SimpleNamespace(endpoint=task.service),
        )
        for task, name in lab.swarm.channel.task_names.items()
    }
    later = {each.subject: servers.pop(each.subject) for each in lab.sent(CommandKind.TASK_CREATED)}
    by_node = group_by_key((server.node, name) for name, server in servers.items())
    history = TaskHistory(SimpleNamespace(primaries={}, servers=servers, tasks_by_node=by_node))
    for command in lab.commands:
        if command.kind == CommandKind.TASK_CREATED:
            servers[command.subject] = later[command.subject]
            by_node.setdefault(later[command.subject].node, []).append(command.subject)
        history.observe(command, command.at_ps)
    return history


def make_failure(code: str, where: str = "web", **fields: object) -> NamedFailure:
    cause = Cause(code=CauseCode(code), where=where, message=message("impact.scaled_to_zero"))
    return NamedFailure("users", cause, **fields)


def make_finder(lab: ExactSwarm) -> EventFinder:
    return EventFinder(lab.swarm, replay_history(lab), len(lab.swarm.failovers.records))


def refine(lab: ExactSwarm, failure: NamedFailure) -> Cause:
    return CauseRefiner(lab.swarm.model, lab.swarm).refine(replay_history(lab), failure)


def get_newest_task(lab: ExactSwarm) -> str:
    return lab.swarm.channel.task_names[lab.tasks()[-1]]


@cache
def get_finder_of_all_faults() -> EventFinder:
    return make_finder(ExactSwarm(*PAIR, faults(*FAULTS)).run(15))


@pytest.mark.parametrize(
    ("code", "where", "fields", "second", "expected"),
    [
        ("packet_loss", "worker-1", {}, 2, (0,)),
        ("packet_loss", "worker-2", {}, 7, (1,)),
        ("link", "worker-1", {}, 7, (2,)),
        ("blocked", "manager-1", {"nodes": ("worker-1",)}, 9, (3,)),
        ("missing_entry", "web", {"nodes": ("worker-1",)}, 10, (4,)),
        ("overload", "worker-2", {"mechanism": Mechanism.CPU_STEAL}, 14, (5,)),
        ("dns", "web", {}, 10, (6,)),
        ("dns", "web", {"mechanism": Mechanism.RESOLVER_LIMIT}, 10, ()),
        ("dockerd", "worker-2", {}, 14, (6,)),
        ("link_down", "worker-2", {}, 14, (7,)),
        ("partition", "worker-2", {}, 14, (8,)),
        ("degraded_task", "web", {"task": "web.1"}, 14, (9,)),
        ("undetected_node", "worker-2", {}, 14, (10,)),
        ("no_entry_node", "worker-2", {}, 10, (6,)),
        ("no_entry_node", "worker-2", {}, 14, (10,)),
        ("overload", "web", {}, 5, ()),
    ],
)
def test_failure_belongs_to_the_fault_of_its_kind_place_and_time(
    code: str, where: str, fields: dict[str, object], second: int, expected: tuple[int, ...]
) -> None:
    failure = make_failure(code, where, **fields)

    assert get_finder_of_all_faults().find(failure, second) == expected


@pytest.mark.parametrize(
    ("fault", "operation"),
    [
        ("kill_task: web.1", ""),
        ("crash: worker-1", ""),
        ("", "drain: worker-1"),
        ("", "scale: {web: 0}"),
        ("", "update: {web: {image: v2, update_config: {parallelism: 0}}}"),
    ],
)
def test_stopped_task_belongs_to_the_event_that_took_it_away(fault: str, operation: str) -> None:
    before, after = "at: 1s, kill_task: web.2", "at: 6s, crash: worker-1"
    events = faults(before, *([f"at: 2s, {fault}"] if fault else []), after)
    lab = ExactSwarm(*PAIR, events, operations(*([f"at: 2s, {operation}"] if operation else [])))

    assert make_finder(lab.run(7)).find(make_failure("task_stopped", task="web.1"), 6) == (1,)


@pytest.mark.parametrize(
    "events",
    [
        [faults("at: 2s, kill_task: web.1"), operations("at: 1s, scale: {web: 1}")],
        [operations("at: 1s, scale: {web: 1}", "at: 2s, scale: {web: 2}")],
        [operations("at: 1s, scale: {web: 1}", "at: 2s, update: {web: {force: true}}")],
    ],
    ids=["restart", "scaling", "update"],
)
def test_task_that_is_not_ready_belongs_to_the_event_that_started_it(events: list[str]) -> None:
    slow_start = QUICK.replace("image: {", "image: {startup_time: 9s, ")
    lab = ExactSwarm(web(ON_WORKER_1, slow_start), *events).run(6)
    finder = make_finder(lab)

    for failure in (
        make_failure("not_ready"),
        make_failure("not_ready", task=get_newest_task(lab)),
        make_failure("packet_loss", "worker-1", task=get_newest_task(lab)),
    ):
        assert finder.find(failure, 5) == (1,)


def test_overload_and_outage_belong_to_the_events_that_emptied_the_slots() -> None:
    lab = ExactSwarm(
        placed("web.1", "web.2, web.3"),
        web("replicas: 3", ON_WORKERS),
        faults("at: 1s, kill_task: web.1", "at: 2s, crash: worker-2"),
    )
    finder = make_finder(lab.run(9))

    # web.1 has a successor from 6.5 s.
    assert [finder.find(make_failure("overload"), x) for x in (1, 3, 8)] == [(0,), (1, 0), (1,)]
    assert finder.find(make_failure("no_backend", task="web.1"), 3) == (0, 1)


def test_running_task_that_callers_cannot_find_is_due_to_blocked_gossip() -> None:
    events = faults("at: 1s, kill_task: web.2", "at: 2s, block: worker-1, traffic: gossip")
    lab = ExactSwarm(*PAIR, events).run(3)
    failure = make_failure("no_backend", task="web.1")

    assert make_finder(lab).find(failure, 2) == (1,)
    assert refine(lab, failure) == lab.swarm.failovers.records[1].blocked_traffic_cause


def test_blocked_traffic_names_the_rule_at_its_nodes() -> None:
    nodes = "nodes: {manager: {role: manager}, worker: {count: 3}, lxc: {ipvs: false}}"
    events = faults("at: 1s, block: worker-1, traffic: vxlan", "at: 1s, cut: [worker-2, worker-3]")
    lab = ExactSwarm(nodes, web("mode: global, ports: ['80:80']"), events).run(2)

    causes = [
        refine(lab, make_failure("blocked", nodes=("outside", node)))
        for node in ("worker-1", "worker-3", "lxc-1")
    ]

    assert [each.where for each in causes] == ["worker-1", "worker-2", "lxc"]


def test_only_the_loss_of_the_last_task_is_an_outage() -> None:
    lab = ExactSwarm(*PAIR, faults("at: 1s, kill_task: web.1", "at: 1.5s, kill_task: web.2")).run(4)

    codes = [refine(lab, make_failure("no_backend", task=x)).code for x in ("web.1", "web.2")]

    assert codes == ["no_backend", "single_replica"]


def test_scaling_to_zero_explains_only_the_outage_that_it_began() -> None:
    lab = ExactSwarm(
        web(ON_WORKER_1, QUICK),
        faults("at: 1s, kill_task: web.1", "at: 9s, kill_task: web.1"),
        operations("at: 4s, scale: {web: 0}", "at: 7s, scale: {web: 1}"),
    ).run(12)
    names = [lab.swarm.channel.task_names[task] for task in lab.tasks()[:3]]

    codes = [refine(lab, make_failure("no_backend", task=name)).code for name in names]

    assert codes == ["single_replica", "no_backend", "single_replica"]


def test_pending_replacement_explains_the_outage_but_not_the_requests_that_were_cut() -> None:
    lab = ExactSwarm(web(ON_WORKER_1, QUICK), operations("at: 1s, drain: worker-1")).run(9)

    codes = [refine(lab, make_failure(x, task="web.1")).code for x in ("no_backend", "timeout")]

    assert codes == ["no_suitable_node", "timeout"]


def test_events_of_another_service_explain_nothing() -> None:
    lab = ExactSwarm(
        f"services: {{web: {{{ON_WORKER_1}, {QUICK}}}, db: {{}}}}",
        operations(
            "at: 1s, scale: {db: 0}",
            "at: 2s, update: {web: {image: v2}}",
            "at: 2s, update: {db: {image: v2}}",
        ),
    ).run(5)

    assert refine(lab, make_failure("no_backend", task="web.1")).code == "single_replica"
    assert make_finder(lab).find(make_failure("task_stopped", task="web.1"), 3) == (1,)


def test_forced_kill_explains_the_requests_that_were_cut_but_not_the_outage() -> None:
    service = web(ON_WORKER_1, "stop_grace_period: 2s, image: {shutdown_time: 3s}")
    lab = ExactSwarm(service, operations("at: 1s, update: {web: {force: true}}")).run(6)

    causes = [refine(lab, make_failure(x, task="web.1")) for x in ("task_stopped", "no_backend")]

    assert [each.code for each in causes] == ["grace_period", "single_replica"]


def test_failed_pull_explains_only_the_outage_that_it_prolonged() -> None:
    lab = ExactSwarm(
        placed("web.1"),
        web(ON_WORKERS, QUICK.replace("image: {", "image: {size: 1MB, ")),
        faults("at: 0s, registry_down: true, for: 3s", "at: 7s, kill_task: web.1"),
        operations("at: 1s, drain: worker-1"),
    ).run(10)
    names = list(lab.swarm.channel.task_names.values())

    codes = [refine(lab, make_failure("no_backend", task=name)).code for name in names[:2]]

    assert codes == ["no_image", "single_replica"]


def test_memory_explains_an_outage_from_which_the_service_is_not_restarted() -> None:
    memory = "memory: {base: 2GiB}, resources: {limits: {memory: 1GiB}}"
    lab = ExactSwarm(web(memory, "restart_policy: {condition: none}")).run(3)

    assert refine(lab, make_failure("no_backend", task="web.1")).code == "memory"
