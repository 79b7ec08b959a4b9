"""How a result shows itself in a notebook: the answer, a table of the workloads, and latency over load as a drawing."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from html import escape
from typing import TYPE_CHECKING, Any

from netsim.core.old_formatting import duration, quantity, with_interval
from netsim.report.html.load_axis import LoadAxis
from netsim.report.text.verdict import answer_lines, expectation_lines

if TYPE_CHECKING:
    from netsim.results.result import Result

WIDTH, HEIGHT = 560, 210
LEFT, RIGHT, TOP, BOTTOM = 62, 14, 24, 34
#: p99, p50 and the limit; the rest is drawn in the notebook's own colour of text.
P99, P50, LIMIT = "#0072b2", "#56b4e9", "#d55e00"
MAX_TICKS = 5


def html(result: Result) -> str:
    """The whole cell; every text of the scenario is escaped."""
    data = result.data
    lines = [*answer_lines(result), *expectation_lines(data["expectations"])]
    told = "".join(f"<b>{escape(word)}</b> {escape(text)}<br>" for word, text in lines)
    loads = data["workloads"].items()
    rows = "".join(
        f"<tr>{''.join(f'<td>{escape(cell)}</td>' for cell in _row(name, numbers))}</tr>"
        for name, numbers in loads
    )
    head = "".join(
        f"<th>{word}</th>" for word in ("workload", "throughput", "p50", "p99", "failed")
    )
    table = f"<table><thead><tr>{head}</tr></thead><tbody>{rows}</tbody></table>" if rows else ""
    return f"<div><b>{escape(result.name)}</b><p>{told}</p>{table}{curve_svg(data.get('answer') or {})}</div>"


def _row(name: str, numbers: Mapping[str, Any]) -> tuple[str, ...]:
    rate = ("speed_bps", "bit/s") if "speed_bps" in numbers else ("throughput_per_s", "/s")
    latency = numbers["latency_s"]
    return (
        name,
        with_interval(numbers[rate[0]], rate[1]),
        with_interval(latency["p50"], "s"),
        with_interval(latency["p99"], "s"),
        quantity(numbers["error_rate"]["value"], "share"),
    )


def curve_svg(answer: Mapping[str, Any]) -> str:
    """p50 and p99 over the load, both on logarithmic axes, with the capacity marked; nothing
    where fewer than two loads were tried."""
    points = [point for point in answer.get("curve", []) if point["p99_s"]]
    if len(points) < 2:
        return ""
    capacity = ((answer.get("capacity") or {}).get("factor") or {}).get("value")
    load = LoadAxis.of(answer)
    now = [] if load.guessed else [1.0]
    factors = [point["factor"] for point in points] + now + ([capacity] if capacity else [])
    seconds = [s for point in points for s in (point["p50_s"], point["p99_s"]) if s]
    x = _scale(factors, LEFT, WIDTH - RIGHT)
    y = _scale(seconds, HEIGHT - BOTTOM, TOP)
    parts = [_mark(x(at), "now", "currentColor") for at in now]
    if capacity:
        parts.append(_mark(x(capacity), f"limit {load.text(capacity * load.per_factor)}", LIMIT))
    for key, colour in (("p50_s", P50), ("p99_s", P99)):
        line = [(x(point["factor"]), y(point[key])) for point in points if point[key]]
        parts.append(
            f'<polyline points="{" ".join(f"{a:.1f},{b:.1f}" for a, b in line)}" fill="none" stroke="{colour}" stroke-width="2"/>'
        )
        parts.append(_text(line[0][0] + 4, line[0][1] - 5, key.removesuffix("_s"), "start", colour))
    for tick in _ticks([factor * load.per_factor for factor in factors]):
        parts.append(
            _text(x(tick / load.per_factor), HEIGHT - BOTTOM + 15, load.text(tick), "middle")
        )
    for tick in _ticks(seconds):
        parts.append(_text(LEFT - 6, y(tick) + 4, duration(tick), "end"))
        parts.append(
            f'<path d="M{LEFT},{y(tick):.1f}H{WIDTH - RIGHT}" stroke="currentColor" opacity="0.15"/>'
        )
    parts.append(_text((LEFT + WIDTH - RIGHT) / 2, HEIGHT - 4, load.title, "middle"))
    return (
        f'<svg role="img" aria-label="Latency over load" width="{WIDTH}" height="{HEIGHT}" viewBox="0 0 {WIDTH} {HEIGHT}" '
        f'font-family="system-ui, sans-serif" font-size="11">{"".join(parts)}</svg>'
    )


def _scale(values: Sequence[float], first: float, last: float) -> Callable[[float], float]:
    """From a value to its place, evenly by ratio."""
    low, high = math.log(min(values)), math.log(max(values))
    return lambda value: first + (last - first) * (math.log(value) - low) / ((high - low) or 1.0)


def _ticks(values: Sequence[float]) -> list[float]:
    """Round numbers inside the range, few enough to be read."""
    low, high = min(values), max(values)
    powers = range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1)
    ticks = [float(f"{digit}e{power}") for power in powers for digit in (1, 2, 5)]
    inside = [tick for tick in ticks if low <= tick <= high]
    return inside[:: max(1, -(-len(inside) // MAX_TICKS))]


def _mark(x: float, text: str, colour: str) -> str:
    line = f'<path d="M{x:.1f},{TOP}V{HEIGHT - BOTTOM}" stroke="{colour}" stroke-dasharray="3 3"/>'
    return line + _text(x, TOP - 8, text, "start" if x < WIDTH / 2 else "end", colour)


def _text(x: float, y: float, text: str, anchor: str, colour: str = "currentColor") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" fill="{colour}">{escape(text)}</text>'
