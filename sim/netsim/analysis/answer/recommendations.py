"""The one loop that seeks a recommendation for each problem, the worst first.

A search that the budget ends publishes the best change that has helped so far. Without one, it
names the change that it would have tried next, as not simulated.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import NamedTuple

from netsim.analysis.answer.advice import Advice
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.needs import ENDINGS, Need
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.goals.spares import NPlus
from netsim.analysis.hardware.more_nodes import size_more_nodes
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.load_generator import edits_load_generator
from netsim.analysis.recommend.search import BATCH_SIZE, Attempt, ChangeSearch
from netsim.core.messages import Message, message
from netsim.results.schema.summary import Problem, Recommendation, UntestedChange, UntriedChange

#: A problem of the load gets this many alternative changes, if the budget reaches that far.
MAX_ALTERNATIVES = 4


class Search(NamedTuple):
    """A problem, and how to seek a recommendation for it.

    Attributes:
        problem: The problem, without a recommendation.
        iter_recommendations: Yields alternative changes that help.
        explain: Returns why there is none, given the titles of those that were tried.
        propose: Yields the changes that its cause suggests, without a run.
        untested: What to do about the problem, if that is known without a run.
        series: Its row, if it has one.
        key: Identifies it, if a later search may replace its result.
    """

    problem: Problem
    iter_recommendations: Callable[[Attempt], Iterable[Recommendation]]
    explain: Callable[[Sequence[Message]], Message | None]
    propose: Callable[[], Iterable[ScenarioChange]] = tuple
    untested: Message | None = None
    series: CaseSeries | None = None
    key: Hashable = None


def seek_recommendations(
    answer: Answer, searches: Iterable[Search], later_need: Need | None = None
) -> None:
    """Add each problem to the answer, with its recommendations or the reason why it has none.

    `searches` is read lazily, so it can leave out a problem that an earlier change has solved.
    With a `later_need`, only the likeliest changes are tried at the present one.
    """
    for search in searches:
        seeker = _Seeker(answer, search, later_need)
        try:
            seeker.seek()
        except ENDINGS:
            seeker.publish_unfinished()
            raise


class _Seeker:
    """One search, and what it has tried so far."""

    def __init__(self, answer: Answer, search: Search, later_need: Need | None) -> None:
        self._answer = answer
        self._search = search
        self._later_need = later_need
        self._key = search.key or self
        self._tried = list[ScenarioChange]()
        self._in_vain = list[ScenarioChange]()
        self._vetoes = dict[Message, Message]()
        self._found = list[Recommendation]()
        self._describe_steps = list[Callable[[], Recommendation | None]]()
        self._attempt = Attempt(
            self._note_try,
            self._note_veto,
            size_nodes=partial(size_more_nodes, answer.runner, NPlus()),
            on_vain=self._in_vain.append,
            on_step=self._describe_steps.append,
        )

    def seek(self) -> None:
        """Publish the first recommendation, or why there is none."""
        search = self._search
        alternatives = iter(search.iter_recommendations(self._attempt))
        self._take(alternatives, 1)
        if self._found and search.problem.source in ("thresholds", "capacity"):
            self._answer.further_advice.append(partial(self._seek_alternatives, alternatives))
        if not self._found and search.problem.source in ("thresholds", "fault"):
            with_clients = self._attempt._replace(may_edit_load=True, on_try=lambda change: None)
            self._take(iter(search.iter_recommendations(with_clients)), 1)
        if not self._found:
            self._publish(reason=search.untested or search.explain([x.title for x in self._tried]))

    def publish_unfinished(self) -> None:
        """Publish what is known, without another run."""
        for describe in reversed(self._describe_steps):
            with suppress(*ENDINGS):
                self._found = self._found or list(filter(None, [describe()]))
        if self._found:
            self._publish_found()
        elif self._key not in self._answer.advice:
            self._publish(reason=self._search.untested, untested_cure=self._name_untested_cure())

    def _seek_alternatives(self, alternatives: Iterator[Recommendation]) -> None:
        self._take(alternatives, MAX_ALTERNATIVES)

    def _take(self, recommendations: Iterator[Recommendation], total: int) -> None:
        """Publish recommendations until there are this many that are more than a first step."""
        for recommendation in recommendations:
            self._found.append(recommendation)
            self._publish_found()
            if sum(not each.is_first_step for each in self._found) >= total:
                return

    def _publish_found(self) -> None:
        first = self._found[0]
        if edits_load_generator(self._answer.base.system, first.set):  # It is no part of the swarm.
            self._publish(
                reason=message("no_change.clients", change=first.title), client_change=first
            )
        else:
            self._publish(tuple(self._found))

    def _publish(self, cures: Sequence[Recommendation] = (), **fields: object) -> None:
        untried = (UntriedChange(title=title, reason=why) for title, why in self._vetoes.items())
        problem = self._search.problem.model_copy(
            update={"untried_changes": tuple(untried), **fields}
        )
        self._answer.advise(self._key, Advice(problem, cures, self._search.series))

    def _name_untested_cure(self) -> UntestedChange | None:
        base = self._answer.original.experiment
        search = ChangeSearch(
            base.with_changes, lambda _, x: self._attempt.find_veto(base.system, x)
        )
        refuted = [each.cli_overrides for each in self._in_vain]
        # The budget has ended, and each proposal loads the whole scenario again.
        affordable = self._answer.runner.allowances.screened_tasks // (
            self._answer.run_size.tasks + 1
        )
        first = islice(self._search.propose(), max(1, affordable))
        proposals = (each for each in first if each.cli_overrides not in refuted)
        change = next(search.iter_admitted(proposals), None)
        return change and UntestedChange(title=change.title, set=dict(change.cli_overrides))

    def _note_try(self, change: ScenarioChange) -> None:
        self._tried.append(change)
        if self._later_need and (self._describe_steps or len(self._tried) > BATCH_SIZE):
            self._answer.runner.set_need(self._later_need)

    def _note_veto(self, change: ScenarioChange, reason: Message) -> None:
        self._vetoes.setdefault(change.title, reason)


def _seek_alternatives(answer: Answer) -> None:
    while answer.further_advice:
        answer.further_advice.pop(0)()


ALTERNATIVES = Step(
    name="further_changes",
    need=Need.PRECISION,
    is_needed=lambda answer: bool(answer.further_advice),
    run=_seek_alternatives,
    repeats=True,
)
