"""Resolves the broker of each call that publishes a message, and how consumers get messages."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.calls import transform_calls, transform_endpoints
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint, load_program_files
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.queues import MAX_PREFETCH, QueueSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import CallSpec

#: The keys of a queue that say what happens to messages when a consumer or the broker dies.
QUEUE_DELIVERY_SETTING_KEYS = frozenset({"ack", "prefetch", "redeliver", "broker_timeout"})
#: A redelivery is reported as a problem if it takes longer than this.
SLOW_REDELIVERY_PS = 60 * PS_PER_S


def point_publish_calls_at_brokers(scenario: Scenario) -> Scenario:
    """Set the target of each call that publishes to a message queue to that queue's broker.

    Returns the updated scenario. The original is not modified.
    """
    if not scenario.queues:
        return scenario

    def target_broker(_: PathTuple, call: CallSpec) -> CallSpec:
        queue = scenario.queues.get(call.publish or "")
        return call if queue is None else call.model_copy(update={"to": Target(queue.at)})

    return transform_endpoints(scenario, lambda _, spec: transform_calls(spec, target_broker))


def uses_amqp(scenario: Scenario, queue: str) -> bool:
    """Return whether a queue's broker is a message broker such as RabbitMQ, rather than Redis."""
    return identify_endpoint(scenario, scenario.queues[queue].at).role == "queue"


def compute_consumer_queue_defaults(scenario: Scenario, consumer: str) -> dict[str, Any]:
    """Return the queue defaults, such as `ack` and `prefetch`, of a consumer's job library.

    `consumer` names a service that consumes a queue. The values are written as in a scenario file.
    Keys that the scenario sets on the queue are left out.
    """
    spec = scenario.services[consumer]
    assert spec.consume is not None
    settings = identify_endpoint(scenario, consumer).compute_settings(
        spec.software_options,
        max(group.cores for group in scenario.nodes.values()),
        slots=spec.work.workers,
        amqp=uses_amqp(scenario, spec.consume),
    )
    return {
        key: settings[f"queue.{key}"]
        for key in sorted(
            QUEUE_DELIVERY_SETTING_KEYS - scenario.queues[spec.consume].model_fields_set
        )
        if f"queue.{key}" in settings
    }


def resolve_consumer_queue_settings(scenario: Scenario, consumer: str) -> QueueSpec:
    """Return the settings of the queue that the service `consumer` reads, with defaults filled in.

    The defaults come from the consumer's job library, such as Celery. In the result, `redeliver` is
    None only if neither the queue nor the library says how messages are delivered.
    """
    queue = scenario.queues[scenario.services[consumer].consume or ""]
    preset = compute_consumer_queue_defaults(scenario, consumer)
    if queue.redeliver is None and (preset or QUEUE_DELIVERY_SETTING_KEYS & queue.changed_fields):
        preset.setdefault("redeliver", load_program_files()["rabbitmq"]["redeliver"])
    # A product of options can exceed the largest value allowed, which amounts to no limit.
    bounded = {"prefetch": min(preset.get("prefetch", 0), MAX_PREFETCH)}
    values = {key: None if value == "never" else value for key, value in preset.items()}
    parsed = QueueSpec.model_validate({"at": queue.at, **values, **bounded})
    return queue.replace(
        **{"ack": queue.ack or "late"} | {key: getattr(parsed, key) for key in preset}
    )


def has_publisher(scenario: Scenario, queue: str) -> bool:
    """Return whether any call publishes to a queue."""
    return any(call.publish == queue for _, _, call in iter_endpoint_calls(scenario))


def find_delivery_risks(scenario: Scenario) -> Iterator[Finding]:
    """Yield a warning for each queue consumer whose failure can lose jobs or delay them for long.

    A consumer is also reported if its acknowledgment and redelivery settings are unknown.
    """
    for name, spec in scenario.services.items():
        if spec.consume is None:
            continue
        queue = resolve_consumer_queue_settings(scenario, name)
        location = scenario.get_location(("services", name))
        if queue.redeliver is None:
            detail = message("jobs.no_settings", service=name, queue=spec.consume)
            yield make_finding("job-delivery", location, detail)
            if scenario.faults:  # The assumption then decides the result, so it is a warning, too.
                fix = message("jobs.name_library", service=name)
                yield make_finding("job-loss", location, detail, fix)
            continue
        delay_ps = queue.redeliver.after + queue.redeliver.sweep
        can_wait = queue.ack == "late" or queue.prefetch > 0
        if queue.ack == "early" or delay_ps > SLOW_REDELIVERY_PS:
            detail = message(
                "jobs.risk",
                service=name,
                is_early=queue.ack == "early",
                slots=None if scenario.are_nodes_assumed else spec.work.workers,
                prefetch=queue.prefetch,
                delay_s=delay_ps / PS_PER_S if can_wait else None,
                program=identify_endpoint(scenario, name).facts["description"]
                if compute_consumer_queue_defaults(scenario, name)
                else None,
            )
            step = recommend_job_safety_options(scenario, name)[1]
            sentence = step and message("jobs.fix", service=name, settings=step.params["settings"])
            yield make_finding("job-loss", location, detail, sentence)


def recommend_job_safety_options(
    scenario: Scenario, consumer: str
) -> tuple[dict[str, str], Message | None]:
    """Recommend job library options that reduce job loss or delay when a queue consumer dies.

    Returns:
        The `software_options` to set on the service `consumer`, and a message that says
        how to set them. The message is None if no option would help.
    """
    spec = scenario.services[consumer]
    current = resolve_consumer_queue_settings(scenario, consumer)
    options: dict[str, str] = {}
    settings = []
    for fix in identify_endpoint(scenario, consumer).facts.get("job_fixes", ()):
        values = {key: str(value).lower() for key, value in fix["options"].items()}
        path = ("services", consumer, "software_options")
        changed = replace_values(scenario, {path: spec.software_options | values})
        if _rank_delivery_risk(
            resolve_consumer_queue_settings(changed, consumer)
        ) < _rank_delivery_risk(current):
            options |= values
            settings.append(fix["setting"])
    step = message("jobs.set_options", service=consumer, settings=settings)
    return options, step if options else None


def _rank_delivery_risk(queue: QueueSpec) -> tuple[bool, float]:
    """Return a key that is smaller the safer a queue's jobs are when a consumer dies."""
    rule = queue.redeliver
    delay_ps = rule.after + rule.sweep + (rule.poll or 0) / (rule.sweep_chance or 1) if rule else 0
    return queue.ack == "early", delay_ps
