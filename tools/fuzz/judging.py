"""What netsim does with a file: it answers, it refuses with a message, or there is a fault to mend.

A fault is a traceback, a hang, too much memory, an impossible number, a lost request, or engines that disagree where they must not.
"""

from __future__ import annotations

import json
import math
import multiprocessing
import resource
import traceback
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path
from signal import SIGXCPU
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.scenario.schema.root import Scenario

#: A file may take so much processor time and so much memory beside what Python takes at its start.
MAX_S, MAX_BYTES = 60, 4 << 30
#: Who waits for something that never comes takes no processor time. Others on this machine make all slower.
MAX_WAITING_S = 20.0 * MAX_S
#: Larger runs are left out, and plain Python does the small ones alone: it takes a hundred times as long.
MAX_VISITS, MAX_PLAIN_VISITS = 1e6, 5e3
#: Pages take longer than most runs: one of so many results is shown.
SHOWN_EACH = 7
QUANTILES = ("p50", "p90", "p95", "p99", "p999", "max")


@dataclass(frozen=True, slots=True)
class Verdict:
    """What came of a file. ``end``: ``answered``, ``refused``, ``too large`` or ``fault``; ``what``: the same for the same fault, however the
    file looks; ``detail``: more for people."""

    end: str
    what: str = ""
    detail: str = ""


class Impossible(AssertionError):
    """A result that cannot be."""


def judge(kind: str, text: str, folder: Path) -> Verdict:
    """Give a file to netsim in a process of its own. ``kind``: one of `KINDS`; ``folder``: where relative paths in it begin."""
    context = multiprocessing.get_context("fork")  # the engine is loaded once, by the parent
    ours, theirs = context.Pipe(duplex=False)
    process = context.Process(target=_inside, args=(theirs, kind, text, folder), daemon=True)
    process.start()
    theirs.close()
    try:
        if not ours.poll(MAX_WAITING_S):
            process.kill()
            return Verdict("fault", "hang", f"no end after {MAX_WAITING_S:g} s")
        verdict: Verdict = ours.recv()
        return verdict
    except EOFError:
        process.join()
        if process.exitcode == -SIGXCPU:
            return Verdict("fault", "hang", f"no end after {MAX_S} s of processor time")
        return Verdict("fault", f"died with {process.exitcode}")
    finally:
        process.join()
        ours.close()


def _inside(told: Connection, kind: str, text: str, folder: Path) -> None:
    from netsim.core.errors import EngineError, ResultError
    from netsim.network.model.problems import ModelError
    from netsim.scenario.problems import ScenarioError

    resource.setrlimit(resource.RLIMIT_CPU, (MAX_S, resource.getrlimit(resource.RLIMIT_CPU)[1]))
    most = resource.getrlimit(resource.RLIMIT_AS)[1]
    resource.setrlimit(resource.RLIMIT_AS, (_mapped_bytes() + MAX_BYTES, most))
    try:
        verdict = KINDS[kind](text, folder)
    except (ScenarioError, ModelError, EngineError, ResultError) as error:
        verdict = Verdict("refused", detail=str(error))
    except Impossible as error:
        verdict = Verdict("fault", str(error).partition(":")[0], str(error))
    except Exception as error:  # every other one is what we look for
        frames = [
            one for one in traceback.extract_tb(error.__traceback__) if "netsim" in one.filename
        ]
        place = f"{Path(frames[-1].filename).name} {frames[-1].name}" if frames else "?"
        verdict = Verdict(
            "fault", f"{type(error).__name__} in {place}", traceback.format_exc(limit=-6)
        )
    told.send(verdict)


def _mapped_bytes() -> int:
    return int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()


def _set_up(text: str, folder: Path) -> tuple[Scenario, Model]:
    """Read, checked, and whatever limits it exceeds."""
    from netsim.analysis.loading import loads
    from netsim.network.build import build_model
    from netsim.network.limits import check_limits

    parsed = loads(text, source=str(folder / "fuzzed.yaml"))
    if any(limit.status == "exceeded" for limit in check_limits(build_model(parsed, audit=True))):
        parsed.ignore_limits()
    return parsed, build_model(parsed)


def scenario_read(text: str, folder: Path) -> Verdict:
    """As far as it goes without simulating."""
    _set_up(text, folder)
    return Verdict("answered")


def scenario(text: str, folder: Path) -> Verdict:
    """Read, checked, and run on all engines that take it."""
    from netsim.analysis.run import run
    from netsim.simulation.analytic.supported_keys import find_unsupported_key
    from netsim.simulation.runner.workload_size import estimate_workload_size

    parsed, model = _set_up(text, folder)
    unfit = find_unsupported_key(parsed)
    visits = estimate_workload_size(model)["event"]
    if visits > MAX_VISITS:
        return Verdict("too large")
    plain = ("reference",) if visits <= MAX_PLAIN_VISITS else ()
    told = {}
    for engine in ("fast", *plain) + (() if unfit else ("flow",)):
        result = run(parsed, seed=7, runs=1, engine=engine, advice="none")
        told[engine] = result.to_dict()
        for wrong in impossible(result.to_dict()):
            raise Impossible(f"{engine}: {wrong}")
        if len(text) % SHOWN_EACH == 0:
            _shown(result)
    compiled, *others = (
        json.dumps(_numbers(told[engine]), sort_keys=True) for engine in ("fast", *plain)
    )
    for other in others:
        if compiled != other:
            raise Impossible("compiled and plain disagree: " + _first_difference(compiled, other))
    return Verdict("answered")


def stack(text: str, folder: Path) -> Verdict:
    """A stack file, read and completed with guesses."""
    from netsim.importers.stack.call_graph import infer_calls
    from netsim.importers.stack.draft import draft_scenario
    from netsim.importers.stack.finding_log import FindingLog
    from netsim.importers.stack.lint import lint_stack
    from netsim.importers.stack.loader import parse_stack
    from netsim.importers.stack.translate import StackTranslator
    from netsim.importers.stack.writer import format_blocks, join_blocks

    name = str(folder / "docker-stack.yml")
    read = parse_stack([(name, text)], {})
    read.reading()
    graph = infer_calls(read)
    lint_stack(read, graph)
    translation = StackTranslator(read, FindingLog())
    translation.translate_services()
    join_blocks(format_blocks(draft_scenario(read, translation, graph), [name], []))
    return Verdict("answered")


def _result(text: str) -> Any:
    import tempfile

    from netsim.results.io import load_result

    with tempfile.TemporaryDirectory() as made:
        file = Path(made) / "result.json"
        file.write_text(text, encoding="utf-8")
        return load_result(file)


def result(text: str, folder: Path) -> Verdict:
    """Somebody else's ``result.json``, shown in all forms."""
    _shown(_result(text))
    return Verdict("answered")


def result_read(text: str, folder: Path) -> Verdict:
    """The same, in the terminal alone."""
    from netsim.report.text.terminal import render_run

    render_run(_result(text))
    return Verdict("answered")


KINDS: Mapping[str, Callable[[str, Path], Verdict]] = {
    "scenario": scenario,
    "stack": stack,
    "result": result,
    "scenario read": scenario_read,
    "stack read": stack,
    "result read": result_read,
}


def _shown(value: Any) -> None:
    """All texts and pages of a result."""
    from netsim.report.ci.annotations import render_sarif
    from netsim.report.ci.junit import render_junit
    from netsim.report.html.run_page import render_run as render
    from netsim.report.text.markdown import render_run_markdown
    from netsim.report.text.terminal import render_run

    for show in (render_run, render, render_run_markdown, render_sarif, render_junit):
        show(value)


def impossible(data: Mapping[str, Any]) -> Iterator[str]:
    """What of a result cannot be, each as ``what: where and how``."""
    yield from _not_finite(data, "")
    for name, numbers in data["workloads"].items():
        if numbers["completed"] + numbers["failed"] > numbers["sent"]:
            yield f"more requests ended than were sent: {name}"
        if sum(numbers["errors"].values()) != numbers["failed"]:
            yield f"causes of errors are not all errors: {name}"
        known = [
            numbers["latency_s"][key]["value"] for key in QUANTILES if numbers["latency_s"].get(key)
        ]
        known = [value for value in known if value is not None]
        if any(a > b * (1 + 1e-9) for a, b in zip(known, known[1:], strict=False)):
            yield f"quantiles are out of order: {name} {known}"
        if min([numbers["sent"], numbers["completed"], numbers["failed"], *known]) < 0:
            yield f"a negative number: {name}"
        if not 0 <= (numbers["error_rate"]["value"] or 0.0) <= 1 + 1e-9:
            yield f"a share of errors beyond 1: {name}"
    for name, station in data["resources"].items():
        if not 0 <= (station["utilization"]["value"] or 0.0) <= 1 + 1e-6 or station["drops"] < 0:
            yield f"a station is used more than all the time: {name} {station['utilization']['value']}"


def _not_finite(data: Any, path: str) -> Iterator[str]:
    items = (
        data.items()
        if isinstance(data, dict)
        else enumerate(data)
        if isinstance(data, list)
        else ()
    )
    for key, value in items:
        yield from _not_finite(value, f"{path}.{key}")
    if isinstance(data, float) and not math.isfinite(data):
        yield f"a number that is none: {path}"


def _numbers(data: Mapping[str, Any]) -> dict[str, Any]:
    """What compiled and plain code have to agree on."""
    return {
        key: data.get(key)
        for key in ("workloads", "resources", "failovers", "timeline", "services")
    }


def _first_difference(one: str, other: str) -> str:
    at = next(
        (k for k, (a, b) in enumerate(zip(one, other, strict=False)) if a != b),
        min(len(one), len(other)),
    )
    return f"...{one[max(0, at - 120) : at + 40]}... and ...{other[max(0, at - 20) : at + 40]}..."
