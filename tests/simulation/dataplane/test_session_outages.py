"""When the client of a session loses its connection, notices that, and is served again."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import pytest

from netsim.network.traffic import DropRule, TrafficKind
from netsim.results.records.run_record import OUTAGE_CONTINUES, SessionRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from tests.simulation.dataplane.scripts import MS_PS, at, degrade, round_ms, run_script

#: The waits between its attempts are 100, 300, 700 and again 700 ms.
RECONNECT = "{delay: 150ms, backoff: 100ms, multiplier: 3, max_backoff: 700ms, jitter: 0}"
CLOSE = at(1000, CommandKind.CLOSE_SESSIONS, "api")
SILENCE = at(1000, CommandKind.SANDBOX_REMOVED)
DIRECT, PROXIED = "api:81", "web:80"


def run_sessions(
    commands: Sequence[DataPlaneCommand],
    to: str = DIRECT,
    session: str = "",
    keepalive: str = "null",
    count: int = 1,
    proxy_timeout: str = "1h",
    reconnect: str = RECONNECT,
) -> SessionRecord:
    """Simulate sessions that connect at 100 ms, to `api` or through the proxy `web`."""
    workload = (
        f"{{from: outside, to: '{to}', sessions: {count}, start: 100ms, session: {{{session}}},"
        f" connection: {{reconnect: {reconnect}, keepalive: {keepalive}}}}}"
    )
    settings = {"load.users": workload, "services.web.role": "proxy"}
    call = f"{{to: api, timeout: {proxy_timeout}}}"
    return run_script(call, "ports: ['81:80']", [1], commands, settings).sessions["users"]


def list_outages(record: SessionRecord) -> list[list[int | None]]:
    """Return the times of each loss, its detection and its end. None means that it never came."""
    return [
        [round_ms(time_ps) if 0 <= time_ps < OUTAGE_CONTINUES else None for time_ps in outage]
        for outage in record.outages_ps
    ]


@pytest.mark.parametrize(
    ("session", "attempts_ms"),
    [
        ("", [1150, 1250, 1550, 2250, 2950]),
        ("first_backoff: 220ms", [1150, 1370, 1470, 1770, 2470]),
        ("stop_on: error_status", [1150, 1250, 1550, 2250, 2950]),  # A refusal has no status.
    ],
)
def test_client_reconnects_after_its_delay_and_then_backs_off(
    session: str, attempts_ms: list[int]
) -> None:
    record = run_sessions([*degrade("api.1", 1000, 2400, refuses=True), CLOSE], session=session)

    assert list_outages(record) == [[1000, 1000, attempts_ms[-1]]]
    assert record.attempts_by_bucket == {time_ms // 100: 1 for time_ms in attempts_ms}
    assert record.connections_by_task == {"api.1": 1}


@pytest.mark.parametrize(
    ("stop_on", "outage", "stopped"),
    [
        ("never", [1000, 1000, 1250], 0),
        ("error_status", [1000, 1150, None], 1),
        ("disconnect", [1000, 1000, None], 1),
    ],
)
def test_client_whose_first_attempt_gets_an_error_from_the_proxy(
    stop_on: str, outage: list[int | None], stopped: int
) -> None:
    commands = [*degrade("api.1", 1000, 1200, errors=1), CLOSE]

    record = run_sessions(commands, PROXIED, f"stop_on: {stop_on}")

    assert (list_outages(record), record.stopped_count) == ([outage], stopped)


@pytest.mark.parametrize(
    ("to", "keepalive", "proxy_timeout", "noticed_ms"),
    [
        (DIRECT, "null", "1h", None),
        (DIRECT, "{interval: 400ms, timeout: 300ms, tcp: true}", "1h", 1700),
        # The proxy answers TCP probes itself, so only its own timeout ends the session.
        (PROXIED, "{interval: 400ms, timeout: 300ms, tcp: true}", "1200ms", 2200),
    ],
)
def test_time_at_which_a_client_notices_a_silent_server(
    to: str, keepalive: str, proxy_timeout: str, noticed_ms: int | None
) -> None:
    record = run_sessions([SILENCE], to, keepalive=keepalive, proxy_timeout=proxy_timeout)

    assert list_outages(record) == [[1000, noticed_ms, None]]


@pytest.mark.parametrize(("pings_from", "earliest_ms"), [("client", 0), ("server", 900)])
def test_ipvs_resets_a_session_at_the_next_ping_only_if_the_client_sends_it(
    pings_from: str, earliest_ms: int
) -> None:
    """The last pings are spread evenly over the 400 ms before the failure."""
    record = run_sessions(
        [SILENCE, at(1000, CommandKind.BACKEND_REMOVE)],
        session=f"pings_from: {pings_from}",
        keepalive="{interval: 400ms, timeout: 900ms}",
        count=30,
    )

    waits_ms = (record.outages_ps[:, 1] - record.outages_ps[:, 0]) / MS_PS - earliest_ms
    assert 0 <= waits_ms.min() < 100 < 300 < waits_ms.max() <= 400
    assert np.mean(waits_ms) == pytest.approx(200, abs=63)  # Three standard errors.


def test_unanswered_ping_is_retransmitted_until_ipvs_resets_it() -> None:
    """The ping is due by 1010 ms. TCP repeats it after 200, 400 and 800 ms."""
    commands = [SILENCE, at(1700, CommandKind.BACKEND_REMOVE)]

    record = run_sessions(commands, keepalive="{interval: 10ms, timeout: 2s}")

    assert list_outages(record)[0][1] == pytest.approx(2405, abs=5)


def block_vxlan(sender: int, receiver: int) -> dict[str, tuple[DropRule, ...]]:
    return {
        "drop_rules": (DropRule(TrafficKind.VXLAN, frozenset([sender]), frozenset([receiver])),)
    }


@pytest.mark.parametrize(
    ("kind", "subject", "fault"),
    [
        (CommandKind.LINK_STATE, "front-1", {"link": LinkState(up=False)}),
        (CommandKind.LINK_STATE, "back-1", {"link": LinkState(loss=1, direction="sends")}),
        (CommandKind.PARTITION, "", {"groups": (("front-1",), ("back-1",))}),
        (CommandKind.DROP_RULES, "", block_vxlan(0, 1)),
        (CommandKind.DROP_RULES, "", block_vxlan(1, 0)),
    ],
)
def test_session_goes_on_after_a_fault_that_its_client_has_not_noticed(
    kind: CommandKind, subject: str, fault: dict[str, object]
) -> None:
    record = run_sessions([at(1000, kind, subject, **fault), at(1300, kind, subject)])

    assert (list_outages(record), record.attempts_by_bucket) == ([[1000, None, 1300]], {})


def test_session_is_lost_with_its_entry_node() -> None:
    record = run_sessions([at(1000, CommandKind.NODE_DOWN, "front-1")])

    assert list_outages(record) == [[1000, None, None]]


@pytest.mark.parametrize(
    ("interval", "outages"), [("1400ms", []), ("1600ms", [[1600, 1600, 1750], [3250, 3250, 3400]])]
)
def test_proxy_closes_a_session_whose_pings_are_further_apart_than_its_timeout(
    interval: str, outages: list[list[int]]
) -> None:
    record = run_sessions(
        [], PROXIED, keepalive=f"{{interval: {interval}}}", proxy_timeout="1500ms"
    )

    assert list_outages(record) == outages


def test_task_that_starts_to_refuse_resets_its_sessions() -> None:
    record = run_sessions(degrade("api.1", 1000, 1200, refuses=True))

    assert list_outages(record) == [[1000, 1000, 1250]]


def test_session_is_not_affected_by_a_service_that_it_does_not_pass_through() -> None:
    commands = [at(500, CommandKind.CLOSE_SESSIONS, "web"), *degrade("web.1", 1000, refuses=True)]

    assert list_outages(run_sessions(commands)) == []


def test_session_that_cannot_connect_at_first_is_out_from_its_first_attempt() -> None:
    record = run_sessions(degrade(until_ms=300, refuses=True))

    assert list_outages(record) == [[100, 100, 500]]


def test_jitter_spreads_the_attempts_of_clients_that_failed_together() -> None:
    """All first attempts fail at 1150 ms, and the second ones follow 200 to 600 ms later."""
    reconnect = "{delay: 150ms, backoff: 400ms, jitter: 0.5}"

    record = run_sessions(degrade("api.1", 1000, 1200, refuses=True), count=30, reconnect=reconnect)

    waits_ms = record.outages_ps[:, 2] / MS_PS - 1150
    assert 200 <= waits_ms.min() < 300 < 500 < waits_ms.max() <= 602
    assert (record.attempts_by_bucket[11], sum(record.attempts_by_bucket.values())) == (30, 60)
