"""The check that importing the log of a simulated stack reproduces that stack.

Each seed gives a stack with true CPU times and waits, which the import does not see. It gets the
log, and the true CPU times as `--cpu` gives them.
"""

from __future__ import annotations

import contextlib
import io
import json
import random
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

import netsim
from netsim.analysis.inputs.measured_fit import remove_client_latency
from netsim.cli.main import main
from netsim.cli.options import parse_overrides
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.scenario.load_factor import compute_load_factor_for_rate, scale_scenario_load
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import simulate
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check

IS_REPRODUCED = Figure("an import has the logged rates and medians, and passes", at_least=0.9)
FAILS_AT_OVERLOAD = Figure("an import does not pass at 1.5 times the original's max load")
RATE_TOLERANCE, LATENCY_TOLERANCE, OVERLOAD_FACTOR = 0.1, 0.15, 1.5
LOGGED_REQUESTS = 4000
#: The search for the original's max load lowers a calculated bound by this factor until it passes.
SEARCH_STEP = 0.85
START_S = 1_800_000_000
SERVERS = (
    {"image": "python:3.13", "command": "gunicorn -w 4 -b :8000 app:app"},
    {"image": "python:3.13", "command": "gunicorn -w 2 --threads 8 -b :8000 app:app"},
    {"image": "ruby:3.4", "command": "puma -w 2 -t 5:5 -p 8000"},
    {"image": "node:22", "command": "node server.js"},
    {"image": "registry.example/api:1"},
)
HAPROXY_DEFAULTS = "defaults\n  mode http\n  timeout connect 5s\n  timeout server 30s\n"


class LoggedStack(NamedTuple):
    """A stack's files, and the truth about it: each service's work and each backend's share."""

    files: dict[str, str]
    proxy: str
    work: dict[str, dict[str, Any]]
    cpu: dict[str, str]
    shares: dict[str, float]
    utilization: float


class Score(NamedTuple):
    """The worst relative errors of the imported scenario's backends, and its two verdicts."""

    rate_error: float
    latency_error: float
    at_logged_load: str
    at_overload: str

    @property
    def is_reproduced(self) -> bool:
        """Whether the rates and medians are within their tolerances, and the logged load passes."""
        is_close = self.rate_error <= RATE_TOLERANCE and self.latency_error <= LATENCY_TOLERANCE
        return is_close and self.at_logged_load == "pass"

    @property
    def miss_size(self) -> float:
        """The larger error, and 1 more if the logged load does not pass."""
        return max(self.rate_error, self.latency_error) + (self.at_logged_load != "pass")


def generate_logged_stack(seed: int) -> LoggedStack:
    """Return one to three applications, perhaps with a database, behind a proxy or none."""
    rng = random.Random(seed)
    proxy = rng.choice(["traefik", "haproxy", ""])
    names = ["shop", "wiki", "search"][: rng.randint(1, 3) if proxy else 1]
    services: dict[str, Any] = {}
    mean_ms = {"proxy": 0.3} if proxy else {}
    for name in names:
        services[name] = rng.choice(SERVERS) | {"deploy": {"replicas": rng.randint(1, 3)}}
        mean_ms[name] = 2 * 20 ** rng.random()
    if rng.random() < 0.4:
        services["db"] = {"image": "redis:7"}
        services[names[0]]["environment"] = {"REDIS_URL": "redis://db:6379"}
        mean_ms["db"] = 0.1 * 10 ** rng.random()
    cpu = {name: f"{round(1000 * time_ms)}us" for name, time_ms in mean_ms.items()}
    work = {name: {"cpu": _draw_distribution(rng, mean)} for name, mean in cpu.items()}
    for name in names:
        if rng.random() < 0.7:
            work[name]["io_wait"] = _draw_distribution(rng, f"{round(5 * 60 ** rng.random())}ms")
    weights = {name: rng.uniform(1, 5) for name in names}
    shares = {name: weight / sum(weights.values()) for name, weight in weights.items()}
    return LoggedStack(
        _write_stack(services, names, proxy), proxy, work, cpu, shares, rng.uniform(0.1, 0.7)
    )


def _draw_distribution(rng: random.Random, mean: str) -> Any:
    lognormal = {"lognormal": {"mean": mean, "cv": rng.choice([0.3, 0.6, 1.5])}}
    return rng.choice([mean, {"exponential": {"mean": mean}}, lognormal])


def _write_stack(services: dict[str, Any], names: list[str], proxy: str) -> dict[str, str]:
    stack: dict[str, Any] = {"services": services}
    files = {}
    if proxy == "traefik":
        services["proxy"] = {
            "image": "traefik:v3.7",
            "command": ["--providers.swarm", "--entrypoints.web.address=:80"],
            "volumes": ["/var/run/docker.sock:/var/run/docker.sock"],
        }
        for name in names:
            services[name]["deploy"]["labels"] = [
                f"traefik.http.routers.to-{name[::-1]}.rule=Host(`{name}.example`)",
                f"traefik.http.services.{name[::-1]}.loadbalancer.server.port=8000",
            ]
    elif proxy:
        target = "/usr/local/etc/haproxy/haproxy.cfg"
        services["proxy"] = {
            "image": "haproxy:3.2",
            "configs": [{"source": "lb", "target": target}],
        }
        stack["configs"] = {"lb": {"file": "./haproxy.cfg"}}
        routes = (f"  use_backend {name[::-1]} if {{ path_beg /{name} }}\n" for name in names)
        backends = (f"backend {name[::-1]}\n  server a {name}:8000\n" for name in names)
        front = "frontend front\n  bind :80\n"
        files["haproxy.cfg"] = "".join([HAPROXY_DEFAULTS, front, *routes, *backends])
    services["proxy" if proxy else names[0]]["ports"] = ["80:80" if proxy else "80:8000"]
    return files | {"stack.yml": json.dumps(stack, indent=1)}


def score_stack(stack: LoggedStack, folder: Path) -> Score:
    """Simulate the original, import its log, and compare the two."""
    for name, text in stack.files.items():
        (folder / name).write_text(text)
    original = _load_original(stack, folder)
    max_rps = _find_max_rps(original)
    rps = stack.utilization * max_rps
    logged_s = _write_log(stack, _set_rate(original, rps), folder / "access.log")
    imported = _import_log(folder, "--requests", str(folder / "access.log"))
    given = [f"{name}={mean}" for name, mean in stack.cpu.items()]
    scenario = netsim.load(imported, parse_overrides(None, None, None, None, given))
    result = _run(remove_client_latency(scenario))
    workload = result.workload_metrics["users"]
    rate_errors = []
    latency_errors = []
    for name, times_s in logged_s.items():
        rate_errors.append(result.services[name].rps.value / (rps * stack.shares[name]) - 1)
        median_s = workload.routes.get(f"/{name}", workload).latency_s["p50"].value
        latency_errors.append(median_s / np.median(times_s) - 1)
    overloaded = _run(_set_rate(scenario, OVERLOAD_FACTOR * max_rps))
    worst = (float(np.abs(errors).max()) for errors in (rate_errors, latency_errors))
    return Score(*worst, result.status, overloaded.status)


def _import_log(folder: Path, *options: str) -> Path:
    out = folder / "imported.yaml"
    out.unlink(missing_ok=True)
    command = ["import", str(folder / "stack.yml"), "--nodes", "3x4", "-o", str(out), "--quiet"]
    with contextlib.redirect_stdout(io.StringIO()):
        if main([*command, *options]):
            raise RuntimeError(f"cannot import {folder}")
    return out


def _load_original(stack: LoggedStack, folder: Path) -> Scenario:
    """Return the stack with its true work, and with a workload for each backend."""
    file = _import_log(folder, "--load", "10/s")
    users = netsim.load(file).to_input_data("load", "users")
    loads = {name: users | {"rate": f"{10 * share:.6f}/s"} for name, share in stack.shares.items()}
    for name in stack.shares if len(stack.shares) > 1 else ():
        loads[name]["route"] = f"/{name}"
    values = {f"services.{name}.work": work for name, work in stack.work.items()}
    return remove_client_latency(netsim.load(file, values | {"load": loads}))


def _set_rate(scenario: Scenario, rps: float) -> Scenario:
    """Return the scenario at a total rate, for as long as a log takes."""
    scaled = scale_scenario_load(scenario, compute_load_factor_for_rate(scenario, rps))
    return replace_values(scaled, {("duration",): round(LOGGED_REQUESTS / rps * PS_PER_S)})


def _run(scenario: Scenario) -> Any:
    return netsim.run(scenario, effort="verdict", runs=3, execution=netsim.Execution(jobs=1))


def _find_max_rps(scenario: Scenario) -> float:
    """Return a rate that passes. The true max load is up to one step higher."""
    rps = 10 * compute_demand(build_model(scenario)).max_load_factor * SEARCH_STEP
    while _run(_set_rate(scenario, rps)).status != "pass":
        rps *= SEARCH_STEP
    return float(rps)


def _write_log(stack: LoggedStack, scenario: Scenario, file: Path) -> dict[str, Any]:
    """Write the requests of one run as the proxy logs them. Return each backend's times."""
    record = simulate(scenario, build_model(scenario), 7, 0, keep_requests=True)
    lines = []
    times_s = {}
    for name, workload in record.workloads.items():
        requests = workload.requests
        is_done = requests.finish_ps >= 0
        start_s = START_S + requests.start_ps[is_done] / PS_PER_S
        times_s[name] = (requests.finish_ps - requests.start_ps)[is_done] / PS_PER_S
        lines += _format_lines(
            stack.proxy, name[::-1], dict(zip(start_s, times_s[name], strict=True))
        )
    file.write_text("".join(line for _, line in sorted(lines)))
    return times_s


def _format_lines(
    proxy: str, backend: str, time_by_start_s: Mapping[float, float]
) -> Iterator[tuple[float, str]]:
    for start_s, time_s in time_by_start_s.items():
        start = datetime.fromtimestamp(start_s, UTC)
        if proxy == "traefik":
            fields = {"StartUTC": start.isoformat(), "Duration": round(time_s * 1e9)}
            fields |= {"RequestPath": "/", "DownstreamStatus": 200}
            line = json.dumps(fields | {"ServiceName": f"{backend}@swarm"})
        else:
            stamp = start.strftime("%d/%b/%Y:%H:%M:%S.%f")[:-3]
            timers = "0/0/0/{0}/{0}".format(round(1000 * time_s))
            line = f"10.0.0.2:4000 [{stamp}] front {backend}/a {timers} 200 1000 - - ----"
            line += ' 1/1/1/1/0 0/0 "GET / HTTP/1.1"'
        yield start_s + time_s, line + "\n"


@consistency_check("log-round-trip")
def check_round_trip(case: Case) -> Iterator[Observation]:
    """Import the log of a generated stack, and compare the result with that stack."""
    stack = LoggedStack(**case.draw(lambda seed: generate_logged_stack(seed)._asdict()))
    score = score_stack(stack, case.folder)
    yield IS_REPRODUCED.observe(score.is_reproduced, score, score.miss_size)
    yield FAILS_AT_OVERLOAD.observe(score.at_overload != "pass", score)
