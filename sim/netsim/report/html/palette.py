"""Colours: apart for the colour-blind, and readable when printed."""

from __future__ import annotations

from collections.abc import Iterable

INK = "#1f2933"
AXIS = "#d9dee3"
#: Lines and whiskers that are seen on white and on black.
GRID = "rgba(128,138,150,0.28)"
WHISKER = "#7b8794"
OTHER = "#7b8794"
#: A bar that is not taken apart.
PLAIN = "#c3d0dc"
#: Okabe and Ito's palette, without its yellow, which is too light on white.
_SERIES = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#56b4e9", "#e69f00", "#5c4d9a", "#7a5230")
#: Waiting is always in warm colours, service in cool ones.
_WAITING = ("#d55e00", "#e69f00", "#c2185b", "#a65628", "#f28e6b", "#b07aa1")
_SERVICE = (
    "#0072b2",
    "#56b4e9",
    "#009e73",
    "#5c4d9a",
    "#76b7b2",
    "#4e79a7",
    "#8cd17d",
    "#86868b",
    "#2f6f4f",
)
#: What all workloads do together, what fails, and where a limit is.
SUM, FAILS, LIMIT = "#3d6d99", "#c0392b", "#c0392b"
#: Workloads have cool colours; warm ones are for what goes wrong.
_WORKLOADS = (
    "#0072b2",
    "#009e73",
    "#5c4d9a",
    "#56b4e9",
    "#7a5230",
    "#cc79a7",
    "#5f7a1f",
    "#86868b",
)
_CAUSES = ("#c0392b", "#e69f00", "#7b241c", "#d98880", "#a04000", "#b7950b")
#: Bands of utilisation (from, to, colour), apart for the colour-blind too.
HEAT = (
    (0.0, 0.3, "#e8f1f8"),
    (0.3, 0.5, "#9ecae1"),
    (0.5, 0.7, "#2f7ab5"),
    (0.7, 0.9, "#e69f00"),
    (0.9, 1.0, "#9c2a00"),
)


def workload_colours(names: Iterable[str]) -> dict[str, str]:
    """The colour that each workload has in all figures and tables."""
    return {name: _WORKLOADS[k % len(_WORKLOADS)] for k, name in enumerate(names)}


def cause_colour(k: int) -> str:
    """The colour of the k-th cause of errors."""
    return _CAUSES[k % len(_CAUSES)]


def series_colour(k: int) -> str:
    """The colour of the k-th line."""
    return _SERIES[k % len(_SERIES)]


def stage_colours(stages: Iterable[str]) -> dict[str, str]:
    """A colour for each stage, in order of appearance; ``other`` is grey and last."""
    names = list(dict.fromkeys(stages))
    colours: dict[str, str] = {}
    waiting = service = 0
    for name in names:
        if name == "other":
            continue
        if name.startswith("queue:"):
            colours[name] = _WAITING[waiting % len(_WAITING)]
            waiting += 1
        else:
            colours[name] = _SERVICE[service % len(_SERVICE)]
            service += 1
    if "other" in names:
        colours["other"] = OTHER
    return colours
