"""How long an event is watched, on made-up runs of the scenario that needs each rule."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from netsim.analysis.experiment import experiment, observation, recovery_watch
from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.observation import Observation
from netsim.analysis.experiment.recovery_watch import RecoveryWatch, Schedule
from netsim.analysis.experiment.run_length import RunPeriod
from netsim.network.build import build_model
from netsim.results.impact.recovery import list_recoveries
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import FailureCase
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.work import RunSize
from tests.analysis.experiment.test_length_rules import make_scenario
from tests.results import made_up
from tests.results.made_up import S, Sent

CRASH = Case(FailureCase(kind="node", target="node-2"), "node-2", ("web",))
DRAIN = Case(FailureCase(kind="drain", target="all", services=("web",)), "node-1,node-2")
OPEN_LOAD = "rate: 200/s, connection: new"


def make_crash(**fields: Any) -> RunRecord:
    return made_up.make_busy_run(failovers=[made_up.make_event(1)], **fields)


def prepare(scenario: Scenario, pilot: RunRecord | None = None, case: Case = CRASH) -> Any:
    pilot = pilot or made_up.make_busy_run()
    return Observation(
        build_model(scenario), case, pilot, simulate=None, judge=None, full_load=scenario
    )


def plan(scenario: Scenario, pilot: RunRecord | None = None) -> Schedule:
    return prepare(scenario, pilot)._plan_schedule(None)


@pytest.mark.parametrize(
    ("rps", "latency_s", "lead_s"),
    [
        pytest.param(30, 0.001, 10, id="300 requests show an error rate below 1%"),
        pytest.param(1, 0.001, 30, id="a rare workload is not awaited"),
        pytest.param(900, 0.001, 1, id="a busy one fills an outage window"),
        pytest.param(200, 4, 8, id="slow requests end before the event can hit them"),
    ],
)
def test_time_before_the_event(rps: float, latency_s: float, lead_s: float) -> None:
    """Simulated runs show what happens without each rule, in the order of the cases.

    - At 20 req/s, a harmless update is blamed for 8 to 12 usual timeouts instead of 0 to 6.
    - At one request per minute, a crash takes ten times the work.
    - At 2,000 req/s, a harmless update is blamed for 160 to 189 timeouts instead of 0 to 24.
    - With requests of 8 s, a crash seems to fail 0 to 9 of them instead of about 500.
    """
    scenario = make_scenario(OPEN_LOAD, f"cpu: 0s, io_wait: {latency_s}s")
    pilot = made_up.make_run(made_up.make_requests(Sent(0, 100, rps, latency_s=latency_s)))

    assert plan(scenario, pilot).event_s == pytest.approx(lead_s, rel=0.05)


@pytest.mark.parametrize(
    ("load", "recovery_s", "horizon_s"),
    [
        pytest.param(OPEN_LOAD, 10, 160, id="a connect gives up after 127 s"),
        pytest.param("users: 9, connection: new", 10, 280, id="users are free in the judged half"),
        pytest.param(OPEN_LOAD, 60, 240, id="a backlog drains at 80% utilization"),
        pytest.param(OPEN_LOAD, 3600, 400, id="a long update builds up no larger one"),
    ],
)
def test_time_for_clients_to_recover(load: str, recovery_s: float, horizon_s: float) -> None:
    """Simulated runs show what happens without each rule, in the order of the cases.

    - Users whose calls time out after 100 s recover 122 s after a crash, but seem not to.
    - Four users with a think time of 3 s and no timeout recover after 140 s, but seem not to.
    - The backlog of two busy workers that each take 80 s to start drains, but seems to last.
    - A retry storm after an update of 10 minutes has the same outcome for twice the work.
    """
    assert observation._choose_client_horizon_s(make_scenario(load), recovery_s) == horizon_s


@pytest.mark.parametrize(
    ("events_per_s", "interval", "patience_s"),
    [
        pytest.param(1e3, "1s", 160, id="a small swarm gets the whole horizon"),
        pytest.param(1e7, "1s", 60, id="a large one gets a minute"),
        pytest.param(1e7, "30s", 101, id="or outlasts the load balancer's checks"),
    ],
)
def test_patience_of_a_large_swarm_covers_its_timers(
    events_per_s: float, interval: str, patience_s: float
) -> None:
    pilot = made_up.make_busy_run(events=100 * events_per_s)
    check = f"{{interval: {interval}, failures: 3, timeout: 1s}}"
    scenario = make_scenario(OPEN_LOAD, outside=f"{{load_balancer: {{healthcheck: {check}}}}}")
    assert plan(scenario, pilot).patience_s == patience_s


def test_cold_pool_is_full_before_a_crash() -> None:
    """A crash fails 401 requests on a full pool of 2,000, and 110 on one that is still filling."""
    run = prepare(make_scenario("rate: 20/s, connection: {pool: 2000}", start="cold"))
    assert (run._choose_warmup_ps() + run._at_ps) / S == 2000 / 20


@pytest.mark.parametrize(("replacement_s", "patience_s"), [(5, 60), (100, 300)])
def test_drain_has_time_for_every_command_even_if_no_task_can_move(
    replacement_s: float, patience_s: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two replicas that take 150 s to start lose no request, but 280 with a patience of 60 s."""
    monkeypatch.setattr(observation, "estimate_replacement_s", lambda _: replacement_s)
    run = prepare(make_scenario(OPEN_LOAD), case=DRAIN)
    operator = run._create_operator(DRAIN)
    assert operator.patience_s == patience_s
    assert run._plan_schedule(operator).deadline_s > 4 * (patience_s + 2)


@dataclass
class MadeUpRun:
    """A run of 200 req/s whose swarm settles at 30 s. Each function takes the time in seconds."""

    failed_per_s: Callable[[int], int] = lambda _: 0
    queued: Callable[[int], int] = lambda _: 0
    dead: Callable[[int], int] = lambda _: 0
    p99_over_limit: Callable[[int], float] = lambda _: 0.5
    settles_s: float = 30
    commands_end_s: float = 0
    max_work_s: float = 1000
    lasting_per_s: float = 0

    def watch(self, monkeypatch: pytest.MonkeyPatch) -> tuple[int, str | None]:
        """Return when the run ends, and why if it is cut short."""
        env = SimpleNamespace(now=0, now_ps=0)
        totals = np.array([[0, 1000]])
        plane = SimpleNamespace(
            count_finished_requests=totals.copy,
            count_open_requests=lambda: 0,
            accounting=SimpleNamespace(
                count_waiting_and_served_requests=lambda: (self.queued(env.now), 0)
            ),
            topology=SimpleNamespace(request_stats=SimpleNamespace(names=["users"])),
            memory=SimpleNamespace(run=SimpleNamespace()),
        )
        model = build_model(make_scenario(OPEN_LOAD))
        run: Any = SimpleNamespace(env=env, data_plane=plane, model=model, scenario=model.scenario)
        run.cut_short_by = run.window = None
        no_fault = made_up.make_busy_run()

        def open_window(*_: object) -> object:
            until_ps = env.now_ps + 10 * S
            return SimpleNamespace(since_ps=env.now_ps, until_ps=until_ps, collect=lambda: no_fault)

        def judge(*_: object) -> list[Any]:
            ratio = self.p99_over_limit(env.now)
            status = "fail" if ratio > 1 else "pass"
            return [SimpleNamespace(text="p99", status=status, margin=1 / ratio - 1)]

        size = RunSize.of_setup(model)._replace(has_control_plane=True)

        def measure(_: object) -> RunSize:
            length_s = env.now + model.scenario.warmup_ps / S
            events = plane.memory.run.handled_resource_event_count
            return size._replace(events=events, length_s=length_s)

        monkeypatch.setattr(recovery_watch, "Window", open_window)
        monkeypatch.setattr(recovery_watch, "measure_open_run", measure)
        monkeypatch.setattr(
            recovery_watch, "count_dead_connections", lambda _: {"web": self.dead(env.now)}
        )
        monkeypatch.setattr(RecoveryWatch, "_is_swarm_busy", lambda *_: env.now < self.settles_s)
        usual = {each.place: each for each in list_recoveries(no_fault)}
        schedule = Schedule(1, 30, 500, 0, 0, patience_s=100, outage_s=60, quiet_s=10, window_s=10)
        watch = RecoveryWatch(usual, judge, schedule, self.max_work_s, (), self.lasting_per_s)
        while True:
            env.now += 1
            env.now_ps += S
            totals += (200, self.failed_per_s(env.now))
            plane.memory.run.handled_resource_event_count = 1e6 * env.now
            if watch(run, is_changing=env.now < self.commands_end_s):
                return env.now, run.cut_short_by


ENDINGS = {
    "one window follows the swarm's recovery": (MadeUpRun(), 40, None),
    "a few dead connections add under 5%": (MadeUpRun(dead=lambda _: 49), 40, None),
    "more are awaited": (MadeUpRun(dead=lambda t: 51 * (t < 55)), 60, None),
    "errors that a timer ends are awaited": (MadeUpRun(lambda t: 200 * (t < 75)), 90, None),
    "other errors end with the patience": (MadeUpRun(lambda _: 20), 130, None),
    "or once they are steady, as after a light run": (
        MadeUpRun(lambda _: 20, lasting_per_s=25),
        50,
        "lasting",
    ),
    "but not if that had another rate": (MadeUpRun(lambda _: 20, lasting_per_s=5), 130, None),
    "or while they use up dead connections": (
        MadeUpRun(lambda t: 20 * (t < 80), dead=lambda t: max(0, 1600 - 20 * t), lasting_per_s=20),
        90,
        None,
    ),
    "a steady miss gets a second window": (MadeUpRun(p99_over_limit=lambda _: 2), 50, None),
    "unless dead connections are being used up": (
        MadeUpRun(p99_over_limit=lambda t: 2 if t <= 70 else 0.5, dead=lambda t: max(0, 70 - t)),
        80,
        None,
    ),
    "a miss that improves is followed": (MadeUpRun(p99_over_limit=lambda t: 2e5 / t**3), 60, None),
    "a collapse is recognized": (MadeUpRun(lambda _: 200, lambda t: 100 * t), 61, "collapse"),
    "a stall that ends within a minute is no collapse": (
        MadeUpRun(lambda t: 200 * (t < 55), lambda t: 100 * t * (t < 55)),
        70,
        None,
    ),
    "nor is an outage during a long drain": (
        MadeUpRun(lambda t: 200 * (t < 100), lambda t: 100 * t * (t < 100), commands_end_s=100),
        110,
        None,
    ),
    "a queue that drains is no collapse": (
        MadeUpRun(lambda t: 200 * (t < 75), lambda t: max(0, 7500 - 100 * t)),
        90,
        None,
    ),
    "new tasks may end an overload": (
        MadeUpRun(lambda t: 200 * (t < 70), lambda t: 100 * t * (t < 70), settles_s=70),
        80,
        None,
    ),
    "unless the overload keeps them from starting": (
        MadeUpRun(lambda _: 200, lambda t: 100 * t, settles_s=math.inf),
        90,
        "collapse",
    ),
    "a swarm that never settles reaches the deadline": (
        MadeUpRun(settles_s=math.inf),
        500,
        "bound",
    ),
    "or the bound on its work": (MadeUpRun(settles_s=math.inf, max_work_s=25), 60, "bound"),
}


@pytest.mark.parametrize(("run", "end_s", "reason"), ENDINGS.values(), ids=ENDINGS)
def test_end_of_a_run(
    run: MadeUpRun, end_s: int, reason: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert run.watch(monkeypatch) == (end_s, reason)


def test_aftermath_of_a_follower_waits_for_an_election_because_it_may_lead_in_another_run() -> None:
    """Raft's election timeout is 10 to 20 s, and a split vote adds another."""
    scenario = make_scenario(OPEN_LOAD)
    run: Any = SimpleNamespace(record=make_crash(), case=CRASH, scenario=scenario, at_ps=S)

    after = experiment._start_after(scenario, run, RunPeriod(0, S))

    assert after.warmup_ps - run.record.duration_ps == 30 * S


@pytest.mark.parametrize(
    ("call", "timers_s"),
    [
        ("to: tasks.api, discovery: 45s", 45),
        ("to: tasks.api, dns: {cache: 70s}", 70),
        ("to: tasks.api, dns: {cache: true}", 7),
        ("to: api, dns: {cache: 70s}", 7),
        ("to: api", 7),
    ],
)
def test_run_outlasts_the_time_for_which_a_caller_keeps_an_address(
    call: str, timers_s: int
) -> None:
    """The load balancer needs up to three checks of 2 s, and a timeout of 1 s."""
    services = f"{{web: {{ports: ['80:80'], calls: [{{{call}}}]}}, api: {{}}}}"
    assert plan(make_scenario(OPEN_LOAD, services=services)).timers_s == timers_s
