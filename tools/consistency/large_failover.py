"""The check that the first rows of large swarms agree with long plain runs of the same events.

Each swarm is generated from a seed, and has 300 to 3,000 tasks and up to 3,000 req/s. The long run
has the same placement and another seed, and is judged from its raw counts.
"""

from __future__ import annotations

import json
import math
import random
from collections.abc import Iterator
from typing import Any, Literal, NamedTuple

import numpy as np

from netsim.analysis.answer.plan import MATRIX_STEPS, Agenda
from netsim.analysis.answer.state import Answer
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import Stopping
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.inputs.loading import loads
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.report.presentation.case_names import label_class
from netsim.results.records.run_record import RequestLog
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.run import SimulationRun, simulate
from netsim.simulation.runner.work import RunSize
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check, measure_factor

COMPARED_ROWS, MAX_RATIO, MIN_COMPARED_COUNT = 3, 1.5, 500
#: The long run goes on for this long after the row's, and its last seconds are judged.
EXTRA_S, JUDGED_S, OTHER_SEED = 120, 30, 4711
#: It ends sooner once most requests have failed for this long without a pause.
HOPELESS_S = 150
LARGE_CPU_LIMIT_S = 1200

SAME_ENDING = Figure("a first row of a large swarm ends as a long run does", at_least=33 / 36)
NO_FALSE_RECOVERY = Figure("no collapse or lasting outage is called a recovery")
IS_CLOSE = Figure("a count over 500 is within a factor of 1.5 of a long run's", at_least=0.9)
RANGE_HOLDS = Figure("the range of a single run holds the count of a long run", at_least=0.0)

Ending = Literal["recovers", "misses thresholds", "keeps failing", "unfinished"]


class LongRun(NamedTuple):
    """How a long run ends, and the requests that failed in it."""

    ending: Ending
    failed: int


def generate_swarm(seed: int) -> dict[str, Any]:
    """Return a shop in three zones. In some, the loss of a zone leaves no spare CPU."""
    rng = random.Random(f"large failover {seed}")
    tasks = round(300 * 10 ** rng.random())
    rps = round(300 * 10 ** rng.random(), -1)
    workers = 3 * max(4, round(tasks / rng.uniform(45, 120)))
    cores = rng.choice([2, 4])
    utilization = rng.choice([0.2, 0.3, 0.4, 0.5, 0.55, 0.6])
    cpu_ms = min(150, 1000 * utilization * workers * cores / rps)
    names = ["web", "api", "search"][: rng.choice([2, 3])]
    services = {name: _generate_service(rng, tasks // len(names)) for name in names}
    for name, callee in zip(names, [*names[1:], None], strict=True):
        services[name]["work"]["cpu"] = {"lognormal": {"mean": f"{cpu_ms / len(names):.2f}ms"}}
        services[name]["calls"] = [_generate_call(rng, callee)] if callee else []
    services["web"]["ports"] = ["443:8080"]
    if rng.random() < 0.3:
        services["db"] = {"networks": ["app"], "work": {"cpu": "100us", "workers": 200}}
        services[names[-1]]["calls"].append({"to": "db", "share": "20%", "timeout": "1s"})
    zones = {"zone": ["a", "b", "c"]}
    connection = rng.choice(["new", {"pool": int(rps), "requests": 100}])
    users = {"from": "outside", "to": "web:443", "rate": f"{rps}/s", "timeout": "4s"}
    check = {"interval": f"{rng.choice([1, 2, 5])}s"}
    return {
        "netsim": 1,
        "name": f"swarm-{seed}",
        "duration": "10s",
        "warmup": "3s",
        "runs": 3,
        "nodes": {
            "manager": {"count": 3, "role": "manager", "labels": zones},
            "worker": {"count": workers, "cores": cores, "labels": zones},
        },
        "networks": {"app": {"subnet": "10.20.0.0/16"}},
        "swarm": {"default_addr_pool_mask_length": 18},
        "outside": {"load_balancer": {"algorithm": "random", "healthcheck": check}},
        "services": services,
        "load": {"users": users | {"connection": connection}},
        "thresholds": [f"users.latency.p99 < {300 + 8 * round(cpu_ms)}ms", "users.errors < 0.5%"],
    }


def _generate_service(rng: random.Random, replicas: int) -> dict[str, Any]:
    startup_s = rng.choice([1, 3, 8])
    image = {"startup_time": f"{startup_s}s", "shutdown_time": "1s"}
    if rng.random() < 0.4:
        image["startup_cpu"] = f"{startup_s / 4}s"
    preferences = [{"spread": "node.labels.zone"}]
    service = {
        "replicas": replicas,
        "networks": ["app"],
        "placement": {"constraints": ["node.role == worker"], "preferences": preferences},
        "image": image,
        "update_config": {
            "parallelism": max(1, replicas // rng.choice([5, 10, 20])),
            "order": rng.choice(["stop-first", "start-first"]),
        },
        "work": {"workers": rng.choice([8, 32]), "io_wait": f"{rng.choice([1, 10, 30])}ms"},
    }
    if rng.random() < 0.7:
        service["healthcheck"] = {"interval": "5s", "start_period": "120s"}
    return service


def _generate_call(rng: random.Random, callee: str) -> dict[str, Any]:
    return {
        "to": callee,
        "timeout": f"{rng.choice([1, 2])}s",
        "retries": {"max": rng.choice([0, 0, 1])},
        "connection": rng.choice(["new", {"requests": 100}]),
    }


def name_ending(row: FailureImpact) -> Ending:
    """Return how a row says that its event ends for the clients."""
    if row.is_ongoing:
        return "keeps failing"
    if row.result is Outcome.UNFINISHED:
        return "unfinished"
    is_served = row.has_recovered or row.result in (Outcome.FEWER_REPLICAS, Outcome.NO_QUORUM)
    return "recovers" if is_served else "misses thresholds"


def simulate_long_run(text: str, row: FailureImpact, series: CaseSeries) -> LongRun:
    """Simulate the scenario with the event of a row written into it."""
    assert row.typical_run is not None
    overrides = dict(row.typical_run.set)
    duration_s = math.ceil(float(overrides["duration"].removesuffix("s"))) + EXTRA_S
    overrides.pop("load", None)  # All workloads run, also those that the row has left out.
    scenario = loads(text, overrides=overrides | {"duration": f"{duration_s}s"})
    model = build_model(scenario)
    assert model.placement == series.screener.model.placement
    index = next(series.case.iter_run_indexes(model, OTHER_SEED))
    totals = []

    def is_hopeless(run: SimulationRun) -> bool:
        assert run.data_plane is not None
        totals.append(run.data_plane.count_finished_requests().sum(axis=0))
        finished, failed = np.diff(totals[-HOPELESS_S::10], axis=0).T
        return len(totals) > HOPELESS_S and bool((2 * failed > finished).all())

    options = {"keep_requests": True, "is_finished": is_hopeless, "is_trial": True}
    record = simulate(scenario, model, OTHER_SEED, index, None, None, **options)
    logs = {name: each.log for name, each in record.workloads.items()}
    failed = sum(int((log.outcome != 0).sum()) for log in logs.values())
    return LongRun(_judge_end(scenario, logs, record.duration_ps - JUDGED_S * PS_PER_S), failed)


def _judge_end(scenario: Scenario, logs: dict[str, RequestLog], since_ps: int) -> Ending:
    is_missed = False
    for name, log in logs.items():
        is_late = log.start_ps >= since_ps
        error_rate = float((log.outcome[is_late] != 0).mean())
        if error_rate > 0.01:
            return "keeps failing"
        latencies_s = (log.finish_ps - log.start_ps)[is_late & (log.outcome == 0)] / PS_PER_S
        for each in parse_thresholds(scenario):
            if each.name == name and each.limits_error_rate:
                is_missed |= error_rate >= each.limit
            elif each.name == name and each.detail in LATENCY_QUANTILES:
                is_missed |= np.quantile(latencies_s, LATENCY_QUANTILES[each.detail]) >= each.limit
    return "misses thresholds" if is_missed else "recovers"


def iter_rows_with_long_runs(text: str) -> Iterator[tuple[FailureImpact, LongRun]]:
    """Yield the first rows of a scenario's default matrix, if it passes."""
    scenario = loads(text)
    runner = Runner(seed=scenario.seed)
    base = Experiment(scenario)
    original = runner.decide(base, runner.choose_rule(base, None, Stopping()))
    if original.status == "fail":
        return
    size = RunSize.of_setup(runner.models.get(base.build()))
    answer = Answer(runner, base, size, verdict=[original])
    Agenda(answer, MATRIX_STEPS).run(Need.DOUBT)
    rows = answer.build_summary().failure_matrix[:COMPARED_ROWS]
    for row, (_, series) in zip(rows, answer.screen_matrix().list_rows(), strict=False):
        if row.outcome != "not_simulated":  # Otherwise, it checks nothing.
            yield row, simulate_long_run(text, row, series)


def compare_row(row: FailureImpact, long: LongRun) -> Iterator[Observation]:
    """Yield the observations on one row."""
    figure = row.failed_requests
    detail = f"{label_class(row)}: {row.method}, {row.result}, {figure.value} failed"
    detail += f" ({figure.low} to {figure.high}); in a long run: {long.ending}, {long.failed}"
    ending = name_ending(row)
    yield SAME_ENDING.observe(ending == long.ending, detail)
    if long.ending == "keeps failing":
        yield NO_FALSE_RECOVERY.observe(ending != "recovers", detail)
    if ending != "recovers" or figure.value is None:
        return
    low, high = sorted((figure.value, long.failed))
    if high > MIN_COMPARED_COUNT:
        yield IS_CLOSE.observe(high <= MAX_RATIO * low, detail, measure_factor(low, high))
    is_within = (figure.low or 0) <= long.failed <= (figure.high or 0)
    yield RANGE_HOLDS.observe(float(is_within), detail)


@consistency_check("large-failover", cpu_limit_s=LARGE_CPU_LIMIT_S)
def check_large_failover(case: Case) -> Iterator[Observation]:
    """Check the first rows of a generated swarm."""
    for row, long in iter_rows_with_long_runs(json.dumps(case.draw_scenario(generate_swarm))):
        yield from compare_row(row, long)
