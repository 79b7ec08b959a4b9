"""How far long work is, on standard error: compiling, and simulating."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import ClassVar

import typer

from netsim.cli.common import say, terminal

#: Of a run: when so much is done, what it took counts as much as its forecast.
TRUST = 0.1


class Compiling:
    """Says once that the engine is compiled, and about how long that takes; on a terminal, also how far it is."""

    def __init__(self) -> None:
        self.live = terminal()
        self.begun = False

    def told(self, share: float, left_s: float) -> None:
        """So much of it is done (0 to 1), and the rest takes about so long."""
        from netsim.core.jit.compiled import CODE_CACHE_DIR, NO_CACHE_WARNING

        if not self.begun:
            self.begun = True
            after = "the next start finds it ready" if CODE_CACHE_DIR else NO_CACHE_WARNING
            say(f"netsim: compiling for this machine takes about {_rounded(left_s)}; {after}")
        if self.live:
            typer.echo(
                f"\rnetsim: {share:4.0%} compiled" + ("\n" if share == 1 else ""),
                err=True,
                nl=False,
            )


class Narrowing:
    """How far a search for the edge between good and bad points is: between which it lies, and about how long it still takes.

    ``tolerance``: the search ends when both are this near (share); ``clock``: seconds.
    """

    SIDES: ClassVar[dict[str, str]] = {"good": "holds", "bad": "fails", "open": "undecided"}

    def __init__(self, tolerance: float, clock: Callable[[], float] = time.monotonic) -> None:
        self.tolerance, self.clock = tolerance, clock
        self.began = clock()
        self.sides: dict[float, str] = {}

    def told(self, text: str, side: str, at: float | None) -> str:
        """A line for the point that was just decided, at ``at`` of the axis; None where there is no axis."""
        line = f"{text}: {self.SIDES[side]}"
        if at is None:
            return line
        self.sides[at] = side
        good, bad = (
            [x for x, where in self.sides.items() if where == wanted] for wanted in ("good", "bad")
        )
        if not good or not bad:
            return f"{line}; looking for a point that {'fails' if good else 'holds'}"
        near = min(
            ((a, b) for a in good for b in bad), key=lambda pair: abs(math.log(pair[0] / pair[1]))
        )
        halvings = math.log2(
            max(1.0, abs(math.log(near[0] / near[1])) / math.log1p(2 * self.tolerance or 0.02))
        )
        left_s = (self.clock() - self.began) / len(self.sides) * (math.ceil(halvings) + 1)
        return f"{line}; between {min(near):.5g} and {max(near):.5g}; about {_rounded(left_s)} left"


def _rounded(seconds: float) -> str:
    """``40 s`` or ``3 min``: more is not known."""
    return f"{max(1, round(seconds / 10)) * 10} s" if seconds < 100 else f"{seconds / 60:.0f} min"


class TimeLeft:
    """How far a run is, and about how long it still takes: at first by the forecast, since nothing moves while a large swarm is set up, and more and more by how
    long it has taken so far. ``clock``: seconds."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.clock = clock
        self.began = clock()
        self.done = self.took_s = 0.0
        self.foretold_s: float | None = None

    def expect(self, seconds: float) -> None:
        """It begins now, and is foretold to take so long."""
        self.began, self.foretold_s = self.clock(), seconds

    def __call__(self, done: float) -> None:
        """So much of it is done (0 to 1)."""
        if done > self.done:
            self.done, self.took_s = done, self.clock() - self.began

    def seconds(self) -> float | None:
        """None while nothing is known, and when it takes longer than was thought."""
        if self.foretold_s is None:
            recovered_s = self.took_s / self.done if self.done else 0.0
        else:
            recovered_s = (self.took_s + TRUST * self.foretold_s) / (self.done + TRUST)
        left_s = (1 - self.done) * recovered_s - (self.clock() - self.began - self.took_s)
        return left_s if left_s > 0 else None

    def __rich__(self) -> str:
        left_s = self.seconds()
        return (
            "time left unknown"
            if left_s is None
            else f"about {timedelta(seconds=math.ceil(left_s))} left"
        )


@contextmanager
def progress_bar(shown: bool) -> Iterator[TimeLeft | None]:
    """A bar on standard error while the block runs, or nothing."""
    if not shown:
        yield None
        return
    from rich.console import Console
    from rich.live import Live
    from rich.progress_bar import ProgressBar
    from rich.table import Table

    left = TimeLeft()

    def line() -> Table:
        grid = Table.grid(padding=(0, 1))
        grid.add_row("simulating", ProgressBar(1.0, left.done, width=40), f"{left.done:4.0%}", left)
        return grid

    with Live(
        console=Console(stderr=True), transient=True, get_renderable=line, refresh_per_second=10
    ):
        yield left
