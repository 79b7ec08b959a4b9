"""What drawings over load have on their axis."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.core.old_formatting import quantity, times


class LoadAxis(NamedTuple):
    """How many times the present load; or, where that is only guessed, requests per second of the workload that the curve is about,
    since times an invented load says nothing. ``per_factor``: what stands there at the present load."""

    per_factor: float = 1.0
    title: str = "times this load"
    guessed: bool = False

    @classmethod
    def of(cls, answer: Mapping[str, Any]) -> LoadAxis:
        """For ``answer`` of a result."""
        known = [
            point
            for point in answer.get("curve", ())
            if point["factor"] and point.get("offered_per_s")
        ]
        if not answer.get("load_guessed") or not known:
            return cls()
        nearest = min(known, key=lambda point: abs(point["factor"] - 1))
        title = f"requests of {answer['workload']} per second"
        return cls(nearest["offered_per_s"] / nearest["factor"], title, True)

    def text(self, at: float) -> str:
        """A place on the axis: ``1.4 ×`` or ``220/s``."""
        return quantity(float(f"{at:.2g}"), "/s") if self.guessed else f"{times(at)} ×"
