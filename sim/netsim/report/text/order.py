"""The machines that a plan buys and cancels, with sums that a reader can check."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from netsim.analysis.plan.result import OrderLine
from netsim.core.formatting import format_bytes, format_count, join_with_conjunction
from netsim.report.text.page import FormattedTable


def format_price(monthly_cost: float, currency: str | None) -> str:
    """Format an amount with its cents, so that the lines of an order add up."""
    return f"{monthly_cost:,.2f} {currency or ''}".strip()


def build_order_table(lines: Sequence[OrderLine], currency: str | None) -> FormattedTable:
    """Return a row for each kind of machine to buy or to cancel, and one for their sum."""
    entries = []
    for line in lines:
        entries += [("Buy", line, 1)] if line.quantity else []
        entries += [("Cancel", line.replaces, -1)] if line.replaces else []
    rows: list[tuple[str, ...]] = []
    totals = []
    for action, line, sign in entries:
        unit = line.unit_monthly_cost
        prices = "no price", "-"
        if unit is not None:
            totals.append(sign * line.quantity * unit)
            prices = format_price(unit, currency), format_price(totals[-1], currency)
        rows.append((line.group, f"{action} {line.quantity}", _name_type(line), *prices))
    if len(rows) > 1 and len(totals) == len(rows):
        rows.append(("Total", "", "", "", format_price(math.fsum(totals), currency)))
    return FormattedTable(("Group", "Quantity", "Type", "Each a month", "All a month"), rows)


def list_price_dates(lines: Sequence[OrderLine]) -> Iterator[str]:
    """Yield a sentence on the age of the prices that come from the catalog."""
    if dates := list(dict.fromkeys(each.price_date for each in lines if each.price_date)):
        yield f"The catalog's prices are as of {join_with_conjunction(dates)}."


def describe_order(order: Sequence[OrderLine], currency: str | None) -> str:
    """Return a phrase such as `4 x cpx42 at 69.49 EUR for app`, with what that replaces."""
    texts = []
    for line in order:
        if line.replaces and not line.quantity:
            texts.append(f"{_describe_machines(line.replaces, currency)} fewer for {line.group}")
            continue
        old = f", replacing {_describe_machines(line.replaces, currency)}" if line.replaces else ""
        texts.append(f"{_describe_machines(line, currency)} for {line.group}{old}")
    return "; ".join(texts)


def _describe_machines(line: OrderLine, currency: str | None) -> str:
    unit = line.unit_monthly_cost
    price = "" if unit is None else f" at {format_price(unit, currency)}"
    return f"{line.quantity} x {_name_type(line)}{price}"


def _name_type(line: OrderLine) -> str:
    memory = f" and {format_bytes(line.memory_bytes)}" if line.memory_bytes else ""
    return line.machine or format_count(line.cores, "CPU") + memory
