"""Answers the what-if questions about one file, and renders each stage of an answer as HTML."""

from __future__ import annotations

import gc
import hashlib
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Literal, NamedTuple

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.inputs.loading import load
from netsim.analysis.plan.planner import SearchOptions
from netsim.analysis.plan.result import PlanQuestion
from netsim.analysis.plan.search import plan
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.run import run
from netsim.analysis.what_if.changes import (
    compute_load_factor,
    edit_files,
    find_control_of_problem,
)
from netsim.analysis.what_if.controls import list_controls
from netsim.analysis.what_if.stages import (
    add_what_if_fault_or_operation,
    choose_preview_period,
    simulate_preview,
)
from netsim.analysis.what_if.state import WhatIfState
from netsim.core.errors import Interrupted, NetsimError
from netsim.core.grouping import group_by_key
from netsim.core.interrupt import stop_simulations_on_event
from netsim.core.portability import quote_arguments
from netsim.core.units import format_decimal
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.html.page import load_template
from netsim.report.html.tiles import StatTile, list_known_tiles, list_run_tiles
from netsim.report.presentation import build_run_view
from netsim.report.presentation.phrases import to_sentence
from netsim.report.presentation.view import RunView
from netsim.report.text import plan as plan_wording
from netsim.results.figures.failures import find_recovery_time_s, has_lost_data
from netsim.results.figures.network_map import NetworkMap
from netsim.results.result import ResultData
from netsim.results.versions import get_versions
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.models import ModelCache

#: The full simulation starts once no new question has arrived for this long.
DEBOUNCE_BEFORE_FULL_RUN_S = 0.25
#: `preview` is one short run, `partial` lacks some sections, and `final` equals `netsim run`.
Stage = Literal["preview", "partial", "final"]
#: Receives a part of an answer. It can have the `stage`, new `html` by the ID of its element, the
#: `errors` and the changed `texts` by the path of their control, the `load_factor`, and the `state`
#: that the address is to hold.
Publish = Callable[[dict[str, Any]], None]


class Question(WhatIfState):
    """What the page asks.

    Attributes:
        size_group: A node group whose minimum size with one node down is wanted.
    """

    size_group: str | None = None


class _Summary(NamedTuple):
    """A preview, partial or final result, with the text and tiles that the what-if page shows."""

    stage: Stage
    result: ResultData
    view: RunView
    tiles: list[StatTile]

    @classmethod
    def from_result(cls, result: ResultData, stage: Stage) -> _Summary:
        view = build_run_view(result)
        named = copy_result_with_node_hostnames(result)
        if view.unknowns:
            return cls(stage, named, view, list_known_tiles(named, view))
        has_matrix = not result.failovers or bool(result.summary.failure_matrix)
        tiles = list_run_tiles(named, view, is_pending=stage != "final", has_matrix=has_matrix)
        return cls(stage, named, view, list(tiles))


class WhatIfSession:
    """Simulates the changes that a user tries on the `netsim serve` page, and renders the HTML.

    It keeps the unchanged scenario and its result as the baseline for comparison. Only
    `read_file_change_token` may be called while another method is running.
    """

    def __init__(self, *files: str) -> None:
        self._files = files
        self._watched_files = list(files)
        self._revision = ""
        self._original: Scenario | None = None
        self._baseline: _Summary | None = None
        self._models = ModelCache()

    def read_file_change_token(self) -> str:
        """Return a text that changes whenever the file, or a file that it names, is saved."""
        states = []
        for file in sorted(self._watched_files):
            with suppress(OSError):
                status = os.stat(file)
                # A copy can be older than the file that it replaces.
                states.append((status.st_mtime_ns, status.st_size))
        return hashlib.blake2b(repr(states).encode(), digest_size=8).hexdigest()

    def render_page(self) -> str:
        """Return the page with its controls, or with the problems of the file if it is invalid."""
        try:
            controls = list_controls(self._load_unmodified_scenario())
            error = ""
        except ScenarioError as problem:
            controls = {}
            error = str(problem)
            named = {each.file for each in problem.problems if os.path.isfile(each.file)}
            self._watched_files = list({*self._watched_files, *named})
        return load_template("what_if/page.html.j2").render(
            title=os.path.basename(self._files[0]),
            controls=group_by_key(((x.section, x.subject), x) for x in controls.values()),
            error=error,
            revision=self.read_file_change_token(),
            version=get_versions()["netsim"],
        )

    def answer(self, question: Question, cancel: threading.Event, publish: Publish) -> None:
        """Simulate the scenario with the changes in `question`, and send HTML updates to the page.

        `publish` receives a quick preview, then partial results, and then the final result or an
        error. Setting `cancel` stops the simulation.
        """
        if cancel.is_set():
            return
        try:
            with stop_simulations_on_event(cancel), suppress(Interrupted):
                question = question.follow_file(self._load_unmodified_scenario())
                state = question.model_dump(exclude={"size_group"})
                publish({"state": state, "html": _render("trial", question=question)})
                self._answer(question, cancel, publish)
        except NetsimError as error:
            publish({"stage": "error", **_describe_error(error, question)})

    def _load_unmodified_scenario(self) -> Scenario:
        if self._original is None or self._revision != self.read_file_change_token():
            self._original = self._baseline = None
            self._models = ModelCache()  # A host profile may have changed.
            scenario = load(self._files)
            folder = os.path.dirname(self._files[0])
            named = (os.path.join(folder, name) for name in (*scenario.stack, *scenario.env_file))
            self._watched_files = [*self._files, *scenario.base_files, *named]
            self._revision = self.read_file_change_token()
            self._original = scenario
        return self._original

    def _answer(self, question: Question, cancel: threading.Event, publish: Publish) -> None:
        original = self._load_unmodified_scenario()
        changes = overrides = question.to_overrides(self._files, original)
        scenario = original if changes == Overrides() else load(self._files, changes)
        factor = compute_load_factor(original, changes)
        publish({"texts": _list_changed_texts(original, scenario), "load_factor": factor})

        def show(result: ResultData, stage: Stage) -> None:
            if cancel.is_set():  # The result may be incomplete.
                return
            summary = _Summary.from_result(result, stage)
            if overrides == Overrides() and not self._has_final_baseline():
                self._baseline = summary
            html = _render("summary", "details", summary=summary, can_apply=True)
            if stage != "partial" or not question.action:
                html |= _render_picture(result, stage)
            publish({"stage": stage, "html": html | self._render_baseline(overrides)})

        if question.action is None:
            show(self._simulate_preview(scenario, factor), "preview")
        else:
            add_event = partial(
                add_what_if_fault_or_operation, self._files, changes, question.action
            )
            overrides = add_event()
            scenario = load(self._files, overrides)
            show(run(scenario, runs=1, effort="verdict"), "preview")
            overrides = add_event(is_preview=False)
            scenario = load(self._files, overrides)
        if cancel.is_set():
            return
        publish({"html": self._render_changes(changes, overrides)})
        if self._baseline is None and not cancel.is_set():
            self._set_baseline(self._simulate_preview(original, 1.0), "preview", cancel)
            publish({"html": self._render_baseline(overrides)})
        if cancel.wait(DEBOUNCE_BEFORE_FULL_RUN_S):
            return
        if question.action is None and (scenario.faults or scenario.operations):
            publish({"html": _render_picture(run(scenario, runs=1, effort="verdict"), "preview")})
        gc.collect()  # Finished runs are reference cycles that hold large arrays.
        if question.size_group is not None:
            publish({"html": self._render_min_node_count(changes, question.size_group)})
        progress = ProgressCallbacks(on_partial_result=lambda each: show(each, "partial"))
        # The matrix would give the action a second set of figures, from another run.
        has_matrix = False if question.action else None
        show(run(scenario, progress=progress, failure_matrix=has_matrix), "final")
        if not self._has_final_baseline() and not cancel.is_set():
            self._set_baseline(run(original), "final", cancel)
            publish({"html": self._render_baseline(overrides)})

    def _simulate_preview(self, scenario: Scenario, load_factor: float) -> ResultData:
        period = choose_preview_period(self._load_unmodified_scenario(), load_factor, self._models)
        return simulate_preview(scenario, period, self._models)

    def _has_final_baseline(self) -> bool:
        return self._baseline is not None and self._baseline.stage == "final"

    def _set_baseline(self, result: ResultData, stage: Stage, cancel: threading.Event) -> None:
        if not cancel.is_set():  # The result is complete.
            self._baseline = _Summary.from_result(result, stage)

    def _render_baseline(self, overrides: Overrides) -> dict[str, str]:
        return _render("baseline", summary=self._baseline, is_changed=overrides != Overrides())

    def _render_changes(self, changes: Overrides, overrides: Overrides) -> dict[str, str]:
        """Render the patch of `changes`, and the flags of `overrides`, which add the action."""
        flags = [] if overrides.load == 1 else ["--load", f"{overrides.load:.9g}x"]
        if overrides.load_rps is not None:
            flags += ["--load", f"{format_decimal(overrides.load_rps, 9)}/s"]
        for path, text in overrides.set.items():
            flags += ["--set", f"{path}={text}"]
        if overrides != changes:
            flags.append("--no-failure-matrix")
        edits = None
        if changes != Overrides():
            edits = edit_files(self._files, self._load_unmodified_scenario(), changes)
        files = quote_arguments(*self._files)
        return _render("changes", file=files, flags=quote_arguments(*flags), edits=edits)

    def _render_min_node_count(self, overrides: Overrides, group: str) -> dict[str, str]:
        found = plan(
            self._files,
            PlanQuestion(max_load=None, min_nodes=group, n_plus=1),
            thresholds=(),
            overrides=overrides,
            search=SearchOptions(),
            execution=Execution(),
            progress=ProgressCallbacks(),
        )
        return _render("sizing", plan=found, wording=plan_wording)


def _render_picture(result: ResultData, stage: Stage) -> dict[str, str]:
    """Render the map, and the steps of a preview. Means need not be in a possible order."""
    # A node needs a unique name to be crashed, even if netsim has made it up.
    named = copy_result_with_node_hostnames(result, names_assumed_nodes=True)
    parts = ("map", "playback") if stage == "preview" else ("map",)
    figures = {"map": NetworkMap(named), "has_lost_data": has_lost_data(result)}
    recovered_at_s = find_recovery_time_s(result)
    return _render(*parts, result=named, stage=stage, recovered_at_s=recovered_at_s, **figures)


def _list_changed_texts(original: Scenario, changed: Scenario) -> dict[str, str]:
    """Return what the controls now show, if that differs from the file, as after a new machine."""
    old = list_controls(original)
    controls = (x for x in list_controls(changed).values() if x.path in old and x.kind != "load")
    return {
        x.path: x.text
        for x in controls
        if (x.text, x.is_assumed) != (old[x.path].text, old[x.path].is_assumed)
    }


def _describe_error(error: NetsimError, question: Question) -> dict[str, Any]:
    """Return the problems that belong to a control by its path, and the others as HTML."""
    errors = {}
    others = [] if isinstance(error, ScenarioError) else [str(error)]
    for problem in error.problems if isinstance(error, ScenarioError) else ():
        path = find_control_of_problem(problem, question.typed)
        if path is None:
            others.append(problem.text())
        else:
            errors[path] = to_sentence("; ".join(filter(None, (problem.message, problem.help))))
    return {"errors": errors, "html": _render("problem", text="\n".join(others))}


def _render(*parts: str, **context: Any) -> dict[str, str]:
    """Render parts of the page. Each has a template that is named after its element's ID."""
    return {part: load_template(f"what_if/{part}.html.j2").render(context) for part in parts}
