"""A further kind of work gets its checks, harm and warm-up without a change to `analysis`."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

import netsim
from netsim.analysis.experiment.short_runs import choose_first_period
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.results.impact import meters
from netsim.results.impact.harm import Harm
from netsim.results.impact.meter import HarmMeter
from netsim.results.impact.outcome import Circumstances, classify, measure_client_impact
from netsim.results.impact.recovery import ClientProblem
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds import work_kinds
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.results.thresholds.work_kinds.base import WorkKind
from netsim.scenario.schema.root import Scenario
from tests.helpers import SECOND_PS
from tests.results import made_up

SCENARIO = """netsim: 1
nodes: {node: {role: manager}}
services: {web: {ports: ['80:80']}}
load: {users: {from: outside, to: 'web:80', rate: 5000/s, connection: {pool: 10}}}
"""


class Backups(WorkKind):
    """Made-up work that needs the whole warm-up, and always fails."""

    def list_default_checks(self, metrics: RunMetrics) -> Iterator[ThresholdResult]:
        condition = message("implicit.healthy")
        yield build_condition_verdict("health", "backups", condition, condition)

    def needs_whole_warmup(self, scenario: Scenario) -> bool:
        return True


class BackupMeter(HarmMeter):
    """After any event, backups fail for good."""

    def measure_harms(self, record: RunRecord, index: int) -> dict[Place, Harm]:
        problem = ClientProblem(CauseCode.UNSERVED, message("impact.unexplained"), is_final=True)
        return {Place("backup", "nightly"): Harm(failed=1, problem=problem)}


def add_backups(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        meters, "METERS", (*meters.METERS, BackupMeter("backup", Outcome.LOSES_JOBS))
    )
    monkeypatch.setattr(work_kinds, "KINDS", (*work_kinds.KINDS, Backups()))


def test_short_runs_keep_the_warmup_that_it_needs(monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = loads(SCENARIO)
    assert choose_first_period(build_model(scenario), 1e8).warmup_ps == SECOND_PS

    add_backups(monkeypatch)

    assert choose_first_period(build_model(scenario), 1e8).warmup_ps == 6 * SECOND_PS


@pytest.mark.slow
def test_its_default_check_decides_the_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = loads(SCENARIO, overrides={"duration": "1s", "load.users.rate": "100/s"})
    add_backups(monkeypatch)

    result = netsim.run(scenario, runs=1, effort="verdict")

    assert [each.metric for each in result.thresholds if each.status == "fail"] == ["backups"]


def test_its_harm_decides_how_an_event_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    run = made_up.make_busy_run(failovers=[made_up.make_event(20)])

    def end() -> Outcome:
        return classify([measure_client_impact(run, 0)], Circumstances()).result

    assert end() is Outcome.NO_IMPACT
    add_backups(monkeypatch)
    assert end() is Outcome.LOSES_JOBS
