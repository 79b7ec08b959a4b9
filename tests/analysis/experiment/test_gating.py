"""An event fails the same requests with a gated load as with the full one."""

from __future__ import annotations

from dataclasses import replace
from statistics import fmean

import pytest

import netsim
from netsim.analysis.experiment.cases import list_cases
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.gating import Gating
from netsim.analysis.experiment.replay import list_overrides
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.loading import loads

SWARM = """netsim: 1
duration: 2s
nodes: {manager: {role: manager}, worker: {count: 4}}
outside: {load_balancer: {nodes: [manager-1]}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: ['80:80']
    placement: {constraints: [node.role == manager]}
    work: {workers: 999}
    calls: [{to: api, connection: {pool: 200}, timeout: 1s}]
  api:
    replicas: 4
    networks: [app]
    placement: {constraints: [node.role == worker]}
    image: {startup_time: 3s}
    update_config: {delay: 10s}
    work: {io_wait: 50ms, workers: 99}
  blog: {ports: ['81:80'], placement: {constraints: [node.role == manager]}}
load:
  users: {from: outside, to: 'web:80', rate: 200/s, connection: {pool: 300}, timeout: 2s}
  readers: {from: outside, to: 'blog:81', rate: 200/s, timeout: 2s}
"""
VARIANTS = {
    "pool": {},
    "new": {"services.web.calls[0].connection": "new"},
    "health-check": {"services.api.healthcheck": "{interval: 5s}"},
    "cached-address": {
        "services.api.endpoint_mode": "dnsrr",
        "services.web.calls[0].dns": "{cache: 20s}",
    },
}


def observe(kind: str, gating: Gating, values: dict[str, str], runs: int = 1) -> Evidence:
    runner = Runner()
    (peak,) = runner.list_peaks(Experiment(loads(SWARM, overrides=values)))
    case = next(
        each
        for each in list_cases(runner.models.get(peak.loaded), peak.pilot)
        if each.description.kind == kind and "api" in (each.subject, *each.description.services)
    )
    return runner.decide(replace(peak, gating=gating).during(case), StoppingRule.exactly(runs))


@pytest.mark.slow
@pytest.mark.sample("pool-node", "health-check-update")
@pytest.mark.parametrize("kind", ["node", "update"])
@pytest.mark.parametrize("name", VARIANTS)
def test_same_requests_fail_with_fewer_events(name: str, kind: str) -> None:
    gated, full = (observe(kind, each, VARIANTS[name], 3) for each in ("idle", "none"))

    failed = [fmean(run.impact.failed_requests for run in x.case_runs) for x in (gated, full)]
    assert failed[1] > 0
    assert failed[0] == pytest.approx(failed[1], rel=0.1, abs=10)
    assert gated.records[0].events < 0.8 * full.records[0].events


def test_plain_run_repeats_a_gated_one() -> None:
    evidence = observe("update", "idle", VARIANTS["new"])
    (run,) = evidence.case_runs
    values = VARIANTS["new"] | list_overrides(evidence.experiment, run)

    result = netsim.run(loads(SWARM, overrides=values), runs=1)

    assert result.failovers[0].failed_requests == run.impact.failed_requests > 100
    assert result.workload_metrics["readers"].offered_per_s.value < 20


def test_busy_swarm_has_its_full_load_again_after_the_recovery() -> None:
    (record,) = observe("node", "busy", {}).records

    assert [x.factor for x in record.rate_steps if x.workload == "readers"][:2] == [0.05, 1]
