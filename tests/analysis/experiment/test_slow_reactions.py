"""Evidence, and not the presence of a key, decides whether a large scenario needs long runs."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.experiment import short_runs
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import Stopping
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from tests.analysis.experiments import allow

pytestmark = pytest.mark.slow

SWARM = """netsim: 1
nodes: {manager: {role: manager}, worker: {count: 2}}
services:
  web: {replicas: 4, ports: ["80:80"], work: {cpu: 1ms, io_wait: 20ms}, calls: [{to: api}]}
  api: {replicas: 2, work: {io_wait: 10ms}}
  job: {}
load: {users: {from: outside, to: "web:80", rate: 400/s, connection: {pool: 100}, timeout: 2s}}
"""
MEMORY = {"web.resources.limits.memory": "1G", "web.memory.base": "100M"}
JOB = {"job.work.background_threads": "1"}
#: Each key far from acting, and close to it. A task gets 100 req/s, which stay for 30 ms.
CASES = {
    "rate-limit": (
        {"web.calls[0].rate_limit": "{rate: 500/s, burst: 900}"},
        "{rate: 95/s, burst: 900}",
    ),
    "concurrency": (
        {"web.calls[0].limit": "{concurrency: 50, queue: 999}"},
        "{concurrency: 2, queue: 999}",
    ),
    "memory": (MEMORY | {"web.memory.per_request": "1M"}, "70M"),
    "autoscale": (
        {"web.autoscale": "{min: 4, max: 9, target: {requests: 200/s}}"},
        "{min: 4, max: 9, target: {requests: 88/s}}",
    ),
    "job": (JOB | {"job.image.job_duration": "20m"}, "30s"),
}


def decide(values: dict[str, str]) -> tuple[float, object]:
    """Return the duration of the runs of a swarm that counts as large, and the reason for it."""
    overrides = {f"services.{key}": value for key, value in values.items()}
    base = Experiment(loads(SWARM, overrides=overrides))
    runner = Runner(allowances=allow(large_scenario_events=1e5))
    rule = runner.choose_rule(base, None, Stopping(expected="pass"))
    evidence = runner.decide(base, rule.at_most(1))
    return evidence.scenario.duration / PS_PER_S, runner.long_runs_reason


@pytest.mark.parametrize("name", CASES)
def test_only_a_key_that_is_near_acting_needs_long_runs(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(short_runs, "EXPENSIVE_EVENTS", 0)
    far, near_value = CASES[name]
    *_, key = far

    short_s, no_reason = decide(far)
    long_s, reason = decide(far | {key: near_value})

    assert (short_s < 30, no_reason) == (True, None)
    assert (long_s, reason.code in ("long_runs.near", "long_runs.key")) == (60, True)


RARE = """netsim: 1
duration: 10s
nodes: {node: {role: manager}}
external: {payments: {response_time: {percentiles: {p50: 350ms, p99: 1200ms, max: 2s}}}}
services:
  site: {ports: ["80:80"], work: {cpu: 100us}}
  shop: {ports: ["81:80"], calls: [{to: payments, timeout: 3s}]}
load:
  pages: {from: outside, to: "site:80", rate: 100/s, timeout: 5s}
  checkout: {from: outside, to: "shop:81", rate: 0.5/s, timeout: 10s}
thresholds: ["*.errors < 0.1%"]
"""


@pytest.mark.parametrize(("timeout", "status"), [("3s", "pass"), ("1900ms", "inconclusive")])
def test_error_limit_names_the_rare_workload_and_gets_no_futile_runs(
    timeout: str, status: str
) -> None:
    scenario = loads(RARE, overrides={"services.shop.calls[0].timeout": timeout})

    result = netsim.run(scenario, effort="verdict")

    check = result.thresholds[0]
    assert (check.status, check.worst_match, result.manifest.runs) == (status, "checkout", 5)
    assert check.reason.params["runs"] == pytest.approx(3000 / 5, rel=0.5)
