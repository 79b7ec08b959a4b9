"""A runner whose evidence comes from a formula, so that a search takes milliseconds."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import loads
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    judge_estimate_against_threshold,
)
from netsim.scenario.thresholds import Threshold
from tests.results import made_up

TEXT = """netsim: 1
duration: 2s
warmup: 0s
nodes: {manager: {role: manager}, worker: {count: 4}}
services: {web: {ports: ["80:80"], work: {cpu: 1ms, workers: 99}}}
load: {users: {from: outside, to: "web:80", rate: 20/s, connection: {pool: 500}}}
"""
BASE = Experiment(loads(TEXT))


@cache
def measure_idle_swarm() -> RunMetrics:
    users = made_up.make_requests(made_up.Sent(0, 2, rps=20), duration_s=2)
    return compute_run_metrics(build_model(BASE.system), [made_up.make_run(users)])


def make_evidence(
    experiment: Experiment, runs: int, value: float, half_width: float = 0, metric: str = "latency"
) -> Evidence:
    """Return evidence with one check, whose limit is 1: a workload's metric, or "healthy"."""
    if metric == "healthy":
        condition = message("implicit.healthy")
        check = build_condition_verdict(
            "health", metric, condition, condition if value >= 1 else None
        )
    else:
        detail = "p99" if metric == "latency" else ""
        threshold = Threshold(metric, "workload", "users", metric, detail, "<", 1)
        estimate = Estimate(value, value - half_width, value + half_width)
        check = judge_estimate_against_threshold(threshold, estimate, runs)
    idle = measure_idle_swarm()
    return Evidence(experiment, [check], replace(idle, records=[*idle.records] * runs))


class FakeRunner(Runner):
    """Answers each experiment with `formula`, and keeps them all in `asked`."""

    def __init__(
        self, formula: Callable[[Experiment], float], half_width: float = 0, metric: str = "latency"
    ) -> None:
        super().__init__()
        self.formula = formula
        self.check = (half_width, metric)
        self.asked = list[Experiment]()

    def iter_worst_samples(self, typical: Experiment, runs: int) -> Iterator[Evidence]:
        return iter(())

    def decide(self, experiment: Experiment, rule: StoppingRule | None = None) -> Evidence:
        self.asked.append(experiment)
        return make_evidence(
            experiment, rule.runs if rule else 1, self.formula(experiment), *self.check
        )
