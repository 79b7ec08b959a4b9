"""Jobs whose threads compute share cores: processor sharing by hand, limits, and conservation of core seconds."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.loading import loads
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.controlplane.agents.cpu_bound_tasks import BusyThreadCpu
from netsim.simulation.controlplane.environment import PicosecondEnvironment
from tests.helpers import SECOND_PS
from tests.simulation.controlplane.swarms import swarm, text

HEAD = "netsim: 1\nduration: 1s\nnodes: {m: {role: manager}}\nservices: {a: "


def service(busy: int, cpus: float | None = None) -> ServiceSpec:
    limit = "" if cpus is None else f", resources: {{limits: {{cpus: {cpus}}}}}"
    return loads(f"{HEAD}{{work: {{background_threads: {busy}}}{limit}}}}}\n").services["a"]


def ends(
    cores: float, jobs: list[tuple[float, int, ServiceSpec, float | None]], nodes: dict[int, int]
) -> list[float]:
    """When (s) jobs end that begin at a time (s) on a node; each thread needs so much (s, None: for ever)."""
    env, found = PicosecondEnvironment(), [float("inf")] * len(jobs)
    machine = BusyThreadCpu(env, cores, nodes)

    def one(k: int, at: float, node: int, spec: ServiceSpec, run: float | None):  # type: ignore[no-untyped-def]
        yield env.timeout(round(at * SECOND_PS))

        def done() -> None:
            found[k] = env.now / SECOND_PS

        machine.start_threads(node, spec, None if run is None else round(run * SECOND_PS), done)

    for k, job in enumerate(jobs):
        env.process(one(k, *job))
    env.run(until=10_000 * SECOND_PS)
    return found


ONE = {0: 64}


def test_two_jobs_of_ten_seconds_take_twenty_on_one_core() -> None:
    assert ends(1, [(0, 0, service(1), 10), (0, 0, service(1), 10)], ONE) == [20, 20]


def test_who_comes_later_takes_its_half_from_then_on() -> None:
    """4 s alone, then both at half speed: the first has 6 left, 12 s; then the second has 4 of its 10 left, alone."""
    assert ends(1, [(0, 0, service(1), 10), (4, 0, service(1), 10)], ONE) == [16, 20]


@pytest.mark.parametrize(
    ("cores", "busy", "limit", "takes"),
    [
        (4, 1, None, 10),
        (4, 4, None, 10),
        (2, 4, None, 20),
        (4, 1, 0.5, 20),
        (4, 4, 2, 20),
        (4, 2, 3, 10),
        (1, 1, 0.25, 40),
    ],
)
def test_each_thread_needs_the_run_time_of_processor_time(
    cores: int, busy: int, limit: float | None, takes: float
) -> None:
    assert ends(cores, [(0, 0, service(busy, limit), 10)], {0: cores}) == [takes]


def test_containers_share_before_their_threads_do() -> None:
    """Two threads in one container have no more of one core than the thread in the other."""
    assert ends(1, [(0, 0, service(2), 5), (0, 0, service(1), 10)], ONE) == [20, 20]


def test_what_a_limit_leaves_goes_to_the_others() -> None:
    assert ends(1, [(0, 0, service(1, 0.2), 2), (0, 0, service(1), 8)], ONE) == [10, 10]


def test_threads_that_compute_for_ever_take_their_share() -> None:
    assert ends(1, [(0, 0, service(1), None), (0, 0, service(1), 10)], ONE) == [float("inf"), 20]


def test_guests_share_their_machine_before_their_containers_do() -> None:
    """Two cores; a guest with one container, and one with three on its two virtual cores. Each guest has one core: 10 s alone, and three of 10/3."""
    jobs = [(0.0, 0, service(1), 10.0), *[(0.0, 1, service(1), 10 / 3)] * 3]
    assert ends(2, jobs, {0: 1, 1: 2}) == pytest.approx([10] * 4)


@pytest.mark.parametrize("seed", range(20))
def test_no_core_second_is_lost_or_made(seed: int) -> None:
    """Jobs without limits that together can always use all cores: the last one ends when the sum of all work is done."""
    luck = np.random.default_rng(seed)
    cores = int(luck.integers(1, 9))
    specs = [(service(cores), float(luck.uniform(0.1, 20))) for _ in range(12)]
    found = ends(cores, [(0, 0, spec, run) for spec, run in specs], {0: cores})
    assert max(found) == pytest.approx(sum(run for _, run in specs), abs=1e-9)


JOB = (
    "services: {{job: {{mode: replicated-job, replicas: {replicas}, placement: {{constraints: [node.role == worker]}}, "
    "image: {{job_duration: {run}s}}, work: {{background_threads: {busy}}}{rest}}}{more}}}\n"
)


def completed(
    replicas: int, busy: int, rest: str = "", more: str = "", events: str = "", run_s: int = 10
) -> list[float]:
    """When the managers hear of the ends (s after the begin, which is 20 s before 0), of jobs on one worker of two cores."""
    job = JOB.format(replicas=replicas, busy=busy, rest=rest, more=more, run=run_s)
    world = swarm(text(job + events, workers=1, duration="120s"))
    world.env.run(until=119 * SECOND_PS)
    return [float(str(row["t_s"])) + 20 for row in world.timeline if row["what"] == "complete"]


def test_jobs_of_a_swarm_take_longer_where_cores_are_shared() -> None:
    """Told within a second or two of the end (stop work and the report's batch)."""
    for replicas, busy, takes in ((2, 1, 10), (2, 2, 20), (4, 1, 20), (3, 2, 30)):
        found = completed(replicas, busy)
        assert len(found) == replicas and all(takes < at < takes + 3 for at in found), (
            replicas,
            busy,
        )


def test_a_job_without_such_threads_lasts_as_long_as_its_image_says() -> None:
    assert all(10 < at < 13 for at in completed(6, 0))


def test_a_limit_holds_a_job() -> None:
    assert all(40 < at < 43 for at in completed(2, 1, ", resources: {limits: {cpus: 0.25}}"))


def test_a_service_that_always_computes_slows_a_job() -> None:
    """Beside two threads of another container on two cores it has one of them."""
    batch = (
        ", batch: {placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}"
    )
    assert all(20 < at < 23 for at in completed(1, 2, more=batch))


def test_what_is_killed_gives_its_share_back() -> None:
    """24 s at half speed beside the threads of another, then 8 s alone."""
    batch = ", batch: {restart_policy: {condition: none}, placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}"
    found = completed(1, 2, more=batch, run_s=20, events="faults: [{at: 4s, kill_task: batch}]\n")
    assert len(found) == 1
    assert 32 < found[0] < 35


def test_a_dead_node_computes_nothing() -> None:
    """Its job's task fails, and begins anew when the node has booted, alone: what it shared the cores with is not wanted any more."""
    batch = ", batch: {restart_policy: {condition: none}, placement: {constraints: [node.role == worker]}, work: {background_threads: 2}}"
    crash = (
        "faults: [{at: 0s, crash: worker-1, for: 10s}]\noperations: [{at: 2s, scale: {batch: 0}}]\n"
    )
    found = completed(1, 2, more=batch, run_s=20, events=crash)
    # Power at 10 s, a boot of 30 s, a delay of 5 s, and 20 s of run.
    assert len(found) == 1
    assert 20 + 65 < found[0] < 20 + 72


def test_a_steal_takes_cores_from_jobs() -> None:
    """20 s at full speed, then half the cores: a job of 30 s of each thread takes 40."""
    found = completed(
        1, 2, run_s=30, events="faults: [{at: 0s, steal: worker-1, share: 50%, for: 60s}]\n"
    )
    assert len(found) == 1
    assert 40 < found[0] < 43


def test_a_container_outside_any_service_computes_too() -> None:
    """Until it is killed after 20 s."""
    box = "containers: {box: {node: worker-1, work: {background_threads: 2}}}\n"
    assert all(20 < at < 23 for at in completed(1, 2, events=box))
    found = completed(1, 2, run_s=20, events=box + "faults: [{at: 0s, kill_task: box}]\n")
    assert len(found) == 1
    assert 30 < found[0] < 33
