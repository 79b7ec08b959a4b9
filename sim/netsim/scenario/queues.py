"""Resolution of the calls that publish to a message queue."""

from __future__ import annotations

from netsim.scenario.call_graph import transform_calls, transform_endpoints
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec


def point_publish_calls_at_brokers(scenario: Scenario) -> Scenario:
    """Set the target of each call that publishes to a message queue to that queue's broker.

    Returns the updated scenario. The original is not modified.
    """
    if not scenario.queues:
        return scenario

    def target_broker(_: PathTuple, call: CallSpec) -> CallSpec:
        queue = scenario.queues.get(call.publish or "")
        return call if queue is None else call.model_copy(update={"to": queue.at})

    return transform_endpoints(scenario, lambda _, spec: transform_calls(spec, target_broker))
