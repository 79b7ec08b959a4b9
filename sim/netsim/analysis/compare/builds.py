"""Keeps an upgrade of netsim from counting as a regression of the swarm.

A finding that the older build did not know is no regression. With equal inputs, nothing is.
Thresholds do not affect a run, so they explain only what is judged by them.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.compare.result import ComparisonData, InputChange, MetricChange
from netsim.core.messages import message
from netsim.network.linux.host_profile import BUILT_IN_PROFILES
from netsim.results.result import ResultData
from netsim.scenario.findings import Finding

#: The path under which the changed inputs list the builds.
BUILD_INPUT = "netsim version"


def discount_upgrade(comparison: ComparisonData) -> ComparisonData:
    """Return a comparison without the regressions that only two different builds explain."""
    a, b = comparison.results
    if a.manifest.build == b.manifest.build:
        return comparison
    inputs = [each for each in comparison.inputs if each.path != BUILD_INPUT]
    new = [each for each in comparison.new_findings if _would_report(a, b, each, inputs)]
    skipped = [each.code for each in comparison.new_findings if each not in new]
    unrecorded = _list_unrecorded_profiles(a) + _list_unrecorded_profiles(b)
    is_same_input = not (inputs or unrecorded)
    note = message("analysis.builds_differ", is_same_input=is_same_input, codes=skipped)
    update: dict[str, object] = {"new_findings": tuple(new), "notes": (note, *comparison.notes)}
    if any(each.path.partition("[")[0] != "thresholds" for each in inputs):
        return comparison.model_copy(update=update)
    if not inputs:
        update["new_failures"] = ()
    update["differences"] = tuple(
        each if inputs and each.section == "max_load" else _discount(each)
        for each in comparison.differences
    )
    discounted = comparison.model_copy(update=update)
    if unrecorded and comparison.regression and not discounted.regression:
        doubt = message("analysis.profile_unrecorded", profile=unrecorded[0])
        return discounted.model_copy(update={"undecided": (*discounted.undecided, doubt)})
    return discounted


def _discount(change: MetricChange) -> MetricChange:
    counts = change.verdict in ("worse", "better") or change.is_possible_regression
    if not (counts or change.is_undecided):
        return change
    update = {"verdict": "changed", "is_undecided": False, "deserves_runs": False}
    return change.model_copy(update=update)


def _list_unrecorded_profiles(result: ResultData) -> list[str]:
    """Return the host profile files of which a result has only the name."""
    unhashed = (each.profile for each in result.setup.nodes if not each.profile_sha256)
    return [name for name in unhashed if name not in BUILT_IN_PROFILES]


def _would_report(
    old: ResultData, new: ResultData, finding: Finding, inputs: Sequence[InputChange]
) -> bool:
    """Return whether a change of the input explains that only the new result has a finding."""
    if not inputs and old.scenario.sha256 == new.scenario.sha256:
        return False
    if old.manifest.finding_codes:
        return finding.code in old.manifest.finding_codes.split()
    # An older result does not say what its build could find.
    changed = {part for each in inputs for part in each.path.split(".")[:2]}
    return not changed.isdisjoint(finding.subjects or ("nodes", "fabric", "networks", "swarm"))
