"""Follows single messages through a queue, and through the loss of their consumer or broker."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    count_by_task,
    degrade,
    list_causes,
    list_endings,
    round_ms,
    run_script,
)

FIVE_MESSAGES = range(100, 501, 100)
EXIT, SILENCE = CommandKind.TASK_EXITED, CommandKind.SANDBOX_REMOVED
LISTENING = CommandKind.TASK_LISTENING


def run_queue(
    queue: str,
    consumer: str,
    times_ms: Sequence[int],
    commands: Sequence[DataPlaneCommand] = (),
    broker: str = "",
    calls: str = "{publish: jobs}",
) -> RunRecord:
    settings = {
        "queues": f"{{jobs: {{at: broker, {queue}}}}}",
        "services.broker": f"{{networks: [net], {broker}}}",
    }
    return run_script(calls, f"consume: jobs, {consumer}", times_ms, commands, settings)


def list_interruptions(record: RunRecord) -> list[tuple[int, int, int | None]]:
    """Return the lost jobs, the redelivered ones and their delay, for each exit."""
    return [
        (each.lost, each.redelivered, each.delay_ps and round_ms(each.delay_ps))
        for each in record.job_interruptions
    ]


@pytest.mark.parametrize(
    ("overflow", "last_two", "counts", "waits_ms"),
    [
        ("reject", [("rejected", 0)] * 2, (3, 3, 2, 0), [400, 800]),
        ("drop", [0, 0], (5, 3, 0, 2), [200, 200, 200, 600]),
        ("block", [200, 600], (5, 5, 0, 0), [400, 800, 1000, 1000]),
    ],
)
def test_overflow_policy_decides_about_the_messages_that_do_not_fit(
    overflow: str, last_two: list[Ending], counts: tuple[int, ...], waits_ms: list[int]
) -> None:
    """The worker takes a message at 100, 600 and 1100 ms. The queue is full from 300 ms."""
    record = run_queue(
        f"size: 2, overflow: {overflow}", "work: {io_wait: 500ms, workers: 1}", FIVE_MESSAGES
    )

    queue = record.queues["jobs"]
    assert list_endings(record) == [0, 0, 0, *last_two]
    assert (queue.published, queue.done, queue.rejected, queue.dropped) == counts
    assert (queue.depth_max, round_ms(queue.oldest_message_age_ps)) == (2, max(waits_ms))
    assert queue.depth_mean == pytest.approx(sum(waits_ms) / 4000, rel=0.01)
    assert record.accounts[Place("queue", "jobs")].failed[-1] == queue.dropped
    assert list_causes(record) == ({("queue_full", "broker")} if queue.rejected else set())


def test_messages_that_still_wait_at_the_end_count_with_their_age() -> None:
    queue = run_queue("", "work: {io_wait: 9s, workers: 3}", FIVE_MESSAGES).queues["jobs"]

    assert (queue.depth_at_end_of_run, round_ms(queue.oldest_message_age_ps)) == (2, 3600)
    assert queue.depth_mean == pytest.approx((3600 + 3500) / 4000, rel=0.01)


@pytest.mark.parametrize(
    ("effects", "done", "failed"), [({"errors": 1}, 3, 2), ({"refuses": True}, 5, 0)]
)
def test_consumer_with_errors_fails_its_jobs_but_one_that_refuses_gets_none(
    effects: dict[str, int], done: int, failed: int
) -> None:
    record = run_queue("", "", FIVE_MESSAGES, degrade("api.1", 150, 350, **effects))

    assert (record.queues["jobs"].done, record.queues["jobs"].failed) == (done, failed)
    assert record.accounts[Place("queue", "jobs")].failed[-1] == failed


def test_two_queues_of_a_broker_reach_their_own_consumers() -> None:
    settings = {
        "queues": "{jobs: {at: broker}, mail: {at: broker}}",
        "services.broker": "{networks: [net]}",
        "services.mailer": "{networks: [net], consume: mail}",
    }
    calls = "{publish: jobs, count: 2}, {publish: mail, count: 3}"

    record = run_script(calls, "consume: jobs", [100], (), settings)

    assert count_by_task(record) + count_by_task(record, service="mailer") == [2, 3]


@pytest.mark.parametrize(
    ("queue", "kind", "expected"),
    [
        # The last message was delivered at 500 ms.
        ("ack: early, redeliver: {after: 2s}", EXIT, (2, 3, 1480)),
        ("ack: late, redeliver: {after: 2s}", EXIT, (0, 5, 1480)),
        ("ack: late, redeliver: {after: 1h}", EXIT, (0, 5, 3_599_480)),
        # The message from 400 ms had the last heartbeat, at 1000 ms.
        ("redeliver: {after: 2s, from: heartbeat, heartbeat: 600ms}", EXIT, (0, 5, 1980)),
        ("ack: late, redeliver: {after: 2s, from: disconnect}", EXIT, (0, 5, 0)),
        ("ack: early, redeliver: {after: 2s, from: disconnect}", SILENCE, (2, 3, 2000)),
    ],
)
def test_jobs_of_a_consumer_that_dies_with_two_running_and_three_prefetched(
    queue: str, kind: CommandKind, expected: tuple[int, int, int]
) -> None:
    record = run_queue(
        f"prefetch: 3, {queue}", "work: {io_wait: 9s, workers: 2}", FIVE_MESSAGES, [at(1020, kind)]
    )

    assert list_interruptions(record) == [expected]
    assert record.queues["jobs"].lost == expected[0]
    assert record.accounts[Place("queue", "jobs")].in_progress[-1] == expected[1]


@pytest.mark.parametrize(("ack", "expected"), [("late", (0, 5, 2000)), ("early", (1, 3, 2000))])
def test_broker_fills_the_window_of_a_silent_consumer(
    ack: str, expected: tuple[int, int, int]
) -> None:
    """One job runs when the consumer dies, and six more messages arrive."""
    queue = f"ack: {ack}, prefetch: 3, redeliver: {{after: 2s, from: disconnect}}"

    record = run_queue(
        queue, "work: {io_wait: 9s, workers: 2}", range(100, 701, 100), [at(150, SILENCE)]
    )

    assert list_interruptions(record) == [expected]


@pytest.mark.parametrize(
    ("rule", "swept_ms"),
    [
        ("sweep: 700ms", 60 + 3 * 700),
        ("sweep: 900ms", 450 + 2 * 900),
        ("sweep: 900ms, shared_sweep: true", 60 + 3 * 900),
        ("sweep: 700ms, poll: 300ms", 450 + 2 * 900),  # It sweeps at every third wake-up.
    ],
)
def test_expired_message_returns_at_the_next_sweep(rule: str, swept_ms: int) -> None:
    """The message expires by 2120 ms. The two other consumers have started at 60 and 450 ms."""
    commands = [
        at(60, CommandKind.TASK_LISTENING, "api.2"),
        at(450, CommandKind.TASK_LISTENING, "api.3"),
        at(600, EXIT),
    ]

    record = run_queue(
        f"ack: late, redeliver: {{after: 2s, {rule}}}",
        "replicas: 3, work: {io_wait: 1s, workers: 1}",
        [100, 110, 120],
        commands,
    )

    assert list_interruptions(record) == [(0, 1, swept_ms - 600)]
    assert record.queues["jobs"].done == 3


def test_stopping_consumer_finishes_its_job_and_returns_the_prefetched_ones() -> None:
    record = run_queue(
        "prefetch: 2",
        "replicas: 2, work: {io_wait: 500ms, workers: 1}",
        range(100, 151, 10),
        [at(300, CommandKind.TASK_STOPPING)],
    )

    assert count_by_task(record) == [1, 5]
    assert record.queues["jobs"].done == 6


def test_job_of_a_killed_consumer_returns_in_front_of_the_waiting_ones() -> None:
    """The other worker is free at about 600, 1100 and 1600 ms. The last message is from 300 ms."""
    consumer = "replicas: 2, work: {io_wait: 500ms, workers: 1}"

    record = run_queue("", consumer, [100, 102, 200, 300], [at(400, EXIT)])

    assert count_by_task(record) == [1, 4]
    assert round_ms(record.queues["jobs"].oldest_message_age_ps) == 1600 - 300


def test_consumer_of_a_queue_without_publishers_is_assumed_to_be_full() -> None:
    queue = "ack: early, prefetch: 3, redeliver: {after: 2s}"

    record = run_queue(queue, "work: {workers: 2}", [100], [at(500, EXIT)], calls="")

    assert list_interruptions(record) == [(2, 3, 2000)]
    assert record.job_interruptions[0].is_assumed
    assert record.queues["jobs"].lost == 0


def test_consumer_is_assumed_to_be_full_once_for_all_tasks_of_the_broker() -> None:
    record = run_queue(
        "ack: early", "work: {workers: 2}", [100], [at(500, EXIT)], "replicas: 3", calls=""
    )

    assert sum(each.lost for each in record.job_interruptions) == 2


@pytest.mark.parametrize(
    ("mode", "kind", "timeout", "delays_ms"),
    [
        ("dnsrr", SILENCE, "3s", [3000]),
        ("dnsrr", SILENCE, "null", [None]),
        ("dnsrr", EXIT, "3s", []),
        ("vip", SILENCE, "3s", []),
    ],
)
def test_consumer_needs_its_timeout_to_notice_a_silent_broker_without_a_vip(
    mode: str, kind: CommandKind, timeout: str, delays_ms: list[int | None]
) -> None:
    record = run_queue(
        f"prefetch: 2, broker_timeout: {timeout}",
        "work: {io_wait: 9s, workers: 1}",
        FIVE_MESSAGES,
        [at(700, kind, "broker.1")],
        f"endpoint_mode: {mode}",
    )

    assert list_interruptions(record) == [(0, 0, delay_ms) for delay_ms in delays_ms]
    assert record.queues["jobs"].lost == 5


@pytest.mark.parametrize(
    ("rule", "commands", "swept_ms"),
    [
        # No consumer is left to sweep until a new one starts.
        ("", [at(0, CommandKind.TASK_STOPPING, "api.2"), at(3000, LISTENING, "api.2")], 3000),
        # The broker's own checks began with the connection.
        ("from: disconnect", [at(60, LISTENING), at(80, LISTENING, "api.2")], 60 + 3 * 700),
    ],
    ids=["new consumer", "broker"],
)
def test_who_sweeps_for_a_message_that_has_expired_by_1600_ms(
    rule: str, commands: list[DataPlaneCommand], swept_ms: int
) -> None:
    queue = f"ack: late, redeliver: {{after: 1s, sweep: 700ms, {rule}}}"

    record = run_queue(
        queue, "replicas: 2, work: {io_wait: 900ms}", [100], [*commands, at(600, SILENCE)]
    )

    assert list_interruptions(record) == [(0, 1, swept_ms - 600)]


@pytest.mark.slow
def test_wait_for_a_random_sweep_grows_with_the_poll_and_falls_with_the_chance() -> None:
    """Both runs make the same random draw, with means of 20 s and 200 s."""
    waits_ps = []
    for rule in ("poll: 200ms, sweep_chance: 0.01", "poll: 400ms, sweep_chance: 0.002"):
        queue = f"ack: late, redeliver: {{after: 1s, from: heartbeat, {rule}}}"
        record = run_queue(queue, "replicas: 2, work: {io_wait: 900ms}", [100], [at(600, EXIT)])
        (interruption,) = record.job_interruptions
        waits_ps.append((interruption.delay_ps or 0) - 1000 * MS_PS)

    assert 20 < waits_ps[0] / MS_PS < 140_000  # All but 0.2% of an exponential distribution.
    assert waits_ps[1] == pytest.approx(10 * waits_ps[0])


def test_broker_counts_from_the_last_heartbeat_before_a_consumer_went_silent() -> None:
    queue = "ack: late, redeliver: {after: 2s, from: disconnect, heartbeat: 600ms}"

    record = run_queue(queue, "work: {io_wait: 9s}", [100], [at(500, SILENCE)])

    (interruption,) = record.job_interruptions
    assert 1400 * MS_PS < (interruption.delay_ps or 0) < 2000 * MS_PS


def test_messages_that_await_redelivery_are_lost_with_their_broker() -> None:
    exits = [at(600, EXIT), at(700, EXIT, "broker.1")]

    record = run_queue(
        "ack: late, redeliver: {after: 2s}", "work: {io_wait: 9s}", FIVE_MESSAGES, exits
    )

    assert (record.queues["jobs"].lost, list_interruptions(record)) == (5, [])
