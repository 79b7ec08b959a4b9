"""What a model says beside what was measured at a running swarm, each with its error, and what explains it where it is far off."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from netsim.core.old_formatting import quantity
from netsim.core.time_units import PS_PER_S
from netsim.importers.live.as_stack import strip_stack_prefixes
from netsim.importers.live.costs import compute_recorded_rps, fit_cpu_time
from netsim.importers.live.recording import Recording
from netsim.importers.live.usage import measure_service_usage, measure_usage
from netsim.importers.stack.assumption_comments import replace_assumptions
from netsim.results.io import REPORT_FILE, write_texts
from netsim.results.result import Result
from netsim.scenario.call_graph import count_requests_by_endpoint
from netsim.scenario.load_factor import scale_load
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.schema.root import Scenario

VERIFICATION = "verification.json"
#: Use of so little is nobody's concern, whatever share it is off by (cores).
FEW_CORES = 0.02
#: So many guesses are tried where something is far off, each at both ends; one explains it that leaves at most so much of the error.
MAX_TRIED, LEFT = 6, 0.75


@dataclass(frozen=True, slots=True)
class Row:
    """One number. ``unit``: cores, /s or s; ``ends``: the 95 % interval of the model's; ``error``: of the model, as a share of what was measured;
    ``judged``: whether it counts; ``guess``: what explains it best, if it is far off."""

    what: str
    unit: str
    model: float
    measured: float
    ends: tuple[float, float] | None = None
    judged: bool = True
    guess: str = ""

    @property
    def error(self) -> float:
        """0.1: the model says 10 % more than there is."""
        return self.model / self.measured - 1 if self.measured else float(self.model > 0)

    @property
    def texts(self) -> tuple[str, str, str, str]:
        """What it is, the model's number, the measured one, and the error."""
        model, measured = _text(self.model, self.unit), _text(self.measured, self.unit)
        return self.what, model, measured, f"{self.error:+.0%}" if self.judged else "-"

    def to_dict(self) -> dict[str, Any]:
        """As plain data."""
        return {
            "what": self.what,
            "unit": self.unit,
            "model": float(f"{self.model:.6g}"),
            "model_95": self.ends and [float(f"{end:.6g}") for end in self.ends],
            "measured": float(f"{self.measured:.6g}"),
            "error": round(self.error, 4),
            "judged": self.judged,
            "guess": self.guess or None,
        }


def _text(value: float, unit: str) -> str:
    return f"{value:.3g} cores" if unit == "cores" else quantity(value, unit)


@dataclass(frozen=True, slots=True)
class Verification:
    """A scenario beside a recording. ``within``: the largest error that passes (share); ``load_factor``: by how much the scenario's load was
    multiplied, None where nobody knows the requests of the time that was measured."""

    scenario: Scenario
    source: str
    within: float
    load_factor: float | None
    rows: Sequence[Row]
    manifest: Mapping[str, Any]

    @property
    def wrong(self) -> list[Row]:
        """What is further off."""
        return [row for row in self.rows if row.judged and abs(row.error) > self.within]

    @property
    def verdict(self) -> str:
        """All of it in a sentence."""
        judged, within = sum(row.judged for row in self.rows), f"{100 * self.within:g} %"
        if self.wrong:
            return f"{len(self.wrong)} of {judged} numbers are off by more than {within}."
        return f"All {judged} numbers are within {within}."

    @property
    def load(self) -> str:
        """With which load the model was run."""
        if self.load_factor is None:
            return "No file tells the requests of the time that was measured, so the scenario's own load was run"
        return f"The scenario was run with {self.load_factor:.3g} times its load, which is what came as the swarm was measured"

    def json(self) -> str:
        """``verification.json`` as text."""
        data = {
            "scenario": self.scenario.name,
            "against": self.source,
            "within": self.within,
            "load_factor": self.load_factor,
            "rows": [row.to_dict() for row in self.rows],
            "failed": len(self.wrong),
        }
        return json.dumps(data, indent=1, ensure_ascii=False, allow_nan=False) + "\n"

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write verification.json and report.html; their paths, the report last. Raises ``OSError``."""
        from netsim.report.html.verify_page import render

        return write_texts(directory, {VERIFICATION: self.json(), REPORT_FILE: render(self)})


def verify(
    scenario: Scenario,
    recording: Recording,
    source: str,
    within: float,
    simulate: Callable[[Scenario], Result],
) -> Verification:
    """Compare all that both know. ``source``: what the recording is called; ``within``: the largest error (share) for which no explanation is
    looked for. ``simulate`` is asked once, and again for guesses that may explain an error. Raises `ScenarioError`."""
    factor = _load_factor(scenario, recording)
    if factor is not None:
        scenario = scale_load(scenario, factor)
    result = simulate(scenario)
    rows = _rows(scenario, result, recording)
    known = [
        _by_chance(_by_its_cost(scenario, row), within)
        if row.judged and abs(row.error) > within
        else row
        for row in rows
    ]
    if any(row.judged and abs(row.error) > within and not row.guess for row in known):
        known = _by_trials(
            scenario, known, within, lambda one: _rows(one, simulate(one), recording)
        )
    return Verification(scenario, source, within, factor, known, result.data["manifest"])


def _load_factor(scenario: Scenario, recording: Recording) -> float | None:
    """By how much the load has to be multiplied to be that of the measurement; None where no file tells requests of that time."""
    rate = compute_recorded_rps(recording.swarm, recording.traffic)
    asked = sum(
        load.rate.points[0][1]
        for load in scenario.load.values()
        if load.from_ == "outside" and load.rate is not None
    )
    return rate / asked if rate and asked else None


def _rows(scenario: Scenario, result: Result, recording: Recording) -> list[Row]:
    rates: dict[str, float] = {}
    for name, load in scenario.load.items():
        served = (
            result.data["workloads"].get(name, {}).get("throughput_per_s", {}).get("value") or 0.0
        )
        for party, times in count_requests_by_endpoint(scenario, load.to, load.from_).items():
            rates[party] = rates.get(party, 0.0) + served * times
    return [
        *_services(scenario, rates, recording),
        *_nodes(scenario, result, rates, recording),
        *_users(scenario, result, recording),
    ]


def _idle(recording: Recording) -> dict[str, float]:
    """Cores that each task of a service uses without any request, by the service's full name: no model has them. Only where that is sure."""
    idle: dict[str, float] = {}
    if recording.traffic is None:
        return {}
    for full in recording.swarm.services:
        boxes = [box for box in recording.swarm.containers if box.service == full]
        cost = fit_cpu_time(boxes, recording.traffic)
        if cost is not None:
            idle[full] = cost.idle_cpus / len(boxes)
    return idle


def _services(scenario: Scenario, rates: dict[str, float], recording: Recording) -> Iterator[Row]:
    short, idle = (
        strip_stack_prefixes(recording.swarm, list(recording.swarm.services)),
        _idle(recording),
    )
    for full, use in measure_service_usage(recording.swarm).items():
        name = short.get(full, full)
        if rates.get(name):
            cores = rates[name] * scenario.services[name].work.cpu.mean / PS_PER_S
            tasks = max(use.containers, recording.swarm.running_tasks.get(full, 0))
            used = use.cores - tasks * idle.get(full, 0.0)
            yield Row(name, "cores", cores, used, None, max(cores, used) > FEW_CORES)


def _nodes(
    scenario: Scenario, result: Result, rates: dict[str, float], recording: Recording
) -> Iterator[Row]:
    """Use by containers of services that get requests: what others do by themselves no model has."""
    short, idle = (
        strip_stack_prefixes(recording.swarm, list(recording.swarm.services)),
        _idle(recording),
    )
    used: dict[str, float] = {}
    for box in recording.swarm.containers:
        use = measure_usage(box)
        if use is not None and rates.get(short.get(box.service, "")):
            used[box.host] = used.get(box.host, 0.0) + use.cores - idle.get(box.service, 0.0)
    for group, spec in scenario.nodes.items():
        for k in range(spec.count):
            name, real = f"{group}-{k + 1}", spec.hostname(group, k)
            share = result.data["nodes"].get(name, {}).get("cpu", {}).get("value")
            if real in used and share is not None:
                cores = share * spec.cores
                judged = max(cores, used[real]) > FEW_CORES
                ends = _ends(result.data["nodes"][name]["cpu"], spec.cores)
                yield Row(f"node {real}", "cores", cores, used[real], ends, judged)


def _users(scenario: Scenario, result: Result, recording: Recording) -> Iterator[Row]:
    traffic = recording.traffic
    outside = [name for name, load in scenario.load.items() if load.from_ == "outside"]
    if traffic is None or not outside:
        return
    workloads = [result.data["workloads"][name] for name in outside]
    rate = compute_recorded_rps(recording.swarm, traffic)
    if rate:
        served = sum(one["throughput_per_s"]["value"] or 0.0 for one in workloads)
        ends = _ends(workloads[0]["throughput_per_s"]) if len(outside) == 1 else None
        yield Row("requests", "/s", served, rate, ends)
    if traffic.latency_s and len(outside) == 1:
        away = 0.0 if traffic.is_client_side else way_s(scenario, outside[0])
        for name in ("p50", "p90", "p99"):
            value = workloads[0]["latency_s"][name]["value"]
            if value is not None and name in traffic.latency_s:
                ends = _ends(workloads[0]["latency_s"][name], less=away)
                yield Row(
                    f"latency {name}", "s", max(0.0, value - away), traffic.latency_s[name], ends
                )


def way_s(scenario: Scenario, load: str) -> float:
    """What the way from outside takes of an answer (s), of which a log at the entrance knows nothing: a round trip, and as many more as it takes to open a
    connection, if each request opens one."""
    opened = scenario.load[load].connection
    trips = 1 if opened.requests != 1 else 3 if opened.tls else 2
    return trips * scenario.outside.rtt / PS_PER_S


def _ends(
    estimate: Mapping[str, Any], times: float = 1.0, less: float = 0.0
) -> tuple[float, float] | None:
    if estimate.get("low") is None or estimate.get("high") is None:
        return None
    return max(0.0, times * estimate["low"] - less), max(0.0, times * estimate["high"] - less)


def _by_its_cost(scenario: Scenario, row: Row) -> Row:
    """What a request would have to cost at a service for its use to fit, if that is a guess."""
    own = [
        one
        for one in scenario.assumptions
        if one.path[:2] == ("services", row.what) and "work" in one.path
    ]
    if row.unit != "cores" or not own or not row.model:
        return row
    mean = scenario.services[row.what].work.cpu.mean * row.measured / row.model / PS_PER_S
    return replace(
        row,
        guess=f"{format_key_path(own[0].path)} is guessed as {own[0].value}; {mean * 1000:.3g}ms would fit",
    )


def _by_chance(row: Row, within: float) -> Row:
    """Where the interval of the model's number reaches what would pass, nobody knows yet whether it is off."""
    if row.guess or row.ends is None:
        return row
    low, high = (end / row.measured - 1 if row.measured else 0.0 for end in row.ends)
    if low > within or high < -within:
        return row
    return replace(row, guess="this may be chance: more --replications would tell")


def _by_trials(
    scenario: Scenario, rows: list[Row], within: float, rows_of: Callable[[Scenario], list[Row]]
) -> list[Row]:
    """Each guess at both of its ends: the one that leaves least of an error explains it best."""
    best: dict[str, tuple[float, str]] = {}
    for guess in [one for one in scenario.assumptions if one.low != one.high][:MAX_TRIED]:
        for end in {guess.low, guess.high} - {guess.value}:
            changed = replace_assumptions(scenario, {guess: end})
            try:
                tried = rows_of(changed) if changed is not None else []
            except ScenarioError:
                continue
            for row in tried:
                text = f"{format_key_path(guess.path)} is guessed as {guess.value}; with {end} this is off by {row.error:+.0%}"
                if row.what not in best or abs(row.error) < best[row.what][0]:
                    best[row.what] = abs(row.error), text
    explained = []
    for row in rows:
        if row.judged and abs(row.error) > within and not row.guess:
            left, text = best.get(row.what, (abs(row.error), ""))
            explains = left <= LEFT * abs(row.error)
            row = replace(row, guess=text if explains else "no guess in the scenario explains it")
        explained.append(row)
    return explained
