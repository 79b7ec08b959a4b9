"""Tests for autoscaling by the Kubernetes HPA rule, driven by simulated load."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.services import Autoscale
from netsim.simulation.controlplane.managers.autoscale import (
    compute_desired_replicas,
)
from netsim.simulation.run import SimulationRun
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.loaded_swarms import simulate_with_load

SCENARIO_YAML = """netsim: 1
duration: {duration}s
warmup: 5s
nodes:
  m: {{role: manager, count: 1, cores: 2}}
  w: {{count: 4, cores: 8}}
networks: {{shop: {{}}}}
services:
  web:
    replicas: {replicas}
    networks: [shop]
    ports: ['8080:80']
    image: {{shutdown_time: 1s}}
    work: {{cpu: {cpu}, workers: 2}}
    placement: {{constraints: [node.role == worker]}}
    autoscale: {{target: {{{target}}}, min: 2, max: 12, interval: {interval}s,
      cooldown: {cooldown}s}}
load: {{users: {{from: outside, to: 'web:8080', rate: {arrivals}, timeout: 1s, connection: new}}}}
"""


def autoscale_scenario_yaml(
    target: str = "requests: 20/s",
    arrivals: str = "{constant: 100/s}",
    replicas: int = 2,
    interval: int = 5,
    cooldown: int = 0,
    duration: int = 30,
    cpu: str = "1ms",
) -> str:
    return SCENARIO_YAML.format(**locals())


def list_scaling_steps(result: RunRecord) -> list[tuple[float, str]]:
    """Return (time in seconds, "N to M") for each autoscaling decision."""
    return [
        (float(str(row["t_s"])), "{before} to {after}".format(**row["detail"].params))
        for row in result.timeline
        if row["what"] == "autoscale"
    ]


def make_autoscale_rule(**overrides: object) -> Autoscale:
    return Autoscale.model_validate(
        {"target": {"requests": "50/s"}, "min": 2, "max": 10} | overrides
    )


@pytest.mark.parametrize(
    ("total", "replicas", "expected"),
    [
        (200, 4, 4),  # on target
        (219, 4, 4),  # within the 10% tolerance
        (221, 4, 5),
        (181, 4, 4),
        (179, 4, 4),  # three replicas would exceed the target
        (149, 4, 3),
        (5000, 4, 10),  # capped at max
        (0, 4, 2),  # raised to min
        (400, 1, 8),
    ],
)
def test_desired_replicas_follow_hpa_formula(total: float, replicas: int, expected: int) -> None:
    """The rule is ceil(current * value / target), unless the ratio is within 0.1 of 1.

    Source: Kubernetes documentation, "Horizontal Pod Autoscaling", algorithm details.
    """
    assert compute_desired_replicas(make_autoscale_rule(), total, replicas) == expected


@pytest.mark.usefixtures("fixed_timer_phases")
def test_constant_load_is_met_in_one_scaling_step(tmp_path: Path) -> None:
    """100 req/s at a target of 20 req/s per task needs 5 tasks from the first evaluation."""
    result = simulate_with_load(autoscale_scenario_yaml(duration=16), tmp_path)
    assert list_scaling_steps(result) == [(5.0, "2 to 5")]
    assert [row["detail"].params for row in result.timeline if row["what"] == "autoscale"] == [
        {"before": 2, "after": 5, "metric": "requests", "value": 50}
    ]
    assert sum(row["what"] == "running" for row in result.timeline) == 3


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_worker_utilization_target_follows_utilization_law(tmp_path: Path) -> None:
    """600 req/s of 10 ms keep 6 workers busy, so a 50% target needs 6 tasks of 2 workers.

    With exponential work, a 10 s sample varies by 1/sqrt(6000) = 1.3%, which can round up to 7.
    """
    result = simulate_with_load(
        autoscale_scenario_yaml(
            "workers: 50%",
            "{poisson: 600/s}",
            replicas=4,
            interval=10,
            duration=60,
            cpu="{exponential: {mean: 10ms}}",
        ),
        tmp_path,
    )
    ((at, step),) = list_scaling_steps(result)
    assert (at, step) in ((10.0, "4 to 6"), (10.0, "4 to 7"))


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_autoscaler_follows_load_up_and_down_and_respects_cooldown(tmp_path: Path) -> None:
    """The load is 100 req/s, 200 from 12 s and 40 from 42 s; evaluations are 5 s apart."""
    wave = (
        "{constant: [[0s, 100/s], [12s, 100/s], [12.1s, 200/s], [42s, "
        "200/s], "
        "[42.1s, "
        "40/s], [80s, 40/s]]}"
    )
    decisions = list_scaling_steps(
        simulate_with_load(
            autoscale_scenario_yaml(arrivals=wave, cooldown=14, duration=80), tmp_path
        )
    )
    # The evaluation at 15 s falls into the cooldown.
    assert decisions[:2] == [(5.0, "2 to 5"), (20.0, "5 to 10")]
    # The sample at 45 s still includes the old load, so a second step follows the cooldown.
    assert [at for at, _ in decisions[2:]] == [45.0, 60.0]
    assert decisions[-1][1].endswith(" to 2")


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_scaling_decision_does_not_change_earlier_requests(tmp_path: Path) -> None:
    """Requests that finish before the decision at 15 s are the same as without any decision."""
    logs = [
        simulate_with_load(
            autoscale_scenario_yaml(target, "{poisson: 150/s}", interval=15, duration=20), tmp_path
        )
        .workloads["users"]
        .log
        for target in ("requests: 20/s", "requests: 200/s")
    ]
    early = logs[0].finish_ps < 15 * PS_PER_S
    assert early.sum() > 1500
    assert (logs[0].finish_ps[early] == logs[1].finish_ps[early]).all()
    assert not np.array_equal(logs[0].finish_ps, logs[1].finish_ps)


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_autoscaler_corrects_a_manual_change_of_the_replicas(tmp_path: Path) -> None:
    model = build_model(load_scenario_text(autoscale_scenario_yaml(duration=12), tmp_path))
    run = SimulationRun(model, 3, 0)
    run.env.run(until=7)
    run.env.process(run.swarm.updater.scale("web", 9))
    steps = list_scaling_steps(run.run())
    assert steps == [(5.0, "2 to 5"), (10.0, "9 to 5")]


@pytest.mark.slow
@pytest.mark.usefixtures("fixed_timer_phases")
def test_two_services_can_scale_at_the_same_time(tmp_path: Path) -> None:
    source = (
        autoscale_scenario_yaml()
        + "  more: {from: outside, to: 'api:9090', rate: {constant: 60/s}, connection: new}\n"
    )
    source = source.replace(
        "load: {users:",
        "  api: {replicas: 1, ports: ['9090:90'], "
        "autoscale: {target: {requests: 10/s}, "
        "max: 9, interval: 5s}}\nload:\n  users:",
    ).replace("connection: new}}\n", "connection: new}\n")
    result = simulate_with_load(source, tmp_path)
    decisions = [(row["t_s"], row["who"]) for row in result.timeline if row["what"] == "autoscale"]
    assert decisions == [(5.0, "api"), (5.0, "web")]


@pytest.mark.usefixtures("fixed_timer_phases")
def test_autoscaled_sender_keeps_its_total_request_rate(tmp_path: Path) -> None:
    """The service sends 20 req/s while it scales up at 5 s and down after its load ends."""
    source = (
        autoscale_scenario_yaml(
            duration=20, arrivals="{constant: [[0s, 100/s], [7s, 100/s], [7s, 0/s]]}"
        )
        .replace("load: {users:", "  api: {replicas: 2, networks: [shop]}\nload:\n  users:")
        .replace("connection: new}}\n", "connection: new}\n")
    )
    source += "  behind: {from: web, to: api, rate: {constant: 20/s}, connection: new}\n"
    result = simulate_with_load(source, tmp_path)
    counts = [detail for _, detail in list_scaling_steps(result)]
    assert counts[0] == "2 to 5"
    assert counts[-1].endswith(" to 2")
    assert (
        np.histogram(result.workloads["behind"].log.start_ps / PS_PER_S + 0.005, np.arange(21))[
            0
        ].tolist()
        == [20] * 20
    )


@pytest.mark.slow
def test_timer_has_another_phase_in_each_run(tmp_path: Path) -> None:
    text = autoscale_scenario_yaml(arrivals="{constant: 90/s}", duration=8)
    steps = [list_scaling_steps(simulate_with_load(text, tmp_path, run)) for run in range(4)]
    assert [step for ((_, step),) in steps] == ["2 to 5"] * 4
    assert len({at for ((at, _),) in steps}) == 4
