"""Ends a search after `--max-time`, and tells that apart from Ctrl-C."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from netsim.analysis.experiment.runner import Runner
from netsim.core.errors import Interrupted
from netsim.core.interrupt import stop_promptly


@dataclass
class Ending:
    """Why a search has ended before it was complete, if it has."""

    interrupted: bool = False
    timed_out: bool = False

    @property
    def is_early(self) -> bool:
        """Whether it has."""
        return self.interrupted or self.timed_out


@contextmanager
def limit_time(runner: Runner, max_time_s: float | None) -> Iterator[Ending]:
    """Leave the block without an error after Ctrl-C, or after some time."""
    is_interrupted = runner.stop
    deadline_s = time.monotonic() + (max_time_s or math.inf)
    runner.stop = lambda: is_interrupted() or time.monotonic() > deadline_s
    ending = Ending()
    is_complete = False
    with suppress(Interrupted), stop_promptly(runner.stop):
        yield ending
        is_complete = not runner.stop()  # Some searches contain the interruption themselves.
    ending.timed_out = not (is_complete or is_interrupted()) and time.monotonic() > deadline_s
    ending.interrupted = not (is_complete or ending.timed_out)
