"""Which consumers can lose or delay jobs, and which options of their library would help."""

from __future__ import annotations

import pytest

from netsim.scenario import Scenario
from netsim.scenario.queues import has_publisher, recommend_job_safety_options
from tests.scenario.helpers import load_services


def load_consumer(worker: str = "", broker: str = "redis", queue: str = "") -> Scenario:
    return load_services(
        "web: {calls: [{to: broker}, {publish: jobs}]}",
        f"broker: {{image: {broker}}}",
        f"worker: {{consume: jobs, {worker}}}",
        rest=f"queues: {{jobs: {{at: broker, {queue}}}}}",
    )


@pytest.mark.parametrize(
    ("software", "given", "broker", "expected"),
    [
        ("celery", "", "redis", {"acks_late": "true", "visibility_timeout": "300"}),
        ("celery", "", "rabbitmq", {"acks_late": "true", "broker_heartbeat": "10"}),
        ("celery", "acks_late: true, visibility_timeout: 120", "redis", {}),
        ("dramatiq", "", "redis", {"maintenance_chance": "100000"}),
    ],
)
def test_only_options_that_are_safer_with_this_broker_are_recommended(
    software: str, given: str, broker: str, expected: dict[str, str]
) -> None:
    scenario = load_consumer(f"software: {software}, software_options: {{{given}}}", broker)

    options, step = recommend_job_safety_options(scenario, "worker")

    assert options == expected
    assert len(step.params["settings"] if step else ()) == len(expected)


@pytest.mark.parametrize(
    ("queue", "expected"),
    [
        ("ack: late, redeliver: {after: 40s, sweep: 20s}", []),
        ("ack: late, redeliver: {after: 40s, sweep: 21s}", [(False, 61)]),
        ("ack: early, redeliver: {after: 30s}", [(True, None)]),
        ("ack: early, prefetch: 3, redeliver: {after: 30s}", [(True, 30)]),
    ],
)
def test_jobs_are_at_risk_if_they_are_acknowledged_early_or_return_after_over_a_minute(
    queue: str, expected: list[tuple[bool, int | None]]
) -> None:
    findings = load_consumer(queue=queue).findings

    risks = [each.detail.params for each in findings if each.code == "job-loss"]

    assert [(each["is_early"], each["delay_s"]) for each in risks] == expected


def test_queue_has_a_publisher_if_any_call_names_it() -> None:
    scenario = load_consumer()

    assert [has_publisher(scenario, name) for name in ("jobs", "mail")] == [True, False]
