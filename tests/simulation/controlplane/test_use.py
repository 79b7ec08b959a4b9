"""What requests take of the cores makes jobs end and containers start later.

Sources: conservation of processor time (a job has what requests leave, which take their rate times their
work), equal shares of threads on a full node (EEVDF), and the data plane's own threads, asked
again.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.controlplane.cpu_feedback import CpuUsageRecorder, CpuUsageTrace, SpareCpu
from netsim.simulation.controlplane.link_feedback import LinkLoadTrace
from netsim.simulation.controlplane.managers.autoscale import ScalingDecision
from netsim.simulation.coupling.control_events import ControlPlaneTrace
from netsim.simulation.coupling.fixed_point import FixedPointIteration
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, profile: zero.yaml}, w: {cores: 2, profile: zero.yaml}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], placement: {constraints: [node.role == worker]}, work: {cpu: {exponential: {mean: 4ms}}, workers: 16}}
  job: {mode: replicated-job, replicas: 0, placement: {constraints: [node.role == worker]}, image: {job_duration: 8s}, work: {background_threads: 2}}
load:
  users: {from: outside, to: "web:8080", LOAD, connection: {pool: 100}}
operations: [{at: 4s, scale: {job: 1}}]
"""


def text(load: str, workers: int = 16) -> str:
    return TEXT.replace("LOAD", load).replace("workers: 16", f"workers: {workers}")


class Counted(FixedPointIteration):
    """Passes that count themselves."""

    count = 0

    def run_data_plane(
        self, found: ControlPlaneTrace
    ) -> tuple[DataPlane, LinkLoadTrace, CpuUsageRecorder, ScalingDecision | None]:
        self.count += 1
        return super().run_data_plane(found)


def passes(written: str, folder: Path, replication: int = 0) -> Counted:
    model = build_model(load_scenario_text(written, folder))
    return Counted(DataPlane, model, 3, replication, lambda now_ps: False, keep_requests=True)


def took(run: FixedPointIteration) -> float:
    """How long the job computed (s), by what is known at the end."""
    (run_ps,) = run.run_control_plane().machines[1][1].run_periods_ps
    return (run_ps[1] - run_ps[0]) / SECOND_PS


@pytest.mark.parametrize("rate", [100, 200, 300])
def test_a_job_has_what_requests_leave(rate: int, tmp_path: Path) -> None:
    """16 core seconds on two cores less 4 ms for each request. The work of the 800 and more that come
    meanwhile is known to 5 %, so what is left to 2 %: three standard errors."""
    run = passes(text(f"rate: {{poisson: {rate}/s}}"), tmp_path)
    run.run()
    assert took(run) == pytest.approx(16 / (2 - 0.004 * rate), rel=0.06)
    *_, cores, _ = run.run_data_plane(run.run_control_plane())
    assert cores.samples[-1][1, 1] / SECOND_PS == pytest.approx(
        16, rel=0.03
    )  # what its threads had in the data plane
    assert run.count - 1 <= 3


def test_on_a_full_node_a_job_has_its_share_by_threads(tmp_path: Path) -> None:
    """Two threads beside six workers that always want a core have a quarter of two cores: 6 core seconds take
    12 s."""
    run = passes(
        text("users: 200", workers=6).replace("job_duration: 8s", "job_duration: 3s"), tmp_path
    )
    run.run()
    assert took(run) == pytest.approx(12, rel=0.05)
    assert run.count <= 3


def test_more_load_never_ends_a_job_earlier(tmp_path: Path) -> None:
    found = []
    for rate in (20, 220, 420):
        run = passes(
            text(f"rate: {{poisson: {rate}/s}}").replace("job_duration: 8s", "job_duration: 4s"),
            tmp_path,
        )
        run.run()
        found.append(took(run))
    assert found == sorted(found)
    assert found[-1] > 4 * found[0]


def test_jobs_one_after_the_other_are_each_as_late(tmp_path: Path) -> None:
    """Four of 4 core seconds at 1.2 cores: each 3.3 s, though none but the first was where it is when the
    load was seen first."""
    written = text("rate: {poisson: 200/s}").replace("job_duration: 8s", "job_duration: 2s")
    run = passes(
        written.replace("replicas: 0,", "replicas: 0, max_concurrent: 1,").replace(
            "job: 1}", "job: 4}"
        ),
        tmp_path,
    )
    run.run()
    runs = [
        (end - begin) / SECOND_PS
        for begin, end in run.run_control_plane().machines[1][1].run_periods_ps
    ]
    assert len(runs) == 4
    assert sum(runs) == pytest.approx(16 / 1.2, rel=0.05)
    assert run.count <= 4


@pytest.mark.parametrize("rest", ["", "faults: [{at: 20s, kill_task: web.1}]\n"])
def test_nothing_runs_again_where_cores_are_not_short(
    rest: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A job beside a hundredth of the cores, and a replacement beside half of them: the result is that of a
    control plane on idle cores."""
    written = text(f"rate: {{poisson: {250 if rest else 5}/s}}") + rest
    written = written.replace("operations: [{at: 4s, scale: {job: 1}}]\n", "") if rest else written
    run = passes(written, tmp_path)
    found = run.run()
    assert run.count == 1
    monkeypatch.setattr(CpuUsageRecorder, "has_significant_effect", lambda self, machines: False)
    plain = passes(written, tmp_path).run()
    assert found.timeline == plain.timeline
    assert found.failovers == plain.failovers
    assert found.resources == plain.resources
    assert found.warnings == plain.warnings
    assert np.array_equal(
        found.workloads["users"].log.finish_ps, plain.workloads["users"].log.finish_ps
    )


def test_a_replacement_starts_later_on_a_full_node(tmp_path: Path) -> None:
    """The start of a container has its share of the cores by threads, too; mean of three."""
    found = []
    for users in (1, 200):
        written = text(f"users: {users}").replace(
            "{networks: [net], ports", "{replicas: 2, networks: [net], ports"
        )
        written = written.replace(
            "operations: [{at: 4s, scale: {job: 1}}]", "faults: [{at: 4s, kill_task: web.1}]"
        ).replace("duration: 40s", "duration: 25s")
        written = written.replace(
            "zero.yaml", "stock"
        )  # threads that never sleep stay where they are
        runs = [passes(written, tmp_path, replication) for replication in range(3)]
        found.append(np.mean([float(run.run().failovers[0]["replaced_s"] or 99) for run in runs]))
        assert all(run.count <= 4 for run in runs)
    assert found[0] < 8
    assert found[0] + 1.5 < found[1] < 20


def test_what_is_left_by_hand() -> None:
    """Four cores: half of them free in the first second, none in the next, in which six threads wait;
    computing threads had 0.8 there."""
    use = CpuUsageTrace(
        [0, SECOND_PS, 2 * SECOND_PS],
        np.array([[0.5], [0.0]]),
        np.array([[1.0], [6.0]]),
        np.array([[np.nan], [0.8]]),
    )
    left = SpareCpu(use, 0, 4)
    assert left.get_available_fraction(0, 1) == left.get_available_fraction(0, 2) == 1
    assert left.get_available_fraction(0, 4) == 0.5
    assert left.get_available_fraction(SECOND_PS, 2) == pytest.approx(2 / 8 * 4 / 2)
    assert left.get_available_fraction(9 * SECOND_PS, 2) == left.get_available_fraction(
        SECOND_PS, 2
    )
    assert left.get_job_fraction(0, 4) == 0.5
    assert left.get_job_fraction(SECOND_PS, 4) == 0.8
    assert left.get_time_to_change_ps(SECOND_PS // 4) == 0.75 * SECOND_PS
    assert left.get_time_to_change_ps(2 * SECOND_PS) == float("inf")
