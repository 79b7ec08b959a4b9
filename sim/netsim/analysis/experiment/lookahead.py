"""Keeps idle workers busy with the runs that will probably win next.

Such a run counts only once it has won, so the number of workers changes no result.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from functools import partial
from itertools import islice

from netsim.analysis.experiment.bids import Bid, Outcome
from netsim.simulation.runner.executor import Call, Executor, advance_calls

#: Finished runs wait in memory until they win, so each worker is at most this many ahead.
RUNS_PER_WORKER = 4

#: Bids by their key, each with the cap on its work.
CappedBids = Mapping[Hashable, tuple[Bid, float]]


class Lookahead:
    """The runs that have started on an executor, and have not yet won."""

    def __init__(self) -> None:
        self._calls = dict[Hashable, Call[Outcome]]()
        self._caps_s = dict[Hashable, float]()

    def simulate(self, executor: Executor, wanted: CappedBids) -> Outcome:
        """Return the outcome of the first of some runs. The others follow in their order."""
        key, (winner, cap_s) = next(iter(wanted.items()))
        assert winner.simulate is not None
        if not (self._calls or (executor.uses_workers and len(wanted) > 1)):
            return winner.simulate(cap_s)
        while not (key in self._calls and self._calls[key].is_done):
            self._drop_unwanted(executor, wanted)
            self._start(executor, wanted)
            advance_calls(self._calls.values())
        had_lower_cap = self._caps_s.pop(key) < cap_s
        outcome = self._calls.pop(key).result()
        is_cut_too_soon = had_lower_cap and outcome.value is None
        return self.simulate(executor, wanted) if is_cut_too_soon else outcome

    def cancel(self) -> None:
        """End the runs under way, and forget the finished ones. The cache on disk has those."""
        for key in list(self._calls):
            self._drop(key)

    def _count_running(self) -> int:
        return sum(not call.is_done for call in self._calls.values())

    def _drop_unwanted(self, executor: Executor, wanted: CappedBids) -> None:
        # A worker that is stopped takes seconds to replace, so only the winner is worth that.
        is_waiting = next(iter(wanted)) not in self._calls
        for key in [each for each in self._calls if each not in wanted]:
            if self._calls[key].is_done or (is_waiting and self._count_running() >= executor.jobs):
                self._drop(key)

    def _drop(self, key: Hashable) -> None:
        self._calls.pop(key).cancel()
        del self._caps_s[key]

    def _start(self, executor: Executor, wanted: CappedBids) -> None:
        for key, (bid, cap_s) in islice(wanted.items(), RUNS_PER_WORKER * executor.jobs):
            assert bid.simulate is not None
            if key not in self._calls and self._count_running() < executor.jobs:
                self._caps_s[key] = cap_s
                self._calls[key] = Call(partial(bid.simulate, cap_s))
