"""How containers and dockerd share a node's memory, CPU and link."""

import math
from types import SimpleNamespace

import pytest

from netsim.simulation.controlplane.agents.cpu_bound_tasks import CpuBoundThreadScheduler
from netsim.simulation.controlplane.agents.dockerd_cpu import CompetingBackgroundThreads, DockerdCpu
from netsim.simulation.controlplane.agents.fair_share import FairShareJob, compute_fair_share
from netsim.simulation.controlplane.agents.memory import (
    ContainerMemoryAccountingEntry,
    select_oom_victims,
)
from netsim.simulation.controlplane.feedback.cpu_feedback import CpuLoad
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.environment import PicosecondEnvironment
from tests.simulation.controlplane.exact_swarms import (
    ON_WORKER_1,
    ExactSwarm,
    faults,
    near,
    operations,
    ps,
    web,
)

NODES_WITH_1_GIB = "nodes: {manager: {role: manager}, worker: {count: 2, memory: 1GiB}}"
NODES_WITH_100_MBIT = "nodes: {manager: {role: manager}, worker: {count: 2, nic: {rate: 100Mbit}}}"


class CountingPlane:
    """A data plane with a given number of requests in each task, which keeps the alarms."""

    def __init__(self) -> None:
        self.requests, self.alarms = 0, {}

    def advance(self, now_ps: int) -> None:
        pass

    def count_active_requests(self, name: str) -> int:
        return self.requests

    def set_request_count_alarm(self, name, count, callback) -> None:
        self.alarms[name], self.ring = count, callback


@pytest.mark.parametrize(
    ("used", "limit", "victims"),
    [
        ((60, 40), 60, ""),
        ((61, 40), 60, "a"),
        ((40, 61), None, "b"),
        ((51, 51), None, "b"),  # The younger one.
        ((70, 60, 50), None, "ab"),
        ((70, 50, 50), None, "a"),
    ],
)
def test_oom_killer_takes_those_over_their_limit_and_then_the_largest(used, limit, victims):
    model = SimpleNamespace(nodes={"n": SimpleNamespace(name="n", memory_bytes=100)})
    spec = SimpleNamespace(resources=SimpleNamespace(limits=SimpleNamespace(memory=limit)))
    usage = {
        ContainerMemoryAccountingEntry("abc"[age], 0, spec, age, print): size
        for age, size in enumerate(used)
    }
    assert "".join(each.name for each, _ in select_oom_victims(model, usage)) == victims


def test_initial_task_is_killed_when_the_warm_up_ends_and_its_successor_at_once() -> None:
    service = web("memory: {base: 11MiB}, resources: {limits: {memory: 10MiB}}")
    lab = ExactSwarm("warmup: 2s", service).run(6)
    assert lab.times_s("oom_kill") == near(0, 0.2 + 5.2)
    assert [record.label for record in lab.swarm.failovers.records] == ["oom_kill web"]


@pytest.mark.parametrize(
    ("settings", "first_misfit"),
    [("resources: {limits: {memory: 200MiB}}", 11), ("replicas: 1", 93), ("replicas: 2", 42)],
)
def test_first_request_that_exceeds_the_limit_or_the_node_kills(settings, first_misfit) -> None:
    memory = "memory: {base: 100MiB, per_request: 10MiB}"
    lab = ExactSwarm(NODES_WITH_1_GIB, web(memory, ON_WORKER_1, settings))
    plane = CountingPlane()
    lab.swarm.oom_killer.observe_load(plane)
    lab.run(1)
    for requests, kills in ((first_misfit - 1, 0), (first_misfit, 1)):
        assert set(plane.alarms.values()) == {first_misfit}
        plane.requests = requests
        plane.ring()
        assert len(lab.rows("oom_kill")) == kills
    assert lab.rows("oom_kill")[0]["detail"].params["under_load"]


@pytest.mark.parametrize(
    ("groups", "share"),
    [
        ([(1, 2), (1, 4)], math.inf),
        ([(1, 9), (1, 2)], 4),
        ([(2, 9), (1, 9)], 2),
        ([(1, 3), (4, 4)], 2),
    ],
)
def test_fair_share_of_six_units_serves_the_small_demands_first(groups, share) -> None:
    assert compute_fair_share(6, groups) == share


@pytest.mark.parametrize(
    ("load", "demand", "fraction"),
    [
        (CpuLoad(0, 0), 8, 1),
        (CpuLoad(3, 3), 1, 1),
        (CpuLoad(3, 3), 2, 0.5),
        (CpuLoad(3.76, 2), 2, 0.12),
        (CpuLoad(3.84, 14), 2, 0.25),  # Saturated: 2 of 16 threads get half a core.
        (CpuLoad(5, 10**6), 1, 0.004),
    ],
)
def test_background_work_gets_the_idle_cores_or_its_share_of_threads(load, demand, fraction):
    assert load.get_granted_cpu_fraction(demand, 4) == pytest.approx(fraction)


def test_dockerd_speeds_up_at_the_sample_that_finds_the_load_gone() -> None:
    env = PicosecondEnvironment()
    slowdowns = []
    cpu = DockerdCpu(env, 2, on_slowdown=slowdowns.append)
    cpu.get_load = lambda: CpuLoad(1.5, 2)
    jobs = [env.process(cpu.run_cpu_work(7, ps(1))) for _ in range(2)]
    env.run(2)
    assert slowdowns[-1] == {7: 2 / 0.5}
    cpu.get_load = CpuLoad
    cpu.on_cpu_usage_sample()
    env.run(env.all_of(jobs))
    assert (env.now, slowdowns[-1]) == (2.5, {})


def test_background_threads_compete_with_dockerd_and_follow_an_m_m_infinity_queue() -> None:
    means = []

    def poisson(mean: float) -> int:
        means.append(mean)
        return 3

    rng = SimpleNamespace(poisson=poisson, binomial=lambda count, share: round(count * share))
    threads = CompetingBackgroundThreads(lambda: rng, 2, ps(10), 0)
    cpu = DockerdCpu(PicosecondEnvironment(), 2, threads)
    cpu.jobs[cpu.env.event()] = job = FairShareJob(0, 1, 1)
    cpu.allocate_rates()
    assert (job.rate, cpu.get_time_to_rate_change_ps()) == (0.5, ps(10) / (4 * 5))
    assert threads.sample_thread_count(ps(10 * math.log(3))) == 1 + 3
    assert means == pytest.approx([2, 2 * 2 / 3])


@pytest.mark.parametrize(
    ("start_s", "received_s", "end_s"),
    [
        (0, 0.25, 1 + 1.75 / 0.25),
        (0, 3, 2),  # Threads never get more than they ask for.
        (0, None, 2),
        (0.5, 0.25, 1 + 1.75 / 0.5),
        (0.6, 0.2, 1 + 1.8),  # Less than half an interval predicts nothing.
    ],
)
def test_progress_of_threads_follows_the_cpu_time_that_they_received(start_s, received_s, end_s):
    env = PicosecondEnvironment()
    cpu = CpuBoundThreadScheduler(env, 4, {0: 4})
    env.run_until_ps(ps(start_s))
    job = env.process(cpu.run_job(FairShareJob(0, ps(2), 1)))
    env.run(1)
    cpu.get_load = lambda: CpuLoad(0, 0, received_s and ps(received_s))
    cpu.on_cpu_usage_sample()
    assert cpu.have_threads_run_recently == (received_s is not None and start_s <= 0.5)
    env.run(job)
    assert [env.now] == near(end_s)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threads", "limits", "run_s"), [(2, "", 1), (8, "", 2), (2, "cpus: 0.5", 4)]
)
def test_job_with_threads_needs_its_duration_on_each_of_them(threads, limits, run_s) -> None:
    work = f"work: {{background_threads: {threads}}}, resources: {{limits: {{{limits}}}}}"
    lab = ExactSwarm(web("mode: replicated-job, image: {job_duration: 1s}", work)).run(5)
    assert lab.sent_s(CommandKind.TASK_EXITED) == near(run_s)


def test_steal_slows_dockerd_and_delays_its_messages_in_steps_of_10_ms() -> None:
    lab = ExactSwarm(faults("at: 0s, steal: worker-1, share: 98%")).run(1)
    cpus = lab.swarm.cpus
    assert [cpus.get_granted_cores(node, 2) for node in (0, 1)] == pytest.approx([2, 0.04])
    work = lab.env.process(cpus.consume_dockerd_cpu(1, ps(0.08)))
    assert lab.run(1.5).swarm.underlay.daemon_delay_ps.tolist() == [0, ps(0.01), 0]  # Of 12.5 ms.
    lab.env.run(work)
    assert [lab.env.now] == near(2)
    assert lab.swarm.underlay.is_ideal


def test_operation_takes_longer_on_a_slower_processor() -> None:
    cpus = ExactSwarm().swarm.cpus
    cpus.model = SimpleNamespace(
        nodes={"manager-1": SimpleNamespace(profile=SimpleNamespace(speed=0.5))}
    )
    assert cpus.draw_cpu_time_ps(0, "start", 100) == 200


@pytest.mark.parametrize(
    ("load_mbit", "pull_mbit"), [(0.9, 100), (1, 99), (20, 80), (50, 50), (90, 50)]
)
def test_pull_gets_what_the_load_leaves_but_at_least_half_of_the_link(load_mbit, pull_mbit):
    lab = ExactSwarm(NODES_WITH_100_MBIT)
    pulls = lab.swarm.agents.pulls
    pulls.observe_load(SimpleNamespace(get_received_bps=lambda node: load_mbit * 1e6))
    lab.commands.clear()
    assert lab.time_s(pulls.pull(1, "app", 12_500_000)) == near(100 / pull_mbit)
    traffic = [x for x in lab.sent(CommandKind.BACKGROUND_TRAFFIC) if x.subject == "worker-1"]
    assert {each.link.direction for each in traffic} == {"receives"}
    assert traffic[0].value - traffic[1].value == 50e6


def test_pull_follows_a_new_sample_of_the_load_and_a_rate_limit() -> None:
    lab = ExactSwarm(NODES_WITH_100_MBIT, faults("at: 2s, link: worker-1, rate: 10Mbit"))
    monitor = SimpleNamespace(get_received_bps=lambda node: 40e6 * (lab.env.now >= 1))
    lab.swarm.agents.pulls.observe_load(monitor)
    lab.env.call_later(ps(1), monitor.on_rates_measured)
    size_bytes = (100 + 60 + 5) * 10**6 // 8
    assert lab.time_s(lab.swarm.agents.pulls.pull(1, "app", size_bytes)) == near(3)


@pytest.mark.parametrize(("other", "end_s"), [((1, "app"), 1), ((1, "db"), 2), ((2, "app"), 2)])
def test_pulls_share_the_registry_unless_they_are_the_same(other, end_s) -> None:
    lab = ExactSwarm()
    lab.env.process(lab.swarm.agents.pulls.pull(*other, 125 * 10**6))
    assert lab.time_s(lab.swarm.agents.pulls.pull(1, "app", 125 * 10**6)) == near(end_s)


def container(settings: str) -> str:
    return f"containers: {{db: {{node: worker-1, {settings}}}}}"


def test_container_restarts_with_a_backoff_that_doubles_and_resets_after_10_s() -> None:
    kills = (f"at: {at_s}s, kill_task: db" for at_s in (1, 2, 12.2, 22.8))
    lab = ExactSwarm(container("restart: always"), faults(*kills)).run(24)
    assert lab.times_s("started again") == near(1.2, 2.3, 12.7, 23)
    assert lab.sent_s(CommandKind.TASK_RESTARTED) == near(1.2, 2.3, 12.7, 23)
    steps = lab.swarm.context.repairs[1].steps
    assert [(x.start_ps, x.end_ps) for x in steps[:2]] == [(ps(2), ps(2.2)), (ps(2.2), ps(2.3))]


@pytest.mark.parametrize(
    ("policy", "starts"), [("'no'", 0), ("'on-failure:2'", 2), ("on-failure", 3)]
)
def test_policy_limits_the_restarts_of_a_container(policy, starts) -> None:
    lab = ExactSwarm(container(f"restart: {policy}, image: {{fails_after: 1s}}")).run(4.5)
    assert len(lab.rows("started again")) == starts


@pytest.mark.parametrize(
    ("policy", "fault", "exited_s", "started_s"),
    [
        ("always", "crash: worker-1, for: 1s", [], [32.1]),
        ("on-failure", "crash: worker-1, for: 1s", [], []),
        ("unless-stopped", "kill_daemon: worker-1, for: 1s", [2.2], [2.9]),
        ("always", "restart_daemon: worker-1", [11], [11.9]),
    ],
)
def test_daemon_starts_the_containers_that_always_restart(policy, fault, exited_s, started_s):
    lab = ExactSwarm(container(f"restart: {policy}"), faults(f"at: 1s, {fault}")).run(33)
    assert lab.times_s("exited") == near(*exited_s)
    assert lab.times_s("started again") == near(*started_s)


def test_pending_restart_is_canceled_when_the_daemon_is_killed() -> None:
    events = ["at: 1s, kill_task: db", "at: 1.05s, kill_daemon: worker-1", "at: 2s, kill_task: db"]
    lab = ExactSwarm(container("restart: always"), faults(*events)).run(3)
    assert (lab.times_s("started again"), lab.times_s("no target")) == ([], [2])


def test_container_leaves_its_overlays_while_it_is_stopped() -> None:
    lab = ExactSwarm(
        "networks: {a: {attachable: true}, b: {attachable: true}}",
        container("restart: always, networks: [a]"),
        operations("at: 1s, connect: {db: b}", "at: 2s, disconnect: {db: a}"),
        faults("at: 3s, kill_task: db"),
    ).run(4)
    kinds = (CommandKind.NETWORK_CONNECT, CommandKind.NETWORK_DISCONNECT)
    assert [[x.network for x in lab.sent(kind)] for kind in kinds] == [["b", "b"], ["a", "b"]]
    assert lab.sent_s(CommandKind.NETWORK_CONNECT) == near(1, 3.23)
    assert lab.sent_s(CommandKind.SANDBOX_REMOVED) == near(3)
    added = lab.sent(CommandKind.DNS_RECORD_ADD)
    assert added[0].nodes.tolist() == [1]
    assert sorted(node for each in added for node in each.nodes.tolist()) == [0, 0, 1, 1, 2, 2]


def test_container_over_its_memory_limit_is_killed() -> None:
    lab = ExactSwarm(container("memory: {base: 11MiB}, resources: {limits: {memory: 10MiB}}"))
    assert lab.run(1).subjects("exited") == ["db"]
    assert lab.swarm.channel.exit_causes["db"].code == "memory"


def test_second_sample_corrects_only_the_work_since_the_first() -> None:
    env = PicosecondEnvironment()
    cpu = CpuBoundThreadScheduler(env, 4, {0: 4})
    job = env.process(cpu.run_job(FairShareJob(0, ps(4), 2)))
    for at_s, received_s in ((1, 1), (2, 0.5)):
        env.run(at_s)
        cpu.get_load = lambda received_s=received_s: CpuLoad(0, 0, ps(received_s))
        cpu.on_cpu_usage_sample()
    env.run(job)
    assert [env.now] == near(2 + 2.5 / 0.5)


def test_container_restart_is_abandoned_if_the_node_fails_during_the_start() -> None:
    events = faults("at: 1s, kill_task: db", "at: 1.15s, crash: worker-1")
    assert ExactSwarm(container("restart: always"), events).run(2).rows("started again") == []


def test_container_on_a_dead_node_cannot_leave_its_network() -> None:
    lab = ExactSwarm(
        "networks: {a: {attachable: true}}",
        container("networks: [a]"),
        faults("at: 1s, crash: worker-1"),
        operations("at: 2s, disconnect: {db: a}"),
    )
    assert (lab.run(3).times_s("no target"), lab.rows("disconnected")) == ([2], [])


def test_task_whose_requests_alone_use_memory_can_be_killed_for_it() -> None:
    lab = ExactSwarm(web("memory: {per_request: 10MiB}, resources: {limits: {memory: 200MiB}}"))
    plane = CountingPlane()
    lab.swarm.oom_killer.observe_load(plane)
    lab.run(1)
    assert plane.alarms == {"web.1": 21}
    plane.requests = 21
    plane.ring()
    assert lab.swarm.channel.exit_causes["web.1"].code == "memory"


def test_container_that_exits_while_its_daemon_is_down_waits_for_it() -> None:
    events = faults("at: 1s, kill_daemon: worker-1, for: 4s", "at: 2s, kill_task: db")
    lab = ExactSwarm(container("restart: always"), events).run(7)
    (started_s,) = lab.times_s("started again")
    assert (lab.times_s("exited"), started_s > 5) == ([2], True)
