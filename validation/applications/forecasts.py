"""Compares the forecasts from recordings of real applications with load tests of them.

Usage: `python -m validation.applications.forecasts [--write]`

It prints the tables of README.md. With `--write`,
it replaces them in those files. It takes about ten minutes.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import pairwise
from pathlib import Path
from statistics import fmean
from typing import Any

import numpy as np

import netsim
from netsim.analysis.import_runs import remove_client_latency, simulate_imported_scenario
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.importers.live.api_models import ContainerStatsSample
from netsim.importers.live.cost_fit import CpuUsageAtLoad, fit_cpu_cost
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording, read_recording
from netsim.scenario.overrides import Overrides
from netsim.scenario.programs import identify_program
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.load import ArrivalRate
from tools.tables import format_table, write_table
from validation.applications.load_series import draw_arrivals
from validation.applications.program_costs import CONFIG

ROOT = Path(__file__).parents[2]
DATA = ROOT / "tests" / "data" / "lab"
#: The real clients ran on the same machine.
CLIENT_RTT = "{rtt: 50us}"
REQUESTS_PER_RUN, RUNS = 2000, 3
#: In a replay, the queues drain for this long after each slice of a load test.
PAUSE_S = 2
TOLERANCE_BY_PERCENTILE = {"p50": 0.25, "p99": 0.5}
CAPACITY_TOLERANCE = 0.15


@dataclass(frozen=True)
class Case:
    """An import of a real application.

    Attributes:
        title: The name in the tables.
        folder: The directory in tests/data/lab/applications.
        capacity_rps: The bounds of the measured breaking load, if it was measured.
        recording: The recording at a light load.
        second: A second recording, or the name of a load test that serves as one.
    """

    title: str
    folder: str
    capacity_rps: tuple[float, float] | None
    recording: str = "light"
    second: str | None = None


WORDPRESS = Case("WordPress", "wordpress", (6.9, 6.9))
ASSETS = Case("WordPress, 80% static files", "wordpress-assets", None)
EXPRESS = Case("Express", "express", (600, 600))
GITEA = Case("Gitea", "gitea", (5.8, 9.5))
COLD_START = replace(
    WORDPRESS, title="WordPress, recorded from a cold start", recording="cold-start"
)
ONE_RECORDING = (WORDPRESS, COLD_START, ASSETS, EXPRESS, GITEA)
#: The second load is the highest one measured below half the breaking load. Gitea has none.
TWO_RECORDINGS = (
    replace(WORDPRESS, second="2x"),
    replace(ASSETS, second="2x"),
    replace(EXPRESS, second="6x"),
)
RAMP = replace(EXPRESS, second="ramp")
#: The titles of the applications that validation/applications/load_series.py measured, by folder.
SERIES_TITLES = {
    "django": "Django",
    "node-red": "Node-RED",
    "roundcube": "Roundcube",
    "verdaccio": "Verdaccio",
    "datasette": "Datasette",
    "influxdb": "InfluxDB (blind)",
    "shaarli": "Shaarli (blind)",
    "devpi": "devpi (blind)",
}


def read_load_tests(folder: str) -> dict[str, dict[str, Any]]:
    """Return the measurements of an application at higher loads, by name."""
    lines = (DATA / "applications" / folder / "load-tests.jsonl").read_text().splitlines()
    return {row["name"]: row for row in map(json.loads, lines)}


def build_series_case(folder: str, second: str | None = "medium") -> Case:
    """Return the import of an application in `SERIES_TITLES`, by default from both recordings."""
    rps = fmean(read_load_tests(folder)["saturated"]["responses_per_s_by_step"])
    return Case(SERIES_TITLES[folder], folder, (rps, rps), second=second)


def convert_load_test_to_recording(light: SwarmRecording, test: dict[str, Any]) -> SwarmRecording:
    """Build the recording that `netsim record` would have made during a load test.

    The test has the same figures, request counts and the CPU time of each cgroup, every 2 s.
    """
    assert light.traffic is not None
    step_s = test["step_s"]
    containers = []
    for container in light.swarm.containers:
        cpu_s = np.cumsum([0, *test["cpus_by_step"][container.service.partition("_")[2]]]) * step_s
        samples = [ContainerStatsSample(k * step_s, each, 0, 0, 0) for k, each in enumerate(cpu_s)]
        containers.append(replace(container, samples=samples))
    counts = [round(rps * step_s) for rps in test["rps_by_step"]]
    traffic = replace(
        light.traffic,
        requests=sum(counts),
        connections=sum(counts),
        errors=test["failed"],
        start_s=0.0,
        step_s=step_s,
        counts=counts,
        latency_s=test["latency_s"],
        low_load_latency_s=None,  # A load test has no server's log to fit response times to.
    )
    return SwarmRecording(replace(light.swarm, containers=containers), traffic)


def read_recordings(case: Case) -> list[SwarmRecording]:
    """Return the recordings that a case imports."""
    folder = DATA / "applications" / case.folder
    light = read_recording(folder / case.recording)
    if case.second is None:
        return [light]
    if (folder / case.second).is_dir():
        return [light, read_recording(folder / case.second)]
    return [light, convert_load_test_to_recording(light, read_load_tests(case.folder)[case.second])]


@cache
def import_case(case: Case) -> str:
    """Return the scenario that `netsim import` writes for a case."""
    return import_swarm(read_recordings(case), simulate=simulate_imported_scenario).to_yaml()[0]


@cache
def forecast_capacity(case: Case) -> tuple[float, float, float]:
    """Return the maximum load that `netsim run` states and the ends of its range, in req/s."""
    summary = netsim.run(loads(import_case(case)), effort="quick", failure_matrix=False).summary
    assert summary.capacity is not None
    assert summary.range_per_s is not None
    return summary.capacity.rps.value or 0.0, summary.range_per_s.low, summary.range_per_s.high


@cache
def forecast_load(case: Case, rps: float) -> tuple[str, dict[str, float]]:
    """Return the verdict of a run at a request rate, and its latency percentiles in seconds."""
    values = {
        "load.users.rate": f"{rps}/s",
        "duration": f"{max(20, round(REQUESTS_PER_RUN / rps))}s",
    }
    scenario = loads(import_case(case), overrides=Overrides(values, {"outside": CLIENT_RTT}))
    result = netsim.run(scenario, runs=RUNS, effort="verdict")
    latency_s = result.workload_metrics["users"].latency_s
    return result.status, {key: latency_s[key].value or 0.0 for key in TOLERANCE_BY_PERCENTILE}


def replay_load_test(case: Case, test: dict[str, Any]) -> dict[str, float]:
    """Simulate the arrival times of a load test, and return the latency percentiles in seconds."""
    period_s = test["step_s"] + PAUSE_S
    times_ps = [
        round((index * period_s + offset_s) * PS_PER_S)
        for index, seed in enumerate(test["seeds"])
        for offset_s in draw_arrivals(test["rps"], test["step_s"], seed)
    ]
    # A constant rate of one request per gap puts an arrival at the end of each gap.
    points = [
        (time_ps, PS_PER_S / (end_ps - begin_ps))
        for begin_ps, end_ps in pairwise([0, *times_ps])
        for time_ps in (begin_ps + 1, end_ps)
    ]
    values = {
        ("load", "users", "rate"): ArrivalRate("constant", (*points, (times_ps[-1] + 1, 0.0))),
        ("duration",): len(test["seeds"]) * period_s * PS_PER_S,
        ("warmup",): 0,
        ("start",): "cold",
    }
    scenario = replace_values(remove_client_latency(loads(import_case(case))), values)
    latency_s = (
        netsim.run(scenario, runs=2 * RUNS, effort="verdict").workload_metrics["users"].latency_s
    )
    return {key: latency_s[key].value or 0.0 for key in TOLERANCE_BY_PERCENTILE}


def _format(number: float) -> str:
    return f"{float(f'{number:.3g}'):,g}"


def _format_error(predicted: float, measured: float, tolerance: float) -> str:
    error = predicted / measured - 1
    text = f"{error:+z.0%}" if error < 2 else f"{_format(error + 1)}x"
    return f"**{text}**" if abs(error) > tolerance else text


def _describe_loads(case: Case) -> str:
    return " and ".join(_format(each.compute_peak_rps() or 0) for each in read_recordings(case))


def _list_capacity_rows(cases: Sequence[Case]) -> Iterator[Sequence[str]]:
    for case in cases:
        if case.capacity_rps is None:
            continue
        value, low, high = forecast_capacity(case)
        least, most = case.capacity_rps
        if low <= least and most <= high:
            is_inside = "Yes"
        elif low <= most and least <= high:
            is_inside = "Partly"
        else:
            is_inside = "**No**"
        suffix = " (ramp)" if case.second == "ramp" else ""
        yield (
            case.title,
            _describe_loads(case) + suffix,
            _format(value),
            f"{_format(low)} to {_format(high)}",
            " to ".join(map(_format, dict.fromkeys(case.capacity_rps))),
            " to ".join(
                _format_error(value, each, CAPACITY_TOLERANCE)
                for each in dict.fromkeys((most, least))
            ),
            is_inside,
        )


def _list_latency_rows(cases: Sequence[Case]) -> Iterator[Sequence[str]]:
    for case in cases:
        for name, test in read_load_tests(case.folder).items():
            if not name[0].isdigit():
                continue
            verdict, latency_s = forecast_load(case, test["rps"])
            light = read_recordings(case)[0]
            utilization = max(
                fmean(cpus) / light.get_max_cpus_per_task(f"{light.swarm.namespaces[0]}_{service}")
                for service, cpus in test["cpus_by_step"].items()
            )
            cells = []
            for key, tolerance in TOLERANCE_BY_PERCENTILE.items():
                predicted_s = latency_s[key]
                measured_s = test["latency_s"][key]
                if not predicted_s:
                    cells += [f"timeouts / {_format(measured_s * 1e3)}", "**false overload**"]
                    continue
                cells += [
                    f"{_format(predicted_s * 1e3)} / {_format(measured_s * 1e3)}",
                    _format_error(predicted_s, measured_s, tolerance),
                ]
            load = _format(test["rps"]) + " (recorded)" * (name == case.second)
            failed = f"{test['failed'] / test['requests']:.0%}"
            last = [verdict, failed]
            if "seeds" in test:
                last = [
                    _format_error(replayed_s, test["latency_s"][key], TOLERANCE_BY_PERCENTILE[key])
                    for key, replayed_s in replay_load_test(case, test).items()
                ]
            yield case.title, load, f"{utilization:.0%}", *cells, *last


def _list_score_rows(cases: Sequence[Case]) -> Iterator[Sequence[str]]:
    """Count the loads within the target, for the forecast and for a repeated measurement."""
    for case in cases:
        tests = read_load_tests(case.folder)
        points = [test for name, test in tests.items() if name[0].isdigit()]
        forecasts = [(forecast_load(case, each["rps"])[1], each["latency_s"]) for each in points]
        halves = [each.get("latency_s_by_half") for each in points]
        rates = tests["saturated"]["responses_per_s_by_step"]
        repeated = ["", "", ""]
        if all(halves):
            error = _format_error(fmean(rates[::2]), fmean(rates[1::2]), CAPACITY_TOLERANCE)
            repeated = [error, *_count_within_target(halves)]
        error = _format_error(forecast_capacity(case)[0], fmean(rates), CAPACITY_TOLERANCE)
        yield case.title, error, *_count_within_target(forecasts), *repeated


def _count_within_target(pairs: Sequence[Any]) -> Iterator[str]:
    """Yield for each percentile how many pairs of a prediction and a measurement agree."""
    for key, tolerance in TOLERANCE_BY_PERCENTILE.items():
        count = sum(abs(first[key] / second[key] - 1) <= tolerance for first, second in pairs)
        yield str(count) if count >= len(pairs) - 1 else f"**{count}**"


def forecast_program(run: dict[str, Any]) -> tuple[float, float, float]:
    """Extrapolate the light phase of validation/applications/program_costs.py to its CPU limit.

    Returns:
        The maximum load and the ends of its range, in req/s.
    """
    light = run["light"]
    limit = run["cpu_limit"]
    image = CONFIG["programs"][run["name"]].get("container", {}).get("Image", run["name"])
    totals = np.array([[light["duration_s"]], [light["requests"]], [light["app"]["cpu_s"]]])
    cost = fit_cpu_cost(
        [CpuUsageAtLoad(totals[0], totals[1], totals[2], limit)], 1, identify_program(image)
    )
    return limit / cost.cpu_s, limit / cost.high_s, limit / cost.low_s


def read_program_runs(file_name: str) -> list[dict[str, Any]]:
    """Return the runs in a file of tests/data/lab/programs."""
    return list(map(json.loads, (DATA / "programs" / file_name).read_text().splitlines()))


def _list_program_rows(file_name: str) -> Iterator[Sequence[str]]:
    for run in read_program_runs(file_name):
        value, low, high = forecast_program(run)
        light, measured = (
            run[key]["requests"] / run[key]["duration_s"] for key in ("light", "saturated")
        )
        yield (
            run["name"],
            _format(light),
            _format(value),
            f"{_format(low)} to {_format(high)}",
            _format(measured),
            _format_error(value, measured, CAPACITY_TOLERANCE),
            "Yes" if low <= measured <= high else "**No**",
        )


def build_tables() -> dict[str, str]:
    """Return the Markdown tables by the name of their marker in the documentation."""
    capacity = (
        "Application",
        "Recorded at (req/s)",
        "Predicted max load",
        "Predicted range",
        "Measured",
        "Error",
        "In range",
    )
    latency = (
        "Application",
        "Load (req/s)",
        "Real utilization",
        "p50, predicted / measured (ms)",
        "Error",
        "p99 (ms)",
        "Error",
        "Verdict",
        "Real failures",
    )
    replayed = (*latency[:-2], "p50 error, same arrivals", "p99 error, same arrivals")
    scores = (
        "Application",
        *(
            f"{source}: {quantity}"
            for source in ("Forecast", "Half against half")
            for quantity in ("max load", "p50", "p99")
        ),
    )
    series = [build_series_case(folder) for folder in SERIES_TITLES]
    light_series = [replace(case, second=None) for case in series]
    return {
        "capacity-one": format_table(
            capacity, _list_capacity_rows((*ONE_RECORDING, *light_series))
        ),
        "capacity-two": format_table(
            capacity, _list_capacity_rows((*TWO_RECORDINGS, RAMP, *series))
        ),
        "latency-series": format_table(replayed, _list_latency_rows(series)),
        "scores": format_table(scores, _list_score_rows(series)),
        "latency-one": format_table(latency, _list_latency_rows(ONE_RECORDING)),
        "latency-two": format_table(latency, _list_latency_rows(TWO_RECORDINGS)),
        "unseen-programs": format_table(capacity, _list_program_rows("held-out.jsonl")),
    }


def main() -> None:
    """Print the tables, and with `--write` replace them in the documentation."""
    for name, table in build_tables().items():
        print(table, end="\n\n")
        if "--write" in sys.argv:
            write_table(f"validation.applications.forecasts: {name}", table)


if __name__ == "__main__":
    main()
