"""Prices of machines and traffic. Netsim never converts currencies."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from netsim.core.formatting import MISSING_VALUE_TEXT
from netsim.core.units import UnitError, parse_size

#: A twelfth of a year, as in the price calculators of AWS, Azure and Google Cloud.
HOURS_PER_MONTH = 730
_AMOUNT_PATTERN = r"^([0-9]{1,24}(?:\.[0-9]{1,24})?) *([A-Z]{3})? */ *"
PRICE_PATTERN = _AMOUNT_PATTERN + "(h|month)$"
TRAFFIC_PRICE_PATTERN = _AMOUNT_PATTERN + "([GT]i?B)$"


class Price(NamedTuple):
    """A price per hour. `currency` is a code such as "EUR", or None if it was not given."""

    per_h: float
    currency: str | None = None


def parse_price(value: object) -> Price:
    """Parse a price such as `7.5 EUR/month` or `0.34/h`."""
    if not (match := re.match(PRICE_PATTERN, str(value).strip())):
        raise UnitError("UNIT", "a price per month or hour, such as 7.5 EUR/month or 0.34/h")
    return Price(float(match[1]) / (1 if match[3] == "h" else HOURS_PER_MONTH), match[2])


@dataclass(frozen=True)
class TrafficPrice:
    """A price for 10^9 bytes, with a currency as in `Price`."""

    per_gb: float
    currency: str | None = None

    def __str__(self) -> str:
        """Return the price as a scenario has it."""
        return f"{self.per_gb:.20f}{self.currency or ''}/GB"


def parse_traffic_price(value: object) -> TrafficPrice:
    """Parse a price such as `0.02 USD/GB` or `1/TiB`."""
    if not (match := re.match(TRAFFIC_PRICE_PATTERN, str(value).strip())):
        raise UnitError("UNIT", "a price per GB, GiB, TB or TiB, such as 0.02 USD/GB")
    return TrafficPrice(float(match[1]) / (parse_size(f"1{match[3]}") / 1e9), match[2])


def sum_prices(items: Iterable[tuple[int, Price | None]]) -> Price | None:
    """Add up pairs of a count and a price.

    A price without a currency counts as being in the currency of the others.

    Returns:
        The total, or None if a price is unknown or the currencies differ.
    """
    total = 0.0
    currencies = set()
    for count, price in items:
        if price is None:
            return None
        total += count * price.per_h
        currencies.add(price.currency)
    currencies.discard(None)
    return None if len(currencies) > 1 else Price(total, next(iter(currencies), None))


def format_monthly_cost(price_per_h: float | None, currency: str | None = None) -> str:
    """Format an hourly price as the cost of a month.

    Example:
        >>> format_monthly_cost(0.01, "EUR"), format_monthly_cost(2)
        ('7.30 EUR', '1,460')
    """
    return format_money(price_per_h and price_per_h * HOURS_PER_MONTH, currency)


def format_money(amount: float | None, currency: str | None = None) -> str:
    """Format an amount, with cents if it is small."""
    if amount is None:
        return MISSING_VALUE_TEXT
    return f"{amount:,.{2 if amount < 100 else 0}f} {currency or ''}".strip()
