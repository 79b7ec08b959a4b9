"""The result of `netsim fix`, which also defines its JSON output."""

from __future__ import annotations

import math
from typing import Literal

from pydantic import Field

from netsim.analysis.experiment.improvement import MIN_COUNT_Z_SCORE
from netsim.analysis.result_base import AnalysisModel
from netsim.core.messages import Message
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.results.schema.summary import GuessedFact, Problem
from netsim.results.schema.thresholds import Status, ThresholdResult

GoalKind = Literal[
    "thresholds", "update", "n_plus", "zone", "spine", "node", "restarts", "one_copy", "network"
]


class GoalName(AnalysisModel):
    """What a goal asks for.

    Attributes:
        kind: "thresholds", "update" (a rolling update without failed requests), "n_plus" (the
            thresholds after crashes), "zone" and "spine" (the thresholds with one of them down),
            "node" (a crash without failed requests), "restarts" (a restart policy that always
            replaces a task), "one_copy" (no start-first for a data store or a scheduler) or
            "network" (one in common with each callee). The last three need no simulation.
        target: The service, the number of crashes, or the crashed node.
    """

    kind: GoalKind
    target: str = ""


class GoalFigures(AnalysisModel):
    """What the experiment of a goal showed.

    Attributes:
        status: Whether the goal is met.
        checks: The thresholds and default checks. For "n_plus", those after the worst crash.
        failed_requests: For "update" and "node", the mean per run.
        has_recovered: For "update" and "node", whether clients were served again in the end.
        nodes_down: For "n_plus", the nodes of the worst crash.
        reason: Why the goal is not met, unless a check explains it.
        services: The services that the causes name.
        runs: The number of runs.
    """

    status: Status
    checks: tuple[ThresholdResult, ...] = ()
    failed_requests: float | None = None
    has_recovered: bool | None = None
    nodes_down: tuple[str, ...] = ()
    reason: Message | None = None
    services: tuple[str, ...] = ()
    runs: int = 0

    @property
    def is_measured(self) -> bool:
        """Whether the experiment could be simulated."""
        return not (self.reason and self.reason.code == "fix.not_simulated")


class Alternative(AnalysisModel):
    """A goal of the patched files, simulated with other values for some guessed facts.

    Attributes:
        values: The other values, by the index of the fact in `FixData.guesses`.
        after: The figures with them.
    """

    values: dict[int, str]
    after: GoalFigures


class GoalResult(GoalName):
    """A goal before and after the patch.

    Attributes:
        is_required: Whether it decides the status. The others are improved only at no cost.
        before: The figures of the original files. A crash or an update is not measured if these
            fail at this load even without it.
        after: The figures of the patched files with new seeds, without the manual steps. Their
            status is "inconclusive" if the goal is met, but not with one of the `alternatives`.
        alternatives: The figures with the other values of the guessed facts that can matter.
            Combinations follow for as long as the goal holds.
        remedy: What else could meet the goal. It was not simulated.
    """

    is_required: bool
    before: GoalFigures
    after: GoalFigures
    alternatives: tuple[Alternative, ...] = ()
    remedy: Message | None = None

    @property
    def deciding(self) -> list[Alternative]:
        """The alternatives that meet a missed goal, or that miss one which is otherwise met."""
        is_missed = self.after.status == "fail"
        failed = (self.after.failed_requests or math.inf) * self.after.runs
        if is_missed and failed < MIN_COUNT_Z_SCORE**2:  # So few can disappear by chance.
            return []
        return [each for each in self.alternatives if (each.after.status == "pass") == is_missed]


class FixChange(AnalysisModel):
    """One change in the patch.

    Attributes:
        title: The change, as an instruction.
        notes: Its reasons and side effects.
        cost: "free" (a setting), "resources" (of the existing nodes) or "hardware".
        goal: The goal for which it was added.
        set: The same change as values for `--set`, by path.
        assumptions: The paths of the assumed inputs that it depends on.
    """

    title: Message
    notes: tuple[Message, ...] = ()
    cost: str
    goal: GoalName
    set: dict[str, str]
    assumptions: tuple[str, ...] = ()


class ManualStep(FixChange):
    """A change that the patch cannot make, with its simulated effect on `goal`.

    Attributes:
        add: The entries for `--add` that it needs, by path.
        before: The figures with the patch and the earlier manual steps for this goal.
        after: The figures with this step too, and the same seeds.
    """

    add: dict[str, str] = {}
    before: GoalFigures
    after: GoalFigures


class FixManifest(AnalysisModel):
    """The seeds of the search and of the verification, and the cost of both."""

    seed: int
    verification_seed: int
    runs: int
    wall_s: float
    interrupted: bool = False
    timed_out: bool = False


class FixData(AnalysisModel):
    """A patch, with the evidence for it.

    Attributes:
        status: The worst status of the required goals after the patch.
        load_rps: The load at which the goals apply.
        goals: The required goals, and the others for which something was changed.
        thresholds: The goal options as thresholds, which `netsim run` can check.
        changes: The changes in the patch.
        manual_steps: Further changes that helped.
        patch: A unified diff for `git apply`. It is empty if there are no changes.
        patch_folder: The directory in which to apply it, relative to the current one.
        diff: Only the changed lines, with likely secrets masked, as in a run's recommendations.
        accepted: The services whose outages were set aside.
        price_per_h: The price of nodes and traffic before and after the patch, if it is known.
        failure_matrix: The failure matrix of the patched files, worst first.
        problems: What is left in the patched files, worst first, as in the result of a run.
        guesses: The discrete facts that no input states.
        notes: Caveats.
        hostnames: The user's hostnames by node name.
    """

    schema_version: int = Field(default=1, serialization_alias="schema")
    scenario: ScenarioIdentity
    status: Status
    load_rps: float | None = None
    goals: tuple[GoalResult, ...]
    thresholds: tuple[str, ...] = ()
    changes: tuple[FixChange, ...] = ()
    manual_steps: tuple[ManualStep, ...] = ()
    patch: str = ""
    patch_folder: str = "."
    diff: str = ""
    accepted: tuple[str, ...] = ()
    price_per_h: tuple[float | None, float | None] = (None, None)
    currency: str | None = None
    failure_matrix: tuple[FailureImpact, ...] = ()
    problems: tuple[Problem, ...] = ()
    guesses: tuple[GuessedFact, ...] = ()
    notes: tuple[Message, ...] = ()
    hostnames: dict[str, str] = Field(default_factory=dict)
    manifest: FixManifest
