"""``--engine auto``: what a run would cost on each engine, and which one takes it."""

from __future__ import annotations

from typing import Any, NamedTuple

from netsim.simulation.runner.cost_model import forecast
from netsim.simulation.runner.workload_size import Demand, costs


class Choice(NamedTuple):
    """The engine of ``auto`` and why; ``seconds`` are predicted, by engine, of one process."""

    engine: str
    why: str
    visits: float
    seconds: dict[str, float]

    @property
    def line(self) -> str:
        """One line for people."""
        return f"auto: {self.engine}, since {self.why}"

    def to_dict(self) -> dict[str, Any]:
        """``manifest.choice`` of ``result.json``."""
        return {
            "engine": self.engine,
            "why": self.why,
            "visits": round(self.visits),
            "predicted_s": {name: float(f"{value:.3g}") for name, value in self.seconds.items()},
        }


def choose(demand: Demand, replications: int, unfit: str | None) -> Choice:
    """The fast engine, which is exact, unless it would take long and the flow engine far less. ``unfit``: what of the
    scenario the flow engine cannot run."""
    cost, visits = costs(), replications * demand["visit"]
    seconds = {
        engine: forecast(demand, engine).seconds(replications) for engine in ("fast", "flow")
    }
    about = f"about {_short(visits)} visits take it about {_time(seconds['fast'])} with its start"
    if unfit is not None:
        return Choice("fast", f"{about}, and the flow engine cannot run {unfit}", visits, seconds)
    if seconds["fast"] <= cost["patience_s"]:
        return Choice("fast", about, visits, seconds)
    if seconds["flow"] * cost["advantage"] > seconds["fast"]:
        other = f"the flow engine would need about {_time(seconds['flow'])} for approximations"
        return Choice("fast", f"{about}, and {other}", visits, seconds)
    other = (
        f"about {_short(visits)} visits would take the fast engine about {_time(seconds['fast'])}"
    )
    return Choice(
        "flow",
        f"{other}, and this one about {_time(seconds['flow'])}; latencies are approximations",
        visits,
        seconds,
    )


def _short(count: float) -> str:
    for size, word in ((1e9, "billion"), (1e6, "million"), (1e3, "thousand")):
        if count >= size:
            return f"{count / size:.3g} {word}"
    return f"{count:.0f}"


def _time(seconds: float) -> str:
    from netsim.core.old_formatting import quantity

    return quantity(seconds, "s") if seconds < 120 else f"{seconds / 60:.0f} min"
