"""Runs netsim on one input in a child process and classifies the outcome.

netsim must either process an input or reject it with an error message. Anything else is a failure:
a traceback, a hang, excessive memory use, an invalid result, a violation in the checked build, or a
difference between the engines.
"""

from __future__ import annotations

import json
import math
import multiprocessing
import signal
import tempfile
import traceback
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import psutil

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import EngineError, ResultError
from netsim.importers.stack.importer import import_parsed_stack
from netsim.importers.stack.loader import parse_stack
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelError
from netsim.report.ci.annotations import render_sarif
from netsim.report.ci.junit import render_junit
from netsim.report.html.run_page import render_run as render_html
from netsim.report.text.markdown import render_run_markdown
from netsim.report.text.terminal import render_run
from netsim.results.io import load_result
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.flow.supported_keys import find_unsupported_scenario_setting
from netsim.simulation.runner.workload_size import estimate_workload_size

MAX_CPU_S = 60
#: The memory that an input may use in addition to what the process has at its start.
MAX_EXTRA_MEMORY_BYTES = 4 << 30
#: Catches blocked processes, which use no CPU time. It is generous to allow for busy machines.
MAX_WALL_S = 20.0 * MAX_CPU_S
#: Scenarios with more events are skipped.
MAX_EVENTS = 1e6
#: The reference engine is about 100 times slower, so it runs only the smallest scenarios.
MAX_REFERENCE_EVENTS = 5e3
#: Rendering takes longer than most simulations, so only one result in this many is rendered.
RENDER_INTERVAL = 7
QUANTILES = ("p50", "p90", "p95", "p99", "p999", "max")


@dataclass(frozen=True, slots=True)
class FuzzOutcome:
    """The outcome of one input.

    Attributes:
        status: `accepted`, `rejected`, `too large` or `failure`.
        signature: A short text that is equal for all inputs that hit the same bug.
        detail: The error message or traceback.
    """

    status: str
    signature: str = ""
    detail: str = ""


class InvalidResultError(AssertionError):
    """A result violates an invariant."""


def run_isolated(kind: str, text: str, folder: Path) -> FuzzOutcome:
    """Run netsim on an input in a child process.

    Args:
        kind: A key of `FUZZ_TARGETS`.
        text: The content of the file.
        folder: The directory that relative paths in the file refer to.
    """
    context = multiprocessing.get_context("fork")  # The child inherits the loaded engine.
    receiver, sender = context.Pipe(duplex=False)
    process = context.Process(
        target=_run_target_in_child, args=(sender, kind, text, folder), daemon=True
    )
    process.start()
    sender.close()
    try:
        if not receiver.poll(MAX_WALL_S):
            process.kill()
            return FuzzOutcome("failure", "hang", f"still running after {MAX_WALL_S:g} s")
        outcome: FuzzOutcome = receiver.recv()
        return outcome
    except EOFError:
        process.join()
        if process.exitcode == -signal.SIGXCPU:
            return FuzzOutcome("failure", "hang", f"still running after {MAX_CPU_S} s of CPU time")
        return FuzzOutcome("failure", f"exited with code {process.exitcode}")
    finally:
        process.join()
        receiver.close()


def _run_target_in_child(sender: Connection, kind: str, text: str, folder: Path) -> None:
    import resource  # Windows lacks it, and tests import this module.

    resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_S, resource.getrlimit(resource.RLIMIT_CPU)[1]))
    hard_limit = resource.getrlimit(resource.RLIMIT_AS)[1]
    resource.setrlimit(
        resource.RLIMIT_AS,
        (psutil.Process().memory_info().vms + MAX_EXTRA_MEMORY_BYTES, hard_limit),
    )
    try:
        outcome = FUZZ_TARGETS[kind](text, folder)
    except (ScenarioError, ModelError, EngineError, ResultError) as error:
        outcome = FuzzOutcome("rejected", detail=str(error))
    except InvalidResultError as error:
        outcome = FuzzOutcome("failure", str(error).partition(":")[0], str(error))
    except Exception as error:  # These are the bugs that the fuzzer looks for.
        frames = [
            frame
            for frame in traceback.extract_tb(error.__traceback__)
            if "netsim" in frame.filename
        ]
        location = f"{Path(frames[-1].filename).name} {frames[-1].name}" if frames else "?"
        outcome = FuzzOutcome(
            "failure", f"{type(error).__name__} in {location}", traceback.format_exc(limit=-6)
        )
    sender.send(outcome)


def _load_scenario_and_model(text: str, folder: Path) -> tuple[Scenario, Model]:
    """Load a scenario and build its model, ignoring any exceeded limits."""
    parsed = loads(text, source=str(folder / "fuzzed.yaml"))
    if any(limit.status == "exceeded" for limit in check_limits(build_model(parsed, audit=True))):
        parsed.ignore_limits()
    return parsed, build_model(parsed)


def validate_scenario(text: str, folder: Path) -> FuzzOutcome:
    """Load and validate a scenario without simulating it."""
    _load_scenario_and_model(text, folder)
    return FuzzOutcome("accepted")


def simulate_scenario(text: str, folder: Path) -> FuzzOutcome:
    """Simulate a scenario on every engine that supports it and check the results."""
    parsed, model = _load_scenario_and_model(text, folder)
    unsupported_key = find_unsupported_scenario_setting(parsed)
    handled_resource_event_count = estimate_workload_size(model)["event"]
    if handled_resource_event_count > MAX_EVENTS:
        return FuzzOutcome("too large")
    exact_engines = ["fast", "checked"]
    if handled_resource_event_count <= MAX_REFERENCE_EVENTS:
        exact_engines.append("reference")
    documents = {}
    for engine in exact_engines + ([] if unsupported_key else ["flow"]):
        result = netsim.run(parsed, seed=7, runs=1, engine=engine, effort="verdict")
        documents[engine] = result.to_dict()
        for violation in find_invariant_violations(result.to_dict()):
            raise InvalidResultError(f"{engine}: {violation}")
        if len(text) % RENDER_INTERVAL == 0:
            _render_all_formats(result)
    compiled, *others = (format_simulated_sections(documents[name]) for name in exact_engines)
    for engine, other in zip(exact_engines[1:], others, strict=True):
        if compiled != other:
            raise InvalidResultError(
                f"the fast and {engine} engines disagree: "
                + _describe_first_difference(compiled, other)
            )
    return FuzzOutcome("accepted")


def import_stack_file(text: str, folder: Path) -> FuzzOutcome:
    """Import a stack file and format the generated scenario."""
    import_parsed_stack(parse_stack([(str(folder / "docker-stack.yml"), text)], {})).to_yaml()
    return FuzzOutcome("accepted")


def _parse_result(text: str) -> Any:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / "result.json"
        file.write_text(text, encoding="utf-8")
        return load_result(file)


def render_result_file(text: str, folder: Path) -> FuzzOutcome:
    """Load a result file and render it in every format."""
    _render_all_formats(_parse_result(text))
    return FuzzOutcome("accepted")


def summarize_result_file(text: str, folder: Path) -> FuzzOutcome:
    """Load a result file and render only the terminal summary."""
    render_run(_parse_result(text))
    return FuzzOutcome("accepted")


FUZZ_TARGETS: Mapping[str, Callable[[str, Path], FuzzOutcome]] = {
    "scenario": simulate_scenario,
    "stack": import_stack_file,
    "result": render_result_file,
    "scenario read": validate_scenario,
    "stack read": import_stack_file,
    "result read": summarize_result_file,
}


def _render_all_formats(result: Any) -> None:
    for render in (render_run, render_html, render_run_markdown, render_sarif, render_junit):
        render(result)


def find_invariant_violations(data: Mapping[str, Any]) -> Iterator[str]:
    """Yield each invariant that a result violates, as `signature: details`."""
    yield from _find_non_finite_numbers(data, "")
    for name, workload in data["workloads"].items():
        if workload["completed"] + workload["failed"] > workload["sent"]:
            yield f"more requests ended than were sent: {name}"
        if sum(workload["errors"].values()) != workload["failed"]:
            yield f"error counts do not sum to the failed requests: {name}"
        quantiles_s = [
            workload["latency_s"][key]["value"]
            for key in QUANTILES
            if workload["latency_s"].get(key)
        ]
        quantiles_s = [value for value in quantiles_s if value is not None]
        if any(a > b * (1 + 1e-9) for a, b in zip(quantiles_s, quantiles_s[1:], strict=False)):
            yield f"quantiles are out of order: {name} {quantiles_s}"
        if min([workload["sent"], workload["completed"], workload["failed"], *quantiles_s]) < 0:
            yield f"negative count or latency: {name}"
        if not 0 <= (workload["error_rate"]["value"] or 0.0) <= 1 + 1e-9:
            yield f"error rate out of range: {name}"
    for name, usage in data["resources"].items():
        utilization = usage["utilization"]["value"] or 0.0
        if not 0 <= utilization <= 1 + 1e-6 or usage["drops"] < 0:
            yield f"utilization or drops out of range: {name} {utilization}"


def _find_non_finite_numbers(data: Any, path: str) -> Iterator[str]:
    if isinstance(data, dict | list):
        items = data.items() if isinstance(data, dict) else enumerate(data)
        for key, value in items:
            yield from _find_non_finite_numbers(value, f"{path}.{key}")
    elif isinstance(data, float) and not math.isfinite(data):
        yield f"non-finite number: {path}"


def format_simulated_sections(data: Mapping[str, Any]) -> str:
    """Return the sections of a result that must be identical on all exact engines, as JSON."""
    keys = ("workloads", "resources", "failovers", "timeline", "services")
    return json.dumps({key: data.get(key) for key in keys}, sort_keys=True)


def _describe_first_difference(first: str, other: str) -> str:
    index = next(
        (k for k, (a, b) in enumerate(zip(first, other, strict=False)) if a != b),
        min(len(first), len(other)),
    )
    window = slice(max(0, index - 120), index + 40)
    return f"...{first[window]}... and ...{other[window]}..."
