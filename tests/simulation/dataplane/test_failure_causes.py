"""Each run has one thing wrong with it, which must be the cause of all its failed requests.

docs/causes.md defines the codes.
"""

from __future__ import annotations

import pytest

from netsim.results.records.failures import Mechanism
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    degrade,
    list_causes,
    list_endings,
    run_script,
)

Commands = list[DataPlaneCommand]
BANK = {"external": "{bank: {rtt: 10ms, response_time: 50ms}}"}


def remove(time_ms: int, task: str = "api.1") -> Commands:
    """Return the commands with which the swarm takes a task out of all lists."""
    kinds = CommandKind.BACKEND_REMOVE, CommandKind.DISCOVERED_BACKEND_REMOVE
    return [at(time_ms, kind, task) for kind in kinds]


@pytest.mark.parametrize(
    ("call", "api", "cause"),
    [
        ("", "work: {io_wait: 300ms}", ("timeout", "api")),
        ("", "work: {io_wait: 50ms, workers: 1}", ("workers", "api")),
        ("", "work: {cpu: 50ms, threads: 1}", ("threads", "api")),
        ("", "work: {cpu: 50ms}, resources: {limits: {cpus: 0.2}}", ("cpu_limit", "api")),
        ("", "work: {io_wait: 50ms, connections: 1}", ("connections", "api")),
        ("connection: {pool: 1}", "work: {io_wait: 50ms}", ("client_pool", "web")),
        ("limit: {concurrency: 1}", "work: {io_wait: 50ms}", ("concurrency_limit", "web")),
        (
            "limit: {concurrency: 1, queue: 99}",
            "work: {io_wait: 50ms}",
            ("concurrency_limit", "web"),
        ),
        ("rate_limit: {rate: 2/s}", "", ("rate_limit", "web")),
    ],
)
def test_limit_that_a_burst_exceeds_is_the_cause(
    call: str, api: str, cause: tuple[str, str]
) -> None:
    settings = {"load.users.timeout": "250ms"}

    record = run_script(f"{{to: api, {call}}}", api, range(10, 301, 10), settings=settings)

    assert list_causes(record) == {cause}


@pytest.mark.parametrize(
    ("commands", "cause", "mechanism"),
    [
        (degrade(since_ms=200, delay_ms=500), ("degraded_task", "api"), None),
        (
            [at(200, CommandKind.CPU_STEAL, "back-1", value=900_000)],
            ("cpu", "back-1"),
            Mechanism.CPU_STEAL,
        ),
        (
            [at(200, CommandKind.LINK_STATE, "back-1", link=LinkState(delay_ps=150 * MS_PS))],
            ("link", "back-1"),
            Mechanism.LINK_DELAY,
        ),
        (
            [at(200, CommandKind.LINK_STATE, "back-1", link=LinkState(loss=0.99))],
            ("packet_loss", "back-1"),
            None,
        ),
        (
            [at(200, CommandKind.LINK_STATE, "back-1", link=LinkState(up=False))],
            ("link_down", "back-1"),
            None,
        ),
        (
            [at(200, CommandKind.NODE_DOWN, "back-1")],
            ("single_replica", "api"),
            None,
        ),
    ],
    ids=["delay", "steal", "link delay", "loss", "link down", "crash"],
)
def test_fault_is_the_cause_of_a_timeout(
    commands: Commands, cause: tuple[str, str], mechanism: Mechanism | None
) -> None:
    record = run_script("{to: api, timeout: 200ms}", "work: {cpu: 50ms}", [100, 300], commands)

    assert list_causes(record) == {cause}
    assert [each.mechanism for each in record.failures] == [mechanism]


@pytest.mark.parametrize(
    ("keys", "mechanism", "setting"),
    [
        ("discovery: 1h", Mechanism.STALE_TASK_LIST, "discovery"),
        ("dns: {cache: 1h}", Mechanism.STALE_DNS, "dns"),
    ],
)
def test_caller_with_an_old_list_of_tasks_is_blamed_with_its_setting(
    keys: str, mechanism: Mechanism, setting: str
) -> None:
    """Only `api.1` is listed at the first call, and only `api.2` runs at the later ones."""
    commands = [
        at(0, CommandKind.BACKEND_REMOVE, "api.2"),
        at(150, CommandKind.BACKEND_ADD, "api.2", value=1),
        *remove(200),
        at(200, CommandKind.TASK_EXITED),
    ]
    calls = f"{{to: api, share: 0%}}, {{to: tasks.api, connection: new, {keys}}}"

    record = run_script(calls, "replicas: 2", [100, 300, 400], commands)

    (failure,) = record.failures
    assert list_causes(record) == {("stale_backends", "api")}
    assert failure.mechanism == mechanism
    assert failure.client_setting == f"services.web.calls[1].{setting}"


def test_call_on_a_kept_connection_to_a_lost_node_is_blamed_on_that_connection() -> None:
    """Each of the two tasks has one connection. The swarm has noticed the crash by 400 ms."""
    commands = [at(300, CommandKind.NODE_DOWN, "back-1"), *remove(400, "api.2")]
    settings = {
        "services.api.placement": "{}",
        "swarm.tasks": "{front-1: [web.1, api.1], back-1: [api.2]}",
    }
    call = "{to: tasks.api, timeout: 50ms, connection: {streams: 9, balance: round_robin}}"

    record = run_script(call, "replicas: 2", [100, 500, 600], commands, settings)

    assert list_causes(record) == {("dead_connection", "api")}


def test_channel_that_waits_although_the_service_is_back_is_blamed_on_its_backoff() -> None:
    """The channel fails to connect at 200 ms, when `api.2` is not listed yet, and then waits."""
    commands = [
        at(0, CommandKind.BACKEND_REMOVE, "api.2"),
        at(200, CommandKind.TASK_EXITED),
        *remove(250),
        at(250, CommandKind.BACKEND_ADD, "api.2", value=1),
    ]

    record = run_script(
        "{to: tasks.api, connection: {streams: 9}}", "replicas: 2", [100, 500], commands
    )

    assert list_causes(record) == {("reconnect_backoff", "api")}


@pytest.mark.parametrize(
    ("balancer", "mechanism"),
    [
        ("{algorithm: round-robin}", Mechanism.BALANCER),
        ("{algorithm: round-robin, healthcheck: none}", Mechanism.UNCHECKED_BALANCER),
    ],
)
def test_request_to_a_lost_entry_node_names_what_sent_it_there(
    balancer: str, mechanism: Mechanism
) -> None:
    settings = {"outside.load_balancer": balancer, "load.users.timeout": "50ms"}

    record = run_script("", "", [100, 200], [at(50, CommandKind.NODE_DOWN, "back-1")], settings)

    assert list_causes(record) == {("undetected_node", "back-1")}
    assert [each.mechanism for each in record.failures] == [mechanism]


@pytest.mark.parametrize(
    ("timeout", "commands", "code"),
    [
        ("40ms", [], "external"),
        ("200ms", degrade("bank.1", delay_ms=500), "degraded_task"),
        ("200ms", degrade("bank.1", errors=1), "degraded_task"),
        ("200ms", degrade("bank.1", 330, 340, refuses=True), "degraded_task"),
    ],
    ids=["slow", "delay", "errors", "reset"],
)
def test_external_service_is_the_cause(timeout: str, commands: Commands, code: str) -> None:
    record = run_script(f"{{to: bank, timeout: {timeout}}}", "", [100, 300], commands, BANK)

    assert list_causes(record) == {(code, "bank")}


@pytest.mark.parametrize(("wait", "ending"), [("14m", 840_000), ("16m", ("timeout", 1_020_000))])
def test_ipvs_forgets_a_connection_whose_response_takes_over_15_minutes(
    wait: str, ending: Ending
) -> None:
    settings = {
        "duration": "18m",
        "services.web.ports": "[{published: 80, target: 80, mode: host}]",
    }

    record = run_script(
        "{to: api, timeout: 17m}", f"work: {{io_wait: {wait}}}", [100], (), settings
    )

    assert list_endings(record) == [ending]
    assert (("ipvs_timeout", "api") in list_causes(record)) == (wait == "16m")


@pytest.mark.parametrize(("replicas", "code"), [(1, "workers"), (3, "imbalance")])
def test_full_task_beside_idle_ones_is_an_imbalance(replicas: int, code: str) -> None:
    """The only connection brings 100 calls per second to a task that can serve 80."""
    api = f"replicas: {replicas}, work: {{io_wait: 25ms, workers: 2}}"
    call = "{to: api, timeout: 300ms, connection: {streams: 1000}}"

    record = run_script(call, api, range(10, 3001, 10))

    assert list_causes(record) == {(code, "api")}


def test_wait_for_a_stream_is_blamed_on_the_pool() -> None:
    call = "{to: api, connection: {streams: 2}}"
    settings = {"load.users.timeout": "250ms"}

    record = run_script(call, "work: {io_wait: 50ms}", range(10, 301, 10), settings=settings)

    assert list_causes(record) == {("client_pool", "web")}
