"""Loads and simulates the two sides of a comparison, until no large change is undecided.

A change is large if a metric looks 20% worse, a failover 50% slower, the max load 13% lower or a
row twice as bad, or if a row should take 1.5 times as long by calculation and lacks a run. Two
files then get up to 20 runs, and a row up to 10, within the budget. A max load is tested between
the two estimates.
"""

from __future__ import annotations

import math
import os
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from typing import Any

from netsim.analysis.compare.alignment import align, find_renames, is_same_system
from netsim.analysis.compare.diff import compare_results
from netsim.analysis.compare.input_diff import is_only_renamed_or_reordered
from netsim.analysis.compare.matching import Renames, RowPair, pair_rows
from netsim.analysis.compare.result import ComparisonData, MetricChange
from netsim.analysis.compare.row_diff import (
    count_row_tests,
    count_runs,
    describe_lasting_harm,
    is_approximate,
    is_in_doubt,
    is_riskier,
    lacks_figures,
    list_row_changes,
)
from netsim.analysis.compare.run_options import RunOptions
from netsim.analysis.compare.side import Side
from netsim.analysis.experiment.replay import read_overrides
from netsim.analysis.inputs.loading import InputFiles, list_input_files, load
from netsim.analysis.run import open_run
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.errors import EngineError, Interrupted, ResultError
from netsim.core.interrupt import catch_first_ctrl_c, stop_simulations_on_event
from netsim.core.messages import Message, message
from netsim.core.missing_parts import collect_missing_parts
from netsim.results.io import load_result
from netsim.results.result import ResultData
from netsim.results.schema.manifest import RunCommand
from netsim.scenario.overrides import Overrides, to_yaml_text
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

ComparisonInput = ResultData | Scenario | InputFiles

#: In each further round, what is undecided gets this many runs: the scenario, and a row.
RUNS_BY_ROUND = ((5, MIN_RUNS_FOR_T_INTERVAL), (10, 5), (20, 10))


@collect_missing_parts()
def compare(
    a: ComparisonInput,
    b: ComparisonInput,
    options: RunOptions,
    *,
    overrides: Mapping[str, object] | Overrides | None,
    shared_overrides: Overrides | None = None,
    like: ResultData | str | os.PathLike[str] | None = None,
) -> ComparisonData:
    """Compare two results or scenarios. `netsim.compare` documents the arguments."""
    changes = Overrides.coerce(overrides)
    name_a = _get_input_name(a)
    name_b = " ".join([_get_input_name(b), *changes.describe()])
    template = load_result(like) if isinstance(like, str | os.PathLike) else like
    first, second = _load_inputs(a, b, shared_overrides or Overrides(), changes, template)
    with ExitStack() as stack:
        # One Ctrl-C must stop both sides.
        stack.enter_context(stop_simulations_on_event(stack.enter_context(catch_first_ctrl_c())))
        if isinstance(first, Scenario) and isinstance(second, Scenario):
            first, second = align(first, second)
            if is_same_system(first, second):
                if options.seed is None and not like:
                    options = replace(options, seed=first.seed)
                side = _open_side(options, stack, second, template, (0, 1))
                return _compare_with_itself(side, find_renames(first, second), (name_a, name_b))
        if isinstance(first, ResultData) and isinstance(second, ResultData):
            return _compare_saved(first, second, (name_a, name_b))
        sides = _open_sides(stack, (first, second), options, template)
        gate = _Gate(sides, (name_a, name_b), may_add_own_runs=options.runs is None)
        try:
            gate.add_runs()
        except Interrupted:
            return _add_doubt(gate.compare(), message("analysis.side_interrupted"))
        return gate.compare()


def _add_doubt(comparison: ComparisonData, reason: Message) -> ComparisonData:
    undecided = dict.fromkeys([*comparison.undecided, reason])
    return comparison.model_copy(update={"undecided": tuple(undecided)})


def _compare_saved(a: ResultData, b: ResultData, names: tuple[str, str]) -> ComparisonData:
    renames = Renames.find(a.inputs, b.inputs)
    comparison = compare_results(a, b, names, renames)
    efforts = {x.manifest.command and x.manifest.command.effort for x in (a, b)}
    is_alike = len(efforts) == 1 and not (comparison.new_findings or comparison.missing_parts)
    if is_alike and not a.is_cut_short and is_only_renamed_or_reordered(a, b, renames):
        return _compare_with_itself(Side(b), renames, names)
    return comparison


def _open_side(
    options: RunOptions,
    stack: ExitStack,
    scenario: Scenario,
    template: ResultData | None,
    position: tuple[int, int],
) -> Side:
    """Simulate one side, and keep its run open for as long as `stack` is.

    The seed, run count, engine and effort of `template` are the defaults. `position` has the number
    of scenarios that are simulated before this one, and in all.
    """
    settings = _read_options(template) if template else {}
    given = {key: value for key, value in vars(options).items() if value is not None}
    if template and options.engine == "auto" and scenario.workloads:
        del given["engine"]
    settings |= given | {"progress": options.report_part(*position), "tries_changes": False}
    run = stack.enter_context(open_run(scenario, **settings))
    return Side(run.run_steps(), run)


def _read_options(result: ResultData) -> dict[str, Any]:
    manifest = result.manifest
    options: dict[str, Any] = {"seed": manifest.seed, "runs": manifest.runs}
    if manifest.command:
        options |= manifest.command.model_dump(include={"runs", "effort", "failure_matrix"})
    return options | {"engine": manifest.engine}


def _open_sides(
    stack: ExitStack,
    inputs: Sequence[ResultData | Scenario],
    options: RunOptions,
    template: ResultData | None,
) -> tuple[Side, Side]:
    """Simulate the sides that are scenarios, with the options of the first result that is known."""
    saved = [each for each in inputs if isinstance(each, ResultData)]
    template = template or next(iter(saved), None)
    sides: list[Side] = []
    for each in inputs:
        if isinstance(each, ResultData):
            sides.append(Side(each))
            continue
        position = sum(side.run is not None for side in sides), len(inputs) - len(saved)
        sides.append(_open_side(options, stack, each, template, position))
        template = template or sides[-1].result
    return sides[0], sides[1]


def _compare_with_itself(side: Side, renames: Renames, names: tuple[str, str]) -> ComparisonData:
    comparison = _Gate((side, side), names, may_add_own_runs=False).compare()
    undecided = comparison.undecided if side.result.is_cut_short else ()
    notes = (message("analysis.same_system"),)
    update = {"renamed": renames.changed, "notes": notes, "undecided": undecided}
    return comparison.model_copy(update=update)


class _Gate:
    """Adds runs to two sides, until they have the same rows and no large change is undecided."""

    def __init__(
        self, sides: tuple[Side, Side], names: tuple[str, str], *, may_add_own_runs: bool
    ) -> None:
        self._sides = sides
        self._names = names
        self._may_add_own_runs = may_add_own_runs
        before, after = sides
        self._renames = Renames.find(before.result.inputs, after.result.inputs)
        self._capacities = before.calculate_capacity_rps(), after.calculate_capacity_rps()

    def compare(self) -> ComparisonData:
        """Return the comparison of the results so far."""
        before, after = (side.result for side in self._sides)
        return compare_results(before, after, self._names, self._renames, self._capacities)

    def add_runs(self) -> None:
        """Simulate what is missing. A certain regression needs no further runs to fail the gate."""
        if not all(side.run for side in self._sides):
            self._repeat_rows(
                [*filter(_is_simulated_once, self._pair_rows()), *self._list_suspects()], 1
            )
            self._repeat_rows(list(filter(is_in_doubt, self._pair_rows())), 1)
            return
        if all(_has_matrix(side.result) for side in self._sides):
            for side in self._sides:
                side.complete_matrix()
        self._repeat_rows([pair for pair in self._pair_rows() if _is_simulated_once(pair)], 1)
        self._repeat_rows([x for x in self._list_suspects() if is_approximate(x)], 1)
        self._repeat_rows(list(filter(is_in_doubt, self._pair_rows())), 1)
        for own_runs, row_runs in RUNS_BY_ROUND:
            # One run of a row can be far worse than another by chance.
            self._repeat_rows(self._list_suspects(), row_runs)
            comparison = self.compare()
            if comparison.regression:
                return
            self._add_own_runs([x for x in comparison.differences if x.is_undecided], own_runs)

    def _pair_rows(self) -> list[RowPair]:
        before, after = (side.result.summary.failure_matrix for side in self._sides)
        return pair_rows(before, after, self._renames)

    def _list_suspects(self) -> list[RowPair]:
        """Return the rows that look worse, and whose runs are too few to be sure."""
        before, after = (side.result.summary for side in self._sides)
        pairs = self._pair_rows()
        tests = count_row_tests(pairs)
        suspects = []
        for pair in pairs:
            changes = list(list_row_changes(pair, before, after, tests))
            is_worse = any(change.verdict == "worse" for change in changes)
            is_open = any(change.deserves_runs for change in changes)
            if is_worse or describe_lasting_harm(pair):
                is_open = 0 < count_runs(pair) < MIN_RUNS_FOR_T_INTERVAL
            if is_open or is_riskier(pair):
                suspects.append(pair)
        return suspects

    def _repeat_rows(self, pairs: Sequence[RowPair], total: int) -> None:
        for index, side in enumerate(self._sides):
            side.repeat_rows([pair[index] for pair in pairs], total)

    def _add_own_runs(self, undecided: Sequence[MetricChange], total: int) -> None:
        for change in undecided:
            for side in self._sides:
                if change.section == "max_load":
                    side.test_load(math.sqrt((change.a or 0) * (change.b or 0)))
                elif self._may_add_own_runs and not change.is_of_row:
                    side.add_own_runs(total)


def _has_matrix(result: ResultData) -> bool:
    command = result.manifest.command
    return command is not None and command.has_failure_matrix and not result.is_cut_short


def _is_simulated_once(pair: RowPair) -> bool:
    return lacks_figures(pair) and pair[0].method != pair[1].method


def _get_input_name(side: ComparisonInput) -> str:
    if isinstance(side, (ResultData, Scenario)):
        return side.name
    files = list_input_files(side)
    return ",".join(os.path.basename(file) if os.path.isabs(file) else file for file in files)


def _load_inputs(
    a: ComparisonInput,
    b: ComparisonInput,
    shared: Overrides,
    changes: Overrides,
    template: ResultData | None,
) -> tuple[ResultData | Scenario, ResultData | Scenario]:
    """Load both sides. An option for both may name an entry that only one of them has."""
    command = template.manifest.command if template else None
    if template and not command:
        raise ResultError(f"the result of {template.name} does not record its options")
    is_given = shared != Overrides()
    shared = read_overrides(command).merge(shared) if command else shared
    try:
        second = _load_input(b, shared.merge(changes), command)
        first = _load_input(a, shared, command)
    except ScenarioError:
        plain = Overrides(nodes=shared.nodes)
        old = _load_input(a, plain, command)
        new = _load_input(b, plain.merge(changes), command)
        if not (isinstance(old, Scenario) and isinstance(new, Scenario)):
            raise
        second = _load_input(b, _adapt(shared, old, new).merge(changes), command)
        first = _load_input(a, _adapt(shared, new, old), command)
    if isinstance(first, ResultData) and isinstance(second, ResultData) and is_given:
        raise EngineError("--load, --nodes and --cpu need a scenario, but both are saved results")
    if isinstance(second, ResultData) and changes != Overrides():
        raise EngineError(
            f"--set and --add need a scenario, but {_get_input_name(b)} is a saved result"
        )
    return first, second


def _adapt(overrides: Overrides, other: Scenario, own: Scenario) -> Overrides:
    """Return the overrides with the names in `own`, without those of services that it lacks."""
    renames = find_renames(other, own)
    lacking = tuple(f"services.{name}." for name in other.services if name not in own.services)

    def adapt(values: Mapping[str, object]) -> dict[str, object]:
        pairs = (map(renames.translate, (path, to_yaml_text(x))) for path, x in values.items())
        return {path: value for path, value in pairs if not path.startswith(lacking)}

    return replace(overrides, set=adapt(overrides.set), add=adapt(overrides.add))


def _load_input(
    side: ComparisonInput, overrides: Overrides, command: RunCommand | None
) -> ResultData | Scenario:
    if isinstance(side, (ResultData, Scenario)):
        return side
    files = list_input_files(side)
    if len(files) == 1 and (os.path.isdir(files[0]) or files[0].endswith(".json")):
        return load_result(files[0])
    if command and command.file and len(files) == 1:
        # Each version has its own copies of the further stack files.
        folder = os.path.dirname(command.file) or os.curdir
        merged = (os.path.relpath(file, folder) for file in command.merged_files)
        files += [os.path.join(os.path.dirname(files[0]), file) for file in merged]
    scenario = load(files, overrides)
    if command and command.ignore_limits:
        scenario.ignore_limits()
    return scenario
