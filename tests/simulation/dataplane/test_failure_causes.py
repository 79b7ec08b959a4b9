"""Each run has one thing wrong with it, which must be the cause of all its failed requests.

docs/causes.md defines the codes.
"""

from __future__ import annotations

import pytest

from netsim.results.records.failures import Mechanism
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from tests.simulation.dataplane.late_tasks import create_task_like
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    create_run,
    degrade,
    list_causes,
    list_endings,
    run_script,
)

Commands = list[DataPlaneCommand]
BANK = {"external": "{bank: {rtt: 10ms, response_time: 50ms}}"}
SPREAD = {
    "services.api.placement": "{}",
    "swarm.tasks": "{front-1: [web.1, api.1], back-1: [api.2]}",
}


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
        (degrade(until_ms=200, delay_ms=500), ("degraded_task", "api"), Mechanism.HUNG_CALLS),
        (
            [at(200, CommandKind.CPU_STEAL, "back-1", value=999_000)],
            ("cpu", "back-1"),
            Mechanism.FROZEN,
        ),
    ],
    ids=["delay", "steal", "link delay", "loss", "link down", "crash", "past delay", "freeze"],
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
    call = "{to: tasks.api, timeout: 50ms, connection: {streams: 9, balance: round_robin}}"

    record = run_script(call, "replicas: 2", [100, 500, 600], commands, SPREAD)

    assert list_causes(record) == {("dead_connection", "api")}
    assert record.failures[0].client_setting == "services.web.calls[0].connection.keepalive"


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
    assert record.failures[0].client_setting == "services.web.calls[0].connection.reconnect"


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
        ("200ms", degrade("bank.1", until_ms=200, delay_ms=500), "degraded_task"),
        ("200ms", degrade("bank.1", errors=1), "degraded_task"),
        ("200ms", degrade("bank.1", 330, 340, refuses=True), "degraded_task"),
    ],
    ids=["slow", "delay", "past delay", "errors", "reset"],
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


@pytest.mark.parametrize(
    ("balancer", "commands", "code", "mechanism"),
    [
        ("{algorithm: round-robin}", [], "undetected_node", Mechanism.BALANCER),
        (
            "{algorithm: round-robin}",
            [at(250, CommandKind.EXTERNAL_LB_REMOVE, "back-1")],
            "undetected_node",
            Mechanism.KEPT_ALIVE,
        ),
        (
            "{vrrp: {}}",
            [
                at(0, CommandKind.FLOATING_VIP_MOVED, "back-1"),
                at(0, CommandKind.EXTERNAL_LB_REMOVE, "front-1"),
            ],
            "undetected_node",
            Mechanism.FLOATING_ADDRESS,
        ),
        ("{nodes: [back-1]}", [], "no_entry_node", None),
    ],
    ids=["in rotation", "out of rotation", "vrrp", "only node"],
)
def test_kept_connection_to_a_lost_entry_node(
    balancer: str, commands: Commands, code: str, mechanism: Mechanism | None
) -> None:
    settings = {
        "outside.load_balancer": balancer,
        "load.users.timeout": "50ms",
        "load.users.connection": "{pool: 2}",
    }
    crash = at(220, CommandKind.NODE_DOWN, "back-1")

    record = run_script("", "", [100, 110, 300, 310], [crash, *commands], settings)

    assert list_causes(record) == {(code, "back-1")}
    assert [each.mechanism for each in record.failures] == [mechanism]


@pytest.mark.parametrize(
    ("connection", "times_ms", "is_per_connection"),
    [
        ("{min_size: 2}", [100, 110, 500, 510], True),
        ("{min_size: 2}", [280, 290], False),  # The call was in progress.
        ("{pool: 2}", [500, 510], True),
        ("new", [500, 510], False),
    ],
)
def test_failures_at_a_lost_node_are_bounded_by_the_connections_of_a_pool(
    connection: str, times_ms: list[int], *, is_per_connection: bool
) -> None:
    record = run_script(
        f"{{to: api, timeout: 100ms, connection: {connection}}}",
        "replicas: 2, work: {io_wait: 50ms}",
        times_ms,
        [at(300, CommandKind.NODE_DOWN, "back-1")],
        SPREAD,
    )

    assert list_causes(record) == {("undetected_node", "back-1")}
    assert [each.is_per_connection for each in record.failures] == [is_per_connection]


def test_calls_to_a_lost_primary_are_blamed_on_their_connection_only_after_the_promotion() -> None:
    commands = [
        at(0, CommandKind.PRIMARY_CHANGED, "api.2", value=1, groups=(("db",),)),
        at(300, CommandKind.NODE_DOWN, "back-1"),
        at(600, CommandKind.PRIMARY_CHANGED, "api.1", value=1, groups=(("db",),)),
    ]
    settings = SPREAD | {"replica_sets": "{db: {members: [api], failover: 1s}}"}
    call = "{to: db, timeout: 50ms, connection: {min_size: 2, on_promotion: keep}}"

    record = run_script(call, "replicas: 2", [100, 110, 400, 700], commands, settings)

    assert list_causes(record) == {("failover", "db"), ("dead_connection", "db")}
    assert {each.mechanism for each in record.failures} == {None, Mechanism.OLD_PRIMARY}


@pytest.mark.parametrize(
    ("stopped_ms", "commands", "code"),
    [
        (100, [], "single_replica"),
        (300, [], "not_ready"),  # A health check would have kept the old task.
        (300, [at(200, CommandKind.TASK_PORT_OPENED, "api.1.new")], "not_ready"),
    ],
    ids=["stop first", "start first", "open port"],
)
def test_call_to_a_task_that_has_been_starting_since_200_ms(
    stopped_ms: int, commands: Commands, code: str
) -> None:
    stop = [*remove(stopped_ms), at(stopped_ms, CommandKind.TASK_EXITED)]
    run = create_run("{to: api, timeout: 50ms}", "", [400], stop)
    plane = run.data_plane
    assert plane is not None
    plane.advance(200 * MS_PS)
    create_task_like(plane, "api.1", "api.1.new")
    plane.apply([at(200, CommandKind.BACKEND_ADD, "api.1.new", value=1), *commands])

    assert list_causes(run.run()) == {(code, "api")}


@pytest.mark.parametrize(
    ("calls", "commands", "cause"),
    [
        ("{to: db}, {to: api}", [], ("timeout", "db")),
        ("{to: api, retries: {max: 1, backoff: 1s}}", degrade(errors=1), ("degraded_task", "api")),
        (
            "{to: api, retries: {max: 1, backoff: 200ms}}",
            degrade(until_ms=150, errors=1),
            ("degraded_task", "api"),
        ),
    ],
    ids=["earlier call", "backoff", "late retry"],
)
def test_timeout_of_a_user_is_blamed_on_what_took_most_of_the_time(
    calls: str, commands: Commands, cause: tuple[str, str]
) -> None:
    settings = {
        "load.users.timeout": "250ms",
        "services.db": "{networks: [net], work: {io_wait: 200ms}}",
    }

    record = run_script(calls, "work: {io_wait: 100ms}", [100], commands, settings)

    assert list_causes(record) == {cause}


def test_task_that_exits_during_a_call_is_the_cause_although_another_runs() -> None:
    exit_ = at(200, CommandKind.TASK_EXITED)

    record = run_script("{to: api}", "replicas: 2, work: {io_wait: 300ms}", [100, 110], [exit_])

    assert list_causes(record) == {("task_stopped", "api")}


def test_shortage_after_the_loss_of_a_task_is_an_overload() -> None:
    record = run_script(
        "{to: api, timeout: 250ms, connection: new}",
        "replicas: 2, work: {io_wait: 50ms, workers: 1}",
        range(30, 901, 30),
        [*remove(10), at(10, CommandKind.TASK_EXITED)],
    )

    assert list_causes(record) == {("overload", "api")}
