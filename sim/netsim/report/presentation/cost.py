"""The monthly cost of nodes and traffic."""

from __future__ import annotations

from netsim.core.formatting import format_count
from netsim.core.prices import format_money
from netsim.results.result import ResultData

COST_NOTE = (
    "Traffic is calculated: a constant load is taken to last all month, and a profile counts with "
    "its mean. Retries, sessions, queue deliveries and bulk transfers are left out."
)
MAX_CALLS = 4
_LABEL_BY_KIND = {"between_zones": "between zones", "nat_gateway": "NAT gateway"}


def list_cost_rows(result: ResultData) -> list[tuple[str, str, str]]:
    """Return the nodes, the traffic and its most expensive calls, if traffic has a price."""
    cost = result.summary.monthly_cost
    if cost.traffic is None:
        return []
    currency = cost.currency
    rows = [
        (
            "Nodes",
            format_count(len(result.node_metrics), "node"),
            format_money(cost.nodes, currency),
        ),
        ("Traffic", "", format_money(cost.traffic, currency)),
    ]
    for each in cost.calls[:MAX_CALLS]:
        label = f"- {each.caller} -> {each.callee}, {_LABEL_BY_KIND.get(each.kind, each.kind)}"
        rows.append((label, f"{each.gb:,.0f} GB", format_money(each.cost, currency)))
    if rest := cost.calls[MAX_CALLS:]:
        rows.append((f"- {len(rest)} more", "", format_money(sum(x.cost for x in rest), currency)))
    return rows
