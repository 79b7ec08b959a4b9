"""Answers the what-if questions about one file, and renders each stage of an answer as HTML."""

from __future__ import annotations

import gc
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.loading import load
from netsim.analysis.plan.planner import SearchOptions
from netsim.analysis.plan.result import PlanQuestion
from netsim.analysis.plan.search import plan
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.recommend.patch import Patcher, convert_overrides_to_changes
from netsim.analysis.run import run
from netsim.analysis.what_if.controls import build_overrides, list_adjustable_settings
from netsim.analysis.what_if.stages import Action, add_what_if_fault_or_operation, simulate_preview
from netsim.core.errors import Interrupted, NetsimError
from netsim.core.interrupt import stop_simulations_on_event
from netsim.core.portability import quote_arguments
from netsim.core.units import format_decimal
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.html.network_map import NetworkMap
from netsim.report.html.page import load_template
from netsim.report.html.tiles import StatTile, list_run_tiles
from netsim.report.presentation import build_run_view
from netsim.report.presentation.view import RunView
from netsim.report.text import plan as plan_wording
from netsim.results.result import ResultData
from netsim.results.versions import get_versions
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

#: The full simulation starts once no new question has arrived for this long.
DEBOUNCE_BEFORE_FULL_RUN_S = 0.25
#: `preview` is one short run, `partial` lacks some sections, and `final` equals `netsim run`.
Stage = Literal["preview", "partial", "final"]
#: Receives new HTML by the ID of the element to put it in, and the `stage` of the answer.
Publish = Callable[[dict[str, str]], None]


class Question(BaseModel):
    """What the page asks.

    Attributes:
        values: The changed settings, by the path of their control.
        action: A crash, drain or deploy to play.
        size_group: A node group whose minimum size with one node down is wanted.
    """

    model_config = ConfigDict(extra="forbid", allow_inf_nan=False)

    values: dict[str, float | str | None] = {}
    action: Action | None = None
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
        return cls(
            stage, named, view, list(list_run_tiles(named, view, is_pending=stage != "final"))
        )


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

    def read_file_change_token(self) -> str:
        """Return a text that changes whenever the file, or a file that it names, is saved."""
        times_ns = []
        for file in self._watched_files:
            with suppress(OSError):
                times_ns.append(os.stat(file).st_mtime_ns)
        return str(max(times_ns, default=0))

    def render_page(self) -> str:
        """Return the page with its controls, or with the problems of the file if it is invalid."""
        try:
            scenario = self._load_unmodified_scenario()
            error = ""
        except ScenarioError as problem:
            scenario = None
            error = str(problem)
            named = {each.file for each in problem.problems if os.path.isfile(each.file)}
            self._watched_files = list({*self._watched_files, *named})
        return load_template("what_if/page.html.j2").render(
            title=os.path.basename(self._files[0]),
            controls=list(list_adjustable_settings(scenario)) if scenario else [],
            assumed={".".join(map(str, each.path)) for each in scenario.assumptions}
            if scenario
            else set(),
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
                self._answer(question, cancel, publish)
        except NetsimError as error:
            publish({"stage": "error", **_render("problem", text=str(error))})

    def _load_unmodified_scenario(self) -> Scenario:
        if self._original is None or self._revision != self.read_file_change_token():
            self._original = self._baseline = None
            scenario = load(self._files)
            folder = os.path.dirname(self._files[0])
            named = (os.path.join(folder, name) for name in (*scenario.stack, *scenario.env_file))
            self._watched_files = [*self._files, *named]
            self._revision = self.read_file_change_token()
            self._original = scenario
        return self._original

    def _answer(self, question: Question, cancel: threading.Event, publish: Publish) -> None:
        original = self._load_unmodified_scenario()
        overrides = build_overrides(original, question.values)
        scenario = load(self._files, overrides)

        def show(result: ResultData, stage: Stage, *parts: str) -> None:
            if cancel.is_set():  # The result may be incomplete.
                return
            summary = _Summary.from_result(result, stage)
            if overrides == Overrides() and not self._has_final_baseline():
                self._baseline = summary
            html = _render("summary", "details", summary=summary)
            if parts:
                named = summary.result
                html |= _render(*parts, result=named, stage=stage, map=NetworkMap(named))
            publish({"stage": stage, **html, **self._render_baseline(overrides)})

        if question.action is None:
            publish(self._render_changes(overrides))
            show(simulate_preview(scenario), "preview", "map", "playback")
        else:
            overrides = add_what_if_fault_or_operation(self._files, overrides, question.action)
            publish(self._render_changes(overrides))
            scenario = load(self._files, overrides)
            show(run(scenario, runs=1, effort="verdict"), "preview", "map", "playback")
        if self._baseline is None and not cancel.is_set():
            self._set_baseline(simulate_preview(original), "preview", cancel)
            publish(self._render_baseline(overrides))
        if cancel.wait(DEBOUNCE_BEFORE_FULL_RUN_S):
            return
        gc.collect()  # Finished runs are reference cycles that hold large arrays.
        if question.size_group is not None:
            publish(self._render_min_node_count(question, question.size_group))
        parts = () if question.action else ("map",)
        progress = ProgressCallbacks(on_partial_result=lambda each: show(each, "partial", *parts))
        show(run(scenario, progress=progress), "final", *parts)
        if not self._has_final_baseline() and not cancel.is_set():
            self._set_baseline(run(original), "final", cancel)
            publish(self._render_baseline(overrides))

    def _has_final_baseline(self) -> bool:
        return self._baseline is not None and self._baseline.stage == "final"

    def _set_baseline(self, result: ResultData, stage: Stage, cancel: threading.Event) -> None:
        if not cancel.is_set():  # The result is complete.
            self._baseline = _Summary.from_result(result, stage)

    def _render_baseline(self, overrides: Overrides) -> dict[str, str]:
        return _render("baseline", summary=self._baseline, is_changed=overrides != Overrides())

    def _render_changes(self, overrides: Overrides) -> dict[str, str]:
        """Render the command-line options and the stack override file that apply `overrides`.

        Return the HTML by the ID of its element on the page.
        """
        flags = [] if overrides.load == 1 else ["--load", f"{overrides.load:.9g}x"]
        if overrides.load_rps is not None:
            flags += ["--load", f"{format_decimal(overrides.load_rps, 9)}/s"]
        for path, text in overrides.set.items():
            flags += ["--set", f"{path}={text}"]
        diff = ""
        manual = []
        if overrides.set:
            # The load is a question to netsim, and no change to the deployment.
            values = overrides.filter_by_top_key(("load",), invert=True).set
            changes = convert_overrides_to_changes(load(self._files, overrides), values)
            patcher = Patcher(self._load_unmodified_scenario())
            diff = patcher.build_patch(changes).format_excerpt()
            manual = [key for each in patcher.edit(changes).manual for key in each.cli_overrides]
        files = quote_arguments(*self._files)
        return _render(
            "changes", file=files, flags=quote_arguments(*flags), diff=diff, manual=manual
        )

    def _render_min_node_count(self, question: Question, group: str) -> dict[str, str]:
        found = plan(
            self._files,
            PlanQuestion(max_load=None, min_nodes=group, n_plus=1),
            thresholds=(),
            overrides=build_overrides(self._load_unmodified_scenario(), question.values),
            search=SearchOptions(),
            execution=Execution(),
            progress=ProgressCallbacks(),
        )
        return _render("sizing", plan=found, wording=plan_wording)


def _render(*parts: str, **context: Any) -> dict[str, str]:
    """Render parts of the page. Each has a template that is named after its element's ID."""
    return {part: load_template(f"what_if/{part}.html.j2").render(context) for part in parts}
