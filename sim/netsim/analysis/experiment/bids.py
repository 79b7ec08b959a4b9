"""Sequential code that pauses with a bid before each run, until the scheduler awards it."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from typing import Any, NamedTuple, TypeVar

from greenlet import getcurrent, greenlet

from netsim.analysis.experiment.needs import ENDINGS, OutOfBudget

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")


class Outcome(NamedTuple):
    """What a bid has produced, and its work. That is infinite for a run that reached its cap."""

    value: Any
    work_s: float


class Bid(NamedTuple):
    """A run, or a large calculation.

    Attributes:
        key: Equal for bids that one run satisfies.
        work_s: The expected work.
        simulate: Does the run within a cap on its work. The bidder does a calculation itself.
        likely: The runs that will probably follow. Only an idle worker starts them sooner.
    """

    key: Hashable
    work_s: float
    simulate: Callable[[float], Outcome] | None = None
    likely: Sequence[Bid] = ()


class Award(NamedTuple):
    """The answer to a bid. There is no value if its run was cut at some work, or had an error."""

    key: Hashable
    value: Any = None
    cut_at_s: float | None = None
    error: Exception | None = None


class Bidder(greenlet):  # type: ignore[misc]
    """A coroutine that switches to its parent with its bids, and is resumed with an award.

    Attributes:
        bids: What it waits for. Empty once it has ended.
    """

    def __init__(self, function: Callable[[], object]) -> None:
        """Prepare to call a function in a copy of the current context."""
        super().__init__(function)
        self.gr_context = copy_context()
        self.bids: Sequence[Bid] = ()

    def resume(self, *award: Award) -> None:
        """Run until the next bid. The first call has no award."""
        self.bids = ()
        bids = self.switch(*award)
        self.bids = () if self.dead else bids

    def offer(self, award: Award) -> None:
        """Resume with an award, if it answers one of the bids."""
        if any(bid.key == award.key for bid in self.bids):
            self.resume(award)

    def end(self, ending: type[BaseException] = OutOfBudget) -> None:
        """Raise one of `ENDINGS` at the bid."""
        self.bids = ()
        with suppress(*ENDINGS):
            while self:  # It may ask for another run while it publishes what it knows.
                self.throw(ending)


def wait_for_award(bids: Sequence[Bid]) -> Award:
    """Pause the current `Bidder` until one of some bids is answered."""
    award: Award = getcurrent().parent.switch(bids)
    return award


def bid_side_by_side(function: Callable[[_Item], _Result], items: Sequence[_Item]) -> list[_Result]:
    """Return a function of each item. The current `Bidder` passes on the bids of all calls."""
    results = dict[int, _Result]()

    def call(index: int) -> None:
        results[index] = function(items[index])

    bidders = [Bidder(partial(call, index)) for index in range(len(items))]
    try:
        for each in bidders:
            each.resume()
        while bids := [bid for each in bidders for bid in each.bids]:
            award = wait_for_award(bids)
            for each in bidders:
                each.offer(award)
    finally:
        for each in bidders:
            each.end()
    return [results[index] for index in range(len(items))]
