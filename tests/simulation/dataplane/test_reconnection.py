"""How clients find another address, notice a dead connection, and connect again."""

from __future__ import annotations

from ipaddress import ip_address

import numpy as np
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
    assert list_causes(record) == {("degraded_task", "api")}


def test_call_that_times_out_in_the_offline_queue_is_never_sent() -> None:
    call = format_channel("timeout: 200ms", "offline_queue: true")

    record = run_script(call, "", [100, 300, 600], degrade("api.1", 200, 500, refuses=True))

    assert list_endings(record) == [0, ("timeout", 200), 150]
    assert count_by_task(record) == [2]
    assert list_causes(record) == {("degraded_task", "api")}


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


def test_channel_replaces_its_connection_within_10_percent_of_the_max_age() -> None:
    """The `connect_cpu` marks the first call of a connection. The `delay` is only for a loss."""
    call = "{to: api, connection: {streams: 9, max_age: 300ms, reconnect: {delay: 150ms}}}"

    endings = list_endings(run_script(call, "work: {connect_cpu: 7ms}", range(10, 3501, 10)))

    assert set(endings) == {0, 10}
    ages_ms = 10 * np.diff(np.flatnonzero(endings))
    assert 270 <= ages_ms.min() < 300 < 310 < ages_ms.max() <= 340


def test_jitter_changes_the_backoff_of_a_channel_in_both_directions() -> None:
    """Each call comes 10 ms after a failed attempt, which is repeated after 100 to 300 ms."""
    reconnect = "{backoff: 200ms, jitter: 0.5, offline_queue: true}"
    losses_ms = range(100, 3700, 320)
    outages = [each for ms in losses_ms for each in degrade("api.1", ms, ms + 20, refuses=True)]
    call = f"{{to: api, connection: {{streams: 9, reconnect: {reconnect}}}}}"

    record = run_script(call, "", [10, *(ms + 10 for ms in losses_ms)], outages)

    waits_ms = np.array(list_endings(record)[1:]) + 10
    assert 100 <= waits_ms.min() < 170 < 230 < waits_ms.max() <= 300


@pytest.mark.parametrize(
    ("on_timeout", "ending"), [("keep", ("timeout", 300)), ("close", ("reset", 200))]
)
def test_timeout_that_closes_a_shared_connection_fails_its_other_calls(
    on_timeout: str, ending: Ending
) -> None:
    call = f"{{to: api, timeout: 300ms, connection: {{streams: 9, on_timeout: {on_timeout}}}}}"

    record = run_script(call, "work: {io_wait: 1s}", [100, 200])

    assert list_endings(record) == [("timeout", 300), ending]


def test_channel_moves_to_another_cached_address_after_each_loss() -> None:
    resets = [
        each
        for task in ("api.1", "api.2")
        for ms in (250, 650)
        for each in degrade(task, ms, ms + 1, refuses=True)
    ]
    call = format_channel("dns: {min_interval: 30s}", to="tasks.api")

    record = run_script(call, "replicas: 2", [100, 200, 500, 900, 1000], resets)

    assert sorted(count_by_task(record)) == [1, 4]


def test_round_robin_keeps_one_connection_to_each_address_that_accepts_it() -> None:
    """Each attempt to reach the second task repeats the lookup."""
    connection = f"{{streams: 9, balance: round_robin, reconnect: {{{BACKOFF}}}}}"

    record = run_script(
        f"{{to: tasks.api, connection: {connection}}}",
        "replicas: 3",
        range(100, 1001, 100),
        degrade("api.2", refuses=True),
    )

    assert list_endings(record) == [0] * 10
    assert count_by_task(record, "accepted_connections") == [1, 0, 1]


def test_only_a_caller_in_the_swarm_needs_dockerd_for_its_lookups() -> None:
    settings = {"load.users.connection": "{streams: 9}"}
    death = at(0, CommandKind.DAEMON_STATE, "front-1", value=DaemonState.DEAD)

    record = run_script("{to: api}", "", [100], [death], settings)

    assert count_by_task(record, service="web") == [1]
    assert (list_endings(record), list_causes(record)) == ([("dns", 0)], {("dockerd", "front-1")})


@pytest.mark.parametrize(
    ("aaaa", "expected"),
    [("true", [30, 30, 5030, 5030, ("dns", 10_000)]), ("false", [30, 30, 30, 5030, 5030])],
)
def test_lookup_that_the_upstream_resolver_drops_is_repeated_once_after_5_s(
    aaaa: str, expected: list[Ending]
) -> None:
    """A lookup, a handshake and a call take 10 ms each.

    The resolver has credit for two queries. It admits a lookup as long as it has any credit, so
    what it regains in 10 ms is enough for one more.
    """
    settings = {
        "duration": "11s",
        "external": "{bank: {rtt: 10ms}}",
        "nodes.front.resolver": "{qps: 2}",
    }
    call = f"{{to: bank, connection: new, dns: {{aaaa: {aaaa}}}}}"

    record = run_script(call, "", range(100, 141, 10), settings=settings)

    assert list_endings(record) == expected
    assert list_causes(record) == ({("dns", "bank")} if aaaa == "true" else set())


def test_nearest_selection_uses_all_listed_addresses_with_the_longest_common_prefix() -> None:
    call = "{to: tasks.api, connection: new, dns: {address_selection: nearest}}"
    run = create_run(call, "replicas: 12", range(10, 401, 10))
    plane = run.data_plane
    assert plane is not None
    tasks = plane.topology.model.tasks
    addresses = {name: int(ip_address(task.addresses["net"])) for name, task in tasks.items()}
    caller = addresses.pop("web.1")
    suffix_bits = {name: (address ^ caller).bit_length() for name, address in addresses.items()}
    unlisted = min(suffix_bits, key=suffix_bits.__getitem__)
    del suffix_bits[unlisted]
    plane.apply([at(0, CommandKind.BACKEND_REMOVE, unlisted)])

    served = {name for name, task in run.run().endpoints["api"].tasks.items() if task.requests}

    nearest = {name for name, bits in suffix_bits.items() if bits == min(suffix_bits.values())}
    assert served == nearest
    assert 1 < len(nearest) < len(suffix_bits)
