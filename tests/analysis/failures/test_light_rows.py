"""Classes of events, and rows with a share of the load against those with all of it."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from netsim.analysis.answer.plan import simulate_matrix
from netsim.analysis.experiment.case import Extent
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.failures.extent import list_unrelated_workloads
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.validity import list_doubts
from netsim.analysis.failures.wants import Wants
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.outcome import Outcome

pytestmark = pytest.mark.slow

SWARM = """
netsim: 1
duration: 2s
warmup: 1s
nodes:
  manager: {role: manager, count: 3}
  app: {count: 10}
networks: {shop: {}}
services:
  web:
    <<: &app {networks: [shop], placement: {constraints: [node.role == worker]}}
    replicas: 60
    ports: ["80:80"]
    image: {startup_time: 4s, shutdown_time: 1s}
    calls: [{to: api, timeout: 500ms}]
  api: {<<: *app, replicas: 10, work: {io_wait: 50ms}}
load:
  users: {from: outside, to: "web:80", rate: 400/s, connection: new, timeout: 1s}
"""
RARE = """
netsim: 1
duration: 5m
runs: 1
nodes: {node: {role: manager, count: 2}}
services: {app: {ports: ["80:80"]}}
load: {users: {from: outside, to: "app:80", rate: {constant: 0.2/m}, timeout: 5s}}
"""


def screen(text: str = SWARM, seed: int = 1, **values: str) -> FailureMatrix:
    runner = Runner(seed=seed)
    base = Experiment(loads(text, overrides=values))
    return FailureMatrix(runner, base, runner.decide(base))


def simulate(matrix: FailureMatrix, label: str, load_share: float = 1) -> CaseSeries:
    series = replace(next(each for each in matrix.series if each.case.label.startswith(label)))
    series.add(matrix.runner.decide(series.peak.during(series.case, Extent(load_share))))
    return series


@pytest.mark.sample("crash app", "update api")
@pytest.mark.parametrize("label", ["crash app", "crash manager", "update api", "drain"])
def test_light_row_agrees_with_the_full_load_and_with_its_chart(label: str) -> None:
    matrix = screen(**{"services.api.image": "{startup_time: 4s, shutdown_time: 1s}"})

    light, full = (simulate(matrix, label, share).row for share in (0.25, 1))

    assert (light.method, light.load_share, light.result) == ("approximate", 0.25, full.result)
    assert light.agrees_with(full)
    chart = light.errors_by_cause
    assert chart.step_s * np.sum(chart.failed_per_s) == pytest.approx(light.failed.value)


@pytest.mark.parametrize(
    "load",
    [
        "{from: outside, to: 'web:80', users: 400, think_time: 1s, connection: new, timeout: 1s}",
        "{from: outside, to: 'web:80', sessions: 2000}",
    ],
    ids=["users", "sessions"],
)
def test_users_and_sessions_are_scaled_back_up(load: str) -> None:
    matrix = screen(SWARM + f"  more: {load}\n")

    light, full = (simulate(matrix, "crash app", share).row for share in (0.25, 1))

    assert light.failed.value == pytest.approx(full.failed.value, rel=0.4)
    if full.sessions:
        assert light.sessions.disconnections == pytest.approx(full.sessions.disconnections, rel=0.4)


@pytest.mark.parametrize(("workers", "is_doubted"), [(2, True), (1000, False)])
def test_light_run_shows_that_the_full_load_would_fill_the_workers(
    workers: int, *, is_doubted: bool
) -> None:
    """Hanging calls hold 400 req/s x 10% x 2 s of the 2 x 54 workers of web, on top of 20."""
    values = {
        "services.web.work.workers": str(workers),
        "services.web.calls": "[{to: api, timeout: 5s, connection: new}]",
        "load.users.timeout": "6s",
    }

    doubts = list_doubts(simulate(screen(**values), "crash app", 0.25))

    assert any(each.subject == ("node", "web/workers") for each in doubts) == is_doubted


def test_a_nearly_full_task_puts_an_unrelated_event_in_doubt() -> None:
    """The only worker of api is busy for 400 req/s x 2.35 ms = 94% of the time."""
    values = {"services.api.replicas": "1", "services.api.work": "{io_wait: 2350us, workers: 1}"}

    doubts = list_doubts(simulate(screen(**values), "crash manager", 0.25))

    assert ("node", "api/tasks") in {each.subject for each in doubts}


def test_no_rows_if_the_own_runs_collapse_and_the_single_run_at_the_peak_does_not() -> None:
    job = "  cron: {image: {job_duration: 5s}}\nload:"
    runner = Runner()
    base = Experiment(loads(SWARM.replace("load:", job)))
    collapsed = runner.decide(base.with_values({("services", "api", "work", "workers"): 1}))

    assert FailureMatrix(runner, base, runner.decide(base)).series
    assert not FailureMatrix(runner, base, collapsed).series


def test_update_of_an_unused_agent_wants_no_run() -> None:
    matrix = screen(SWARM.replace("load:", "  agent: {mode: global}\nload:"))

    wants = Wants(matrix)

    assert [x.case.label for x in matrix.series if not wants.get(x)] == ["update agent"]


def test_similar_nodes_share_a_row_unless_one_has_a_whole_service() -> None:
    sidecars = "".join(f"  sidecar{index}: *app\n" for index in range(10))
    database = "  db: {networks: [shop], placement: {constraints: [node.hostname == app-3]}}\n"
    text = SWARM.replace("load:", f"{sidecars}{database}load:")

    matrix = screen(text, **{"services.api.calls": "[{to: db, timeout: 1s}]"})

    crashes = [each for each in matrix.series if each.case.label.startswith("crash app")]
    assert [(len(x.case.members), x.occurrences) for x in crashes] == [(1, 1), (9, 9)]
    assert crashes[0].case.members == ("app-3",)


@pytest.mark.full
def test_rare_requests_hide_no_outage_and_prove_nothing() -> None:
    runner = Runner()
    rows = simulate_matrix(runner, runner.decide(Experiment(loads(RARE)))).failure_matrix

    assert {row.result for row in rows if row.kind == "node" and row.services} == {
        Outcome.NO_RECOVERY
    }
    assert all(row.outcome != "unaffected" for row in rows)


def test_update_leaves_out_the_workloads_that_do_not_reach_its_service() -> None:
    admin = "{networks: [shop], ports: ['81:80'], calls: [{to: api}]}"
    staff = "{from: outside, to: 'admin:81', rate: 5/s, timeout: 1s}"
    matrix = screen(SWARM.replace("load:", f"  admin: {admin}\nload:\n  staff: {staff}"))

    updates = {x.case.subject: x for x in matrix.series if x.case.description.kind == "update"}

    assert [list_unrelated_workloads(updates[x]) for x in ("web", "api")] == [("staff",), ()]


BURSTS = """
netsim: 1
duration: 150s
nodes:
  manager: {cores: 2, count: 3, role: manager}
  worker: {cores: 2, count: 3}
networks: {app: {}}
services:
  api:
    replicas: 2
    networks: [app]
    image: {shutdown_time: 0s}
    resources: {limits: {cpus: 0.25}}
    work: {backlog: 4, cpu: {uniform: {high: 60ms}}, io_wait: 5ms}
  web:
    replicas: 3
    networks: [app]
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {blocking: false, cpu: {exponential: {mean: 1ms}}, io_wait: {uniform: {high: 10ms}}}
    calls: [{to: api, connection: new, optional: true, timeout: 5s}]
load:
  browsers: {from: outside, to: "web:80", client: socket-io, sessions: 12}
  users: {from: outside, to: "web:80", rate: 5/s, connection: new, timeout: 500ms}
"""


def test_bursts_of_usual_errors_do_not_read_as_a_lasting_outage() -> None:
    matrix = screen(BURSTS, seed=16161812)
    series = next(each for each in matrix.series if each.case.label == "update web")

    series.add(matrix.runner.decide(series.peak.during(series.case), StoppingRule.exactly(5)))

    assert series.no_fault.workloads["users"].failed > 0
    assert (series.row.outcome, series.row.is_ongoing) == ("recovered", False)


RATE_LIMITED = """
netsim: 1
duration: 20s
nodes: {manager: {role: manager}, app: {count: 2}}
networks: {shop: {}}
services:
  edge:
    networks: [shop]
    software: traefik
    ports: ["80:80"]
    calls: [{to: api, rate_limit: {rate: 8000/s}}]
  api: {networks: [shop], replicas: 2}
load:
  users: {from: outside, to: "edge:80", rate: 150/s, timeout: 1s}
"""


@pytest.mark.sample("1")
@pytest.mark.parametrize("seed", range(1, 9))
def test_few_usual_errors_are_not_blamed_on_an_event(seed: int) -> None:
    """A limit without a burst refuses 2% of the requests, which one second may not show."""
    matrix = screen(RATE_LIMITED, seed=seed)

    row = simulate(matrix, "update api").row

    assert 0.01 < matrix.series[0].no_fault.workloads["users"].error_rate.value < 0.05
    assert (row.outcome, row.is_ongoing) == ("recovered", False)
    assert "rate_limit" not in [cause.code for cause in row.causes]
