"""Finds the fewest nodes that pass, and spends runs only where they can change that answer.

Far from the limit, one run steers the search. Both ends of the answer are then verified in full.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchResult,
    SearchSpace,
    find_pass_fail_boundary,
    to_point_verdict,
)
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CLEAR_MARGIN, StoppingRule
from netsim.analysis.recommend.violations import Violations

#: If this many times the nodes do not help at all, the limit is elsewhere.
STALL_FACTOR = 4


@dataclass
class NodeSearch:
    """The search for the size of one node group.

    Attributes:
        runner: Tells what the runs cost.
        simulate: Returns the evidence on a count of nodes, under a stopping rule.
        rule: The rule that verifies a count.
        current: Today's count.
    """

    runner: Runner
    simulate: Callable[[float, StoppingRule], list[Evidence]]
    rule: StoppingRule
    current: int
    _probed: dict[float, SearchPointVerdict] = field(default_factory=dict)
    _verified: dict[float, SearchPointVerdict] = field(default_factory=dict)
    _failures: dict[float, Violations] = field(default_factory=dict)

    def run(self, space: SearchSpace) -> SearchResult:
        """Return the closest counts that pass and fail."""
        while True:
            known = [self.current, *self._verified, *self._probed]
            edge = find_pass_fail_boundary(self.evaluate, space, known)
            ends = {edge.passing_bound, edge.failing_bound}
            unverified = [x for x in self._probed if x in ends and x not in self._verified]
            if not unverified:
                return edge
            self._verify(unverified[0])

    def evaluate(self, count: float) -> SearchPointVerdict:
        """Return the verdict on a count. Until one is in doubt, a single run may give it."""
        if known := self._verified.get(count) or self._probed.get(count):
            return known
        if self._has_stalled(count):
            return SearchPointVerdict("fail")
        if not self._verified:
            one_run = self.rule.at_most(1)._replace(may_extend=False, expected="pass")
            worst = find_worst(self.simulate(count, one_run))
            is_far_too_few = worst.runs and worst.margin < -CLEAR_MARGIN and count < self.current
            if worst.point_status == "pass" or is_far_too_few:
                return self._probed.setdefault(count, to_point_verdict(worst))
        return self._verify(count)

    def _verify(self, count: float) -> SearchPointVerdict:
        first_batch = self.rule.at_most(self.rule.min_runs)._replace(may_extend=False)
        found = self.simulate(count, first_batch)
        if rule := self._choose_further_runs(found):
            found = self.simulate(count, rule)
        worst = find_worst(found)
        if worst.runs and worst.point_status == "fail" and count >= self.current:
            self._failures[count] = Violations(found)
        self._verified[count] = to_point_verdict(worst)
        return self._verified[count]

    def _choose_further_runs(self, found: list[Evidence]) -> StoppingRule | None:
        """Return the rule after the first batch. A worst sample never gets more runs than that."""
        typical = found[0]
        samples = [each for each in found if each.experiment.draw and each.point_status != "pass"]
        if not samples or self.runner.is_cheap_to_repeat(typical):
            return self.rule
        may_fail = typical.margin < 0 and find_worst(samples).point_status != "fail"
        return self.rule._replace(may_extend=False) if may_fail else None

    def _has_stalled(self, count: float) -> bool:
        """Return whether four times the nodes have not helped, so that more cannot either."""
        failures = self._failures
        most = max(failures, default=0)
        fewer = max((each for each in failures if STALL_FACTOR * each <= most), default=None)
        return bool(fewer and count > most and not failures[most].improves_on(failures[fewer]))
