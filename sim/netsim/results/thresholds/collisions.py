"""The default check that a pass is not due to where a few long-lived connections went.

A run draws their tasks only once, so all runs can miss a collision that is likely in production.
"""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.network.flows import Flow, list_flows
from netsim.network.model.entities import Model
from netsim.results.metrics.periods import MIN_CALM_PERIOD_PS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict, compute_margin
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.open_load import split_endpoints_by_load

#: A rarer collision is beyond the 95% confidence of a verdict.
MIN_COLLISION_CHANCE = 0.05


def list_likely_collisions(connections: int, tasks: int) -> dict[int, float]:
    """Return, by number of connections, a lower bound on the chance that some task gets as many.

    The counts are binomial and negatively associated (Dubhashi and Ranjan, 1998), so treating them
    as independent understates the chance.
    """
    from scipy.special import bdtr

    chances = {}
    count = 2
    while (chance := 1 - bdtr(count - 1, connections, 1 / tasks) ** tasks) >= MIN_COLLISION_CHANCE:
        chances[count] = float(chance)
        count += 1
    return chances


def judge_collisions(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a verdict for each call whose channels choose their tasks at random, and keep them."""
    model = metrics.model
    resources = metrics.resources
    if not any(call.connection.is_channel for _, _, call in iter_endpoint_calls(model.scenario)):
        return
    open_endpoints, elastic = split_endpoints_by_load(model.scenario)
    rates = {name: each.offered_per_s.value or 0.0 for name, each in metrics.workloads.items()}
    flows = list_flows(model)
    for flow in (each for each in flows if _keeps_random_tasks(model, each)):
        tasks = flow.stops[-1]
        connections = len(flow.stops[0]) * flow.client.connection.size
        service = model.tasks[tasks[0]].endpoint
        rps = flow.compute_rps(rates)
        chances = list_likely_collisions(connections, len(tasks))
        if not (rps and chances and service in open_endpoints - elastic):
            continue
        share = rps / sum(x.compute_rps(rates) for x in flows if tasks[0] in x.stops[-1])
        for kind in ("workers", "threads", "cpu_limit"):
            names = [name for task in tasks if (name := f"{task}/{kind}") in resources]
            total = sum(map(resources.get_utilization, names))
            # The other callers are taken to spread their requests evenly.
            loads = {
                n: total * (share * n / connections + (1 - share) / len(tasks)) for n in chances
            }
            count = next((n for n in loads if loads[n] >= SATURATED_UTILIZATION), 0)
            reason = message(
                "implicit.may_collide",
                chance=chances.get(count),
                count=count,
                connections=connections,
                caller=flow.source,
                service=service,
            )
            yield build_condition_verdict(
                "capacity",
                "capacity",
                message("implicit.capacity"),
                reason if count else None,
                "inconclusive",
                margin=compute_margin(max(loads.values()), "<", SATURATED_UTILIZATION),
                place=Place("service", service),
                resource=max(names, key=resources.get_utilization, default=None),
            )


def _keeps_random_tasks(model: Model, flow: Flow) -> bool:
    policy = flow.client.connection
    tasks = flow.stops[-1]
    if flow.key_path[0] == "load" or not (flow.reachability.balancer and tasks[1:]):
        return False
    is_renewed = (
        policy.max_requests_per_connection or 0 < (policy.max_age or 0) < MIN_CALM_PERIOD_PS
    )
    callee = model.tasks[tasks[0]].endpoint
    is_random = model.scenario.get_scheduler(callee) in ("numgen", "mh", "sh")
    return policy.is_channel and not is_renewed and is_random
