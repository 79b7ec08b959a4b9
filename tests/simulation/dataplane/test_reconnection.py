"""How clients find another address, notice a dead connection, and connect again."""

from __future__ import annotations

import pytest

from netsim.simulation.dataplane.commands import CommandKind, DaemonState, DataPlaneCommand
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    count_by_task,
    create_run,
    degrade,
    list_causes,
    list_endings,
    run_script,
)

#: The waits between its attempts are 100, 300, 700 and again 700 ms.
BACKOFF = "delay: 150ms, backoff: 100ms, multiplier: 3, max_backoff: 700ms, jitter: 0"


def format_channel(keys: str = "", reconnect: str = "", to: str = "api") -> str:
    return (
        f"{{to: {to}, connection: {{streams: 9, reconnect: {{{BACKOFF}, {reconnect}}}}}, {keys}}}"
    )


def pause_dockerd(until_ms: int) -> list[DataPlaneCommand]:
    return [
        at(0, CommandKind.DAEMON_PAUSED, "front-1", value=until_ms * MS_PS),
        at(until_ms, CommandKind.DAEMON_PAUSED, "front-1"),
    ]


@pytest.mark.parametrize(
    ("back_ms", "connected_ms"), [(340, 350), (360, 450), (460, 750), (1460, 2150)]
)
def test_offline_queue_holds_a_call_until_an_attempt_to_reconnect_succeeds(
    back_ms: int, connected_ms: int
) -> None:
    call = format_channel(reconnect="offline_queue: true")

    record = run_script(call, "", [100, 300], degrade("api.1", 200, back_ms, refuses=True))

    assert list_endings(record) == [0, connected_ms - 300]


def test_calls_fail_at_once_from_a_failed_attempt_until_the_channel_is_back() -> None:
    outage = degrade("api.1", 200, 500, refuses=True)

    record = run_script(format_channel(), "", [100, 300, 700, 800], outage)

    assert list_endings(record) == [0, ("refused", 50), ("refused", 0), 0]


def test_call_that_times_out_in_the_offline_queue_is_never_sent() -> None:
    call = format_channel("timeout: 200ms", "offline_queue: true")

    record = run_script(call, "", [100, 300, 600], degrade("api.1", 200, 500, refuses=True))

    assert list_endings(record) == [0, ("timeout", 200), 150]
    assert count_by_task(record) == [2]


@pytest.mark.parametrize("refusing", ["api.1", "api.2"])
def test_channel_tries_all_addresses_before_it_backs_off(refusing: str) -> None:
    call = format_channel("dns: {min_interval: 30s}", to="tasks.api")

    record = run_script(call, "replicas: 2", [100], degrade(refusing, refuses=True))

    assert list_endings(record) == [0]


@pytest.mark.parametrize(
    ("commands", "is_at_dockerd"),
    [
        (
            [
                at(0, CommandKind.DAEMON_STATE, "front-1", value=DaemonState.DEAD),
                at(600, CommandKind.DAEMON_STATE, "front-1", value=DaemonState.READY),
            ],
            True,
        ),
        (pause_dockerd(600), True),
        (
            [at(0, CommandKind.BACKEND_REMOVE), at(600, CommandKind.BACKEND_ADD, value=1)],
            False,
        ),
    ],
    ids=["dead dockerd", "paused dockerd", "no record"],
)
def test_channel_repeats_a_failed_lookup_after_its_backoff(
    commands: list[DataPlaneCommand], *, is_at_dockerd: bool
) -> None:
    """The lookups at 100, 200 and 500 ms fail, and the next one is at 1200 ms."""
    record = run_script(format_channel(to="tasks.api"), "", [100, 1150, 1250], commands)

    assert list_endings(record) == [("dns", 0), ("dns", 0), 0]
    assert (list_causes(record) == {("dockerd", "front-1")}) == is_at_dockerd


def test_offline_queue_holds_a_call_until_a_lookup_succeeds() -> None:
    call = format_channel(reconnect="offline_queue: true")

    assert list_endings(run_script(call, "", [100], pause_dockerd(600))) == [1200 - 100]


@pytest.mark.parametrize(("min_interval", "dropped_ms"), [("0s", 450), ("950ms", 1050)])
def test_round_robin_drops_an_unlisted_address_at_its_next_lookup(
    min_interval: str, dropped_ms: int
) -> None:
    """The loss of the other connection at 450 ms asks for a lookup. The first was at 100 ms."""
    connection = "{streams: 9, balance: round_robin, reconnect: {delay: 20ms}}"
    call = f"{{to: tasks.api, connection: {connection}, dns: {{min_interval: {min_interval}}}}}"
    commands = [
        *degrade("api.1", delay_ms=20),
        at(250, CommandKind.BACKEND_REMOVE),
        *degrade("api.2", 450, 460, refuses=True),
    ]
    times_ms = range(100, 1501, 100)

    endings = list_endings(run_script(call, "replicas: 2", times_ms, commands))

    assert set(endings) == {0, 20}
    last_ms = max(time_ms for time_ms, each in zip(times_ms, endings, strict=True) if each == 20)
    assert dropped_ms - 200 < last_ms < dropped_ms


@pytest.mark.parametrize(
    ("tcp", "work", "times_ms", "failed_ms"),
    [
        # The probe at 1600 ms is answered, and the one at 3100 ms is not.
        ("false", "9s", [100], 4100),
        ("true", "9s", [100], 4100),
        # The second request is not acknowledged, so TCP sends no probe before the timeout.
        ("false", "0s", [100, 2500], 4100),
        ("true", "0s", [100, 2500], 8500),
        # The traffic at 400 ms postpones only a TCP probe, to 1900 and 3400 ms.
        ("false", "9s", [100, 400], 4100),
        ("true", "9s", [100, 400], 4400),
    ],
)
def test_keepalive_finds_a_silent_server(
    tcp: str, work: str, times_ms: list[int], failed_ms: int
) -> None:
    connection = f"{{streams: 9, keepalive: {{interval: 1500ms, timeout: 1s, tcp: {tcp}}}}}"
    call = f"{{to: tasks.api, timeout: 6s, connection: {connection}}}"
    silence = at(2000, CommandKind.SANDBOX_REMOVED)

    record = run_script(call, f"work: {{io_wait: {work}}}", times_ms, [silence], {"duration": "9s"})

    assert list_endings(record)[-1] == ("timeout", failed_ms - times_ms[-1])


@pytest.mark.parametrize(("timeout_from", "ending"), [("start", ("timeout", 300)), ("send", 380)])
def test_wait_for_a_stream_counts_toward_the_timeout_unless_it_begins_at_the_send(
    timeout_from: str, ending: Ending
) -> None:
    call = f"{{to: api, timeout: 300ms, connection: {{streams: 2, timeout_from: {timeout_from}}}}}"

    record = run_script(call, "work: {io_wait: 200ms}", [100, 110, 120])

    assert list_endings(record) == [200, 200, ending]


def test_channel_closes_with_its_process() -> None:
    run = create_run(format_channel(), "", [100], [at(300, CommandKind.TASK_EXITED, "web.1")])
    plane = run.data_plane
    assert plane is not None

    counts = []
    for time_ms in (200, 2000):
        plane.advance(time_ms * MS_PS)
        counts.append(plane.count_open_connections("api.1"))

    assert counts == [1, 0]


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("timeout: 400ms", {0, ("timeout", 400)}),
        ("timeout: 400ms, dns: {next_address: 150ms}", {0, 150, 300}),
        ("timeout: 400ms, dns: {next_address: 250ms}", {0, 250, ("timeout", 400)}),
        ("timeout: 400ms, dns: {next_address: timeout}", {0, 400, 800}),
        ("timeout: 1s, connect_timeout: 300ms, dns: {next_address: timeout}", {0, 300, 600}),
    ],
)
def test_calls_to_three_addresses_of_which_two_are_silent(keys: str, expected: set[Ending]) -> None:
    """Thirty calls miss one of the three positions of the good address once in 60,000 runs."""
    silence = [at(0, CommandKind.SANDBOX_REMOVED, task) for task in ("api.1", "api.2")]
    call = f"{{to: tasks.api, connection: new, {keys}}}"

    record = run_script(call, "replicas: 3", range(10, 301, 10), silence)

    assert set(list_endings(record)) == expected


def test_call_that_has_connected_does_not_move_on_to_the_next_address() -> None:
    call = "{to: tasks.api, dns: {next_address: 50ms}}"
    resets = degrade("api.1", 200, 210, refuses=True) + degrade("api.2", 200, 210, refuses=True)

    record = run_script(call, "replicas: 3, work: {io_wait: 300ms}", range(10, 101, 10), resets)

    assert sum(count_by_task(record)) == 10
    assert list_endings(record).count(300) == count_by_task(record)[2] < 10


@pytest.mark.parametrize(("pause_ms", "ending"), [(9900, 9800), (10_200, ("dns", 10_000))])
def test_lookup_waits_for_a_paused_dockerd_for_two_tries_of_5_s(
    pause_ms: int, ending: Ending
) -> None:
    record = run_script("{to: api}", "", [100], pause_dockerd(pause_ms), {"duration": "11s"})

    assert list_endings(record) == [ending]


def test_services_with_one_alias_get_connections_by_their_number_of_records() -> None:
    """The three tasks of `api` have a record each, and the VIP of `other` has one."""
    networks = "{net: {aliases: [store]}}"
    settings = {
        "services.api.networks": networks,
        "services.other": f"{{networks: {networks}, replicas: 2}}",
    }

    record = run_script(
        "{to: store, connection: new}",
        "replicas: 3, endpoint_mode: dnsrr",
        range(10, 2001, 10),
        settings=settings,
    )

    # Three standard deviations.
    assert count_by_task(record) == pytest.approx([50] * 3, abs=18)
    assert sum(count_by_task(record, service="other")) == pytest.approx(50, abs=18)
