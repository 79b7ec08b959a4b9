"""What an option costs in CPUs of the whole swarm, and in money.

The CPU time of a node is worth its share of the node's price, although no bill changes until a node
is added. Nodes and traffic that an option adds count at their own prices.
"""

from __future__ import annotations

from collections.abc import Mapping

from netsim.core.prices import HOURS_PER_MONTH
from netsim.core.stats.compare import compare_means
from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.results.cost import estimate_price
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.resource_table import ResourceTable
from netsim.results.schema.workloads import ValueRange


def measure_cpus(metrics: RunMetrics, weights: Mapping[str, float] | None = None) -> list[float]:
    """Return the busy CPUs of each run. `weights` has a factor for each node."""
    samples = []
    for record in metrics.records:
        busy_ps = ResourceTable.from_records(record.resources).sum_cpu_busy_ps()
        total_ps = sum(
            busy_ps.get(node.machine, 0) * (weights[name] if weights else 1)
            for name, node in metrics.model.nodes.items()
        )
        samples.append(total_ps / record.duration_ps)
    return samples


def compare_cpus(today: RunMetrics, variant: RunMetrics) -> Estimate:
    """Return the change of the busy CPUs."""
    return compare_means(measure_cpus(today), measure_cpus(variant), paired=True).difference


def compare_cpu_costs(today: RunMetrics, variant: RunMetrics) -> Estimate | None:
    """Return the monthly price of the change of the busy CPUs, or None without prices."""
    if not (today.model.scenario.price and variant.model.scenario.price):
        return None
    samples = (measure_cpus(each, _price_cpus(each.model)) for each in (today, variant))
    return compare_means(*samples, paired=True).difference


def compare_bills(today: Model, variant: Model) -> float | None:
    """Return the change of the monthly price of the nodes and the traffic, if it is known."""
    old, new = estimate_price(today.scenario), estimate_price(variant.scenario)
    if not (old and new) or old.currency != new.currency:
        return None
    return (new.per_h - old.per_h) * HOURS_PER_MONTH


def _price_cpus(model: Model) -> dict[str, float]:
    """Return the monthly price of one CPU of each node."""
    prices = {name: model.scenario.nodes[node.group].price for name, node in model.nodes.items()}
    return {
        name: price.per_h * HOURS_PER_MONTH / model.nodes[name].cores if price else 0.0
        for name, price in prices.items()
    }


def widen(change: Estimate, factors: ValueRange | None) -> Estimate:
    """Add the uncertainty of the kernel's costs to a change that is proportional to them."""
    if change.value is None or factors is None:
        return change
    scales = factors.low, factors.high
    ends = [change.value if end is None else end for end in (change.low, change.high)]
    values = [end * scale for end in ends for scale in scales]
    return Estimate(change.value, min(values), max(values))
