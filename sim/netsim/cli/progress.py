"""Progress displays on standard error for compiling, simulating and searching."""

from __future__ import annotations

import math
import os
import sys
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import typer

from netsim.cli.errors import print_stderr
from netsim.core.formatting import format_number, format_rough_duration

if TYPE_CHECKING:
    from netsim.analysis.plan.result import PlanPoint
    from netsim.analysis.progress import ProgressCallbacks
    from netsim.results.result import ResultData
    from netsim.results.schema.failure_matrix import FailureImpact

#: In the estimate of the time left, the forecast weighs as much as this fraction of observed work.
INITIAL_TIME_FORECAST_WEIGHT = 0.1
REFRESH_INTERVAL_S = 0.1
#: The latest rows of the failure matrix stand above the bar.
MAX_SHOWN_ROWS = 5
LABEL_BY_STEP = {
    "thresholds": "Checking thresholds",
    "max_load": "Finding the max load",
    "capacity_range": "Finding the max load",
    "figures": "Simulating failures",
}


def is_interactive() -> bool:
    """Return whether standard error is a terminal that can redraw lines."""
    return sys.stderr.isatty() and os.environ.get("TERM") != "dumb"


class CompileProgress:
    """A callback that announces compilation once and, on a terminal, shows its progress."""

    def __init__(self) -> None:
        self._is_announced = False

    def __call__(self, fraction: float, remaining_s: float) -> None:
        """Show that `fraction` of the engine is compiled and about `remaining_s` are left."""
        from netsim.core.jit.compiled import CODE_CACHE_DIR

        if not self._is_announced:
            self._is_announced = True
            caching = (
                "Later runs will reuse it."
                if CODE_CACHE_DIR
                else "Set NETSIM_CACHE_DIR to a writable directory to avoid this in later runs."
            )
            duration = format_rough_duration(remaining_s)
            print_stderr(f"Compiling the simulation engine (about {duration}). {caching}")
        if is_interactive():
            typer.echo(f"\rCompiling {fraction:4.0%}", err=True, nl=fraction == 1)


class TimeLeftEstimator:
    """Estimates the remaining time of a simulation.

    At first it relies on the total time that was passed to `set_forecast`, because no progress is
    reported while a large swarm is set up. As work gets done, the observed speed counts more.

    Args:
        clock: Returns the current time in seconds.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._started_at_s = clock()
        self._elapsed_at_update_s = 0.0
        self._forecast_s: float | None = None
        self.fraction_done = 0.0

    def set_forecast(self, total_s: float) -> None:
        """Restart the clock with a forecast of the total time."""
        self._started_at_s = self._clock()
        self._forecast_s = total_s

    def update(self, fraction_done: float) -> None:
        """Record the fraction of the work that is done, from 0 to 1."""
        if fraction_done > self.fraction_done:
            self.fraction_done = fraction_done
            self._elapsed_at_update_s = self._clock() - self._started_at_s

    def estimate_remaining_s(self) -> float | None:
        """Return the seconds left, or None if they are unknown or the estimate has run out."""
        done = self.fraction_done
        elapsed_s = self._elapsed_at_update_s
        if self._forecast_s is None:
            total_s = elapsed_s / done if done else 0.0
        else:
            total_s = (elapsed_s + INITIAL_TIME_FORECAST_WEIGHT * self._forecast_s) / (
                done + INITIAL_TIME_FORECAST_WEIGHT
            )
        remaining_s = (1 - done) * total_s - (self._clock() - self._started_at_s - elapsed_s)
        return remaining_s if remaining_s > 0 else None


@contextmanager
def show_progress(
    *, quiet: bool, render_partial: Callable[[ResultData], str] | None = None
) -> Iterator[ProgressCallbacks]:
    """Yield callbacks that show a progress bar while the block runs, if there is a terminal.

    `render_partial` returns the text to print for a partial result, with or without a terminal.
    """
    from netsim.analysis.progress import ProgressCallbacks
    from netsim.report.presentation.failure_matrix import describe_finished_row
    from netsim.report.text.estimate import render_bracket, render_estimate

    def print_above_bar(text: str) -> None:
        if live is not None:
            live.stop()  # Erases the bar, which is drawn again below the text.
        typer.echo(text)
        if live is not None:
            live.start()

    def print_partial(result: ResultData) -> None:
        if render_partial is None:
            return
        if capacity := result.summary.capacity:  # The max load replaces the estimate.
            estimates[:] = [] if capacity.is_confirmed else [render_bracket(capacity)]
        if text := render_partial(result):
            print_above_bar(text)

    live = None
    estimates = list[str]()
    callbacks = ProgressCallbacks(
        on_compile=None if quiet else CompileProgress(),
        on_partial_result=render_partial and print_partial,
    )
    if quiet or not is_interactive():
        yield callbacks
        return
    from rich.console import Console, Group
    from rich.live import Live
    from rich.progress_bar import ProgressBar
    from rich.table import Table

    estimator = TimeLeftEstimator()
    steps = ["thresholds"]
    rows = deque[str](maxlen=MAX_SHOWN_ROWS)

    def build_lines() -> Group:
        done = estimator.fraction_done
        remaining_s = estimator.estimate_remaining_s()
        time_left = f"about {timedelta(seconds=math.ceil(remaining_s))} left" if remaining_s else ""
        line = Table.grid(padding=(0, 1))
        label = LABEL_BY_STEP.get(steps[-1], "Testing changes")
        line.add_row(label, ProgressBar(1.0, done, width=30), f"{done:4.0%}", time_left)
        return Group(*estimates, *rows, line)

    def show_row(row: FailureImpact, done: int, total: int) -> None:
        rows.append(f"  {done} of {total}: {describe_finished_row(row)}")

    console = Console(stderr=True, markup=False, highlight=False)
    live = Live(
        console=console,
        transient=True,
        get_renderable=build_lines,
        refresh_per_second=1 / REFRESH_INTERVAL_S,
    )
    with live:
        yield replace(
            callbacks,
            on_estimate=render_partial and (lambda each: estimates.append(render_estimate(each))),
            on_progress=estimator.update,
            on_forecast=estimator.set_forecast,
            on_step=steps.append,
            on_row=show_row,
        )


class SearchProgress:
    """Builds the status line that shows the progress of the binary search in `netsim plan`.

    Args:
        tolerance: The relative precision at which the search stops.
        clock: Returns the current time in seconds.
    """

    def __init__(self, tolerance: float, clock: Callable[[], float] = time.monotonic) -> None:
        self._tolerance, self._clock = tolerance, clock
        self._started_at_s = clock()
        self._status_by_value: dict[float, str] = {}

    def add_point(self, point: PlanPoint) -> str:
        """Record the result for one load or node count, and return the new status line."""
        if machine := getattr(point, "machine", None):
            return f"Searching: {point.status} with {point.at:.0f} x {machine}"
        if point.at is None:
            return "Simulating node failures"
        self._status_by_value[point.at] = point.status
        line = f"Searching: {point.status} at {format_number(point.at)}"
        passing, failing = (
            [value for value, status in self._status_by_value.items() if status == wanted]
            for wanted in ("pass", "fail")
        )
        if not passing or not failing:
            return line
        log_gap, *ends = min((abs(math.log(a / b)), a, b) for a in passing for b in failing)
        halvings = math.log2(max(1.0, log_gap / math.log1p(2 * self._tolerance)))
        point_s = (self._clock() - self._started_at_s) / len(self._status_by_value)
        low, high = map(format_number, sorted(ends))
        time_left = format_rough_duration(point_s * (math.ceil(halvings) + 1))
        return f"{line}; the answer is between {low} and {high}; about {time_left} left"


@contextmanager
def show_search_progress(
    tolerance: float, *, quiet: bool
) -> Iterator[Callable[[PlanPoint], None] | None]:
    """Yield a callback that updates a status line, or None if there is no terminal."""
    if quiet or not is_interactive():
        yield None
        return
    from rich.console import Console

    search = SearchProgress(tolerance)
    with Console(stderr=True).status("Searching") as status:
        yield lambda point: status.update(search.add_point(point))


@contextmanager
def show_steps(*, quiet: bool) -> Iterator[Callable[[str], None] | None]:
    """Yield a callback that shows each step of a search: in place on a terminal, else as a line."""
    if quiet or not is_interactive():
        yield None if quiet else print_stderr
        return
    from rich.console import Console
    from rich.text import Text

    with Console(stderr=True).status("Searching") as status:
        yield lambda step: status.update(Text(step))
