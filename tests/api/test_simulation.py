"""`netsim.Simulation` compared with the same events in YAML, with plain SimPy and with theory."""

from __future__ import annotations

import math
import traceback
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import patch

import pytest
import simpy
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.fault_spec import FAULT_KINDS, FaultSpec
from tools.examples import EXAMPLE_FILES

Process = Iterator[simpy.Event]

SWARM = """
netsim: 1
duration: 40s
warmup: 1s
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 3, hostnames: [ant, bee, cow]}
networks: {shop: {}, tools: {attachable: true}, spare: {attachable: true}}
services:
  web:
    replicas: 3
    networks: [shop, tools, spare]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    healthcheck: {interval: 1s}
    update_config: {monitor: 1s}
    work: {cpu: 5ms, workers: 4}
containers:
  cron: {node: manager-1, networks: [tools]}
load:
  users: {from: outside, to: "web:8080", rate: 20/s, timeout: 1s}
  jobs: {from: cron, to: "web:80", rate: 2/s, timeout: 1s, connection: new}
"""
ONE_SERVER = """
netsim: 1
duration: 20s
warmup: 1s
nodes: {node: {role: manager, cores: 4}}
outside: {rtt: 2ms}
services:
  web: {ports: ["8080:80"], work: {cpu: 10ms, workers: 1}}
load:
  users: {from: outside, to: "web:8080", rate: 10/s}
"""


def create(text: str, overrides: dict[str, object] | None = None) -> netsim.Simulation:
    return netsim.Simulation(loads(text, overrides=overrides))


def call_at(sim: netsim.Simulation, at_s: float, action: Callable[[], object]) -> None:
    def process() -> Process:
        yield sim.env.timeout(at_s - sim.env.now)
        action()

    sim.env.process(process())


def get_measurements(result: netsim.Result) -> dict[str, Any]:
    """Return everything in result.json that does not describe the input or the command."""
    data = result.to_dict()
    for check in data["thresholds"]:
        if check["metric"].endswith(".sustained"):
            del check["margin"]  # Backlogs are read more often around events known in advance.
    keys = ("workloads", "nodes", "resources", "services", "failovers", "timeline", "thresholds")
    return {key: data[key] for key in keys} | {"events": data["manifest"]["events"]}


def test_every_fault_and_operation_is_a_method() -> None:
    assert {*FAULT_KINDS, *OperationSpec.verbs} <= set(dir(netsim.Simulation))


@pytest.mark.slow
def test_observing_process_leaves_the_result_of_netsim_run_unchanged() -> None:
    sim = create(SWARM, {"duration": "5s"})
    seen = []

    def observe() -> Process:
        while True:
            yield sim.env.timeout(0.0371)
            users = sim.workloads["users"]
            host = sim.hosts["ant"]
            seen.append((users.completed, users.latency.count, host.nic.tx_bytes))
            assert sim.services["web"].received_requests >= users.completed

    sim.env.process(observe())
    expected = netsim.run(loads(SWARM, overrides={"duration": "5s"}), runs=1, effort="verdict")
    assert get_measurements(sim.run()) == get_measurements(expected)
    assert len(set(seen)) > 50


FAST_CASES = [
    ("faults", "crash: worker-3", lambda sim: sim.crash("cow")),
    ("operations", "scale: {web: 5}", lambda sim: sim.scale("web", 5)),
]
SLOW_CASES = [
    ("faults", "crash: leader, for: 5s", lambda sim: sim.crash("leader", duration_s=5)),
    ("faults", "restart_daemon: worker-1", lambda sim: sim.restart_daemon("worker-1")),
    ("faults", "reboot: worker-1", lambda sim: sim.reboot("worker-1")),
    ("faults", "kill_daemon: ant, for: 9s", lambda s: s.kill_daemon("ant", duration_s=9)),
    ("faults", "link_down: ant, one_way: true", lambda s: s.link_down("ant", one_way=True)),
    (
        "faults",
        "flap: ant, period: 1500ms, times: 2",
        lambda s: s.flap("ant", period_s=1.5, times=2),
    ),
    (
        "faults",
        "link: ant, loss: 5%, delay: 20ms, rate: 1Mbit",
        lambda sim: sim.link("ant", loss=0.05, delay_s=0.02, rate_bps=1e6),
    ),
    ("faults", "partition: [[ant], [bee, cow]]", lambda s: s.partition(["ant"], ["bee", "cow"])),
    ("faults", "cut: [ant, leader], for: 9s", lambda s: s.cut("ant", "leader", duration_s=9)),
    ("faults", "pause_daemon: ant, for: 9s", lambda s: s.pause_daemon("ant", duration_s=9)),
    ("faults", "switch_down: true, for: 2s", lambda sim: sim.switch_down(duration_s=2)),
    ("faults", "kill_task: web.2", lambda sim: sim.kill_task("web.2")),
    ("faults", "unhealthy: web.2", lambda sim: sim.unhealthy("web.2")),
    (
        "faults",
        "degrade_task: web.2, errors: 50%, delay: 1s",
        lambda sim: sim.degrade_task("web.2", errors=0.5, delay_s=1),
    ),
    ("faults", "random: web, mtbf: 20s", lambda sim: sim.random("web", mtbf_s=20)),
    ("faults", "steal: ant, share: 90%", lambda sim: sim.steal("ant", share=0.9)),
    ("faults", "freeze: ant, for: 5s", lambda sim: sim.freeze("ant", duration_s=5)),
    ("faults", "slow_disk: leader, factor: 50", lambda sim: sim.slow_disk("leader", factor=50)),
    ("faults", "registry_down: true", lambda sim: sim.registry_down()),
    ("operations", "drain: ant", lambda sim: sim.drain("ant")),
    ("operations", "pause: ant", lambda sim: sim.pause("ant")),
    ("operations", "activate: ant", lambda sim: sim.activate("ant")),
    ("operations", "promote: ant", lambda sim: sim.promote("ant")),
    ("operations", "demote: manager-2", lambda sim: sim.demote("manager-2")),
    ("operations", "unlock: manager-2", lambda sim: sim.unlock("manager-2")),
    ("operations", "scale: {web: 1}", lambda sim: sim.scale("web", 1)),
    ("operations", "update: {web: {force: true}}", lambda sim: sim.update("web")),
    (
        "operations",
        "update: {web: {image: {size: 200MB}, work: {cpu: 9ms}}}",
        lambda sim: sim.update("web", image={"size": "200MB"}, work={"cpu": "9ms"}),
    ),
    ("operations", "rollback: web", lambda sim: sim.rollback("web")),
    ("operations", "disconnect: {cron: tools}", lambda sim: sim.disconnect("cron", "tools")),
]


#: These are not simulated, because `SWARM` lacks what they need or they only add options.
FURTHER_CASES = [
    (
        "faults",
        "link_down: a, cable: 2, for: 3s",
        lambda s: s.link_down("a", cable=2, duration_s=3),
    ),
    ("faults", "restart_vpn: a, for: 3s", lambda sim: sim.restart_vpn("a", duration_s=3)),
    (
        "faults",
        "block: a, traffic: gossip, one_way: true",
        lambda s: s.block("a", "gossip", one_way=True),
    ),
    ("faults", "partition: [[ant], [bee]]", lambda sim: sim.partition("ant", "bee")),
    (
        "faults",
        "switch_down: spine-1, silent: true",
        lambda s: s.switch_down("spine-1", silent=True),
    ),
    ("faults", "unhealthy: a.2, delay: 4s", lambda sim: sim.unhealthy("a.2", delay_s=4)),
    ("faults", "degrade_task: a.2, refuse: true", lambda sim: sim.degrade_task("a.2", refuse=True)),
    ("faults", "random: a, mtbf: 9s, mttr: 4s", lambda sim: sim.random("a", mtbf_s=9, mttr_s=4)),
    ("faults", "slow_disk: a, delay: 2s", lambda sim: sim.slow_disk("a", delay_s=2)),
    ("operations", "reload: web", lambda sim: sim.reload("web")),
    ("operations", "connect: {cron: spare}", lambda sim: sim.connect("cron", "spare")),
]


def test_method_starts_the_same_event_as_the_entry_in_yaml() -> None:
    sim = object.__new__(netsim.Simulation)
    for key, entry, action in (*FAST_CASES[1:], *SLOW_CASES, *FURTHER_CASES):
        with patch.object(sim, "_start_event") as start:
            action(sim)

        given_key, given = start.call_args.args
        parse = (FaultSpec if key == "faults" else OperationSpec).model_validate
        expected = parse(yaml.safe_load(f"{{at: 1s, {entry}}}"))
        assert (given_key, parse({"at": "1s", **given})) == (key, expected)


@pytest.mark.full
@pytest.mark.parametrize(
    ("key", "entry", "action"),
    [
        *(pytest.param(*case, id=case[1]) for case in FAST_CASES),
        *(pytest.param(*case, id=case[1], marks=pytest.mark.slow) for case in SLOW_CASES),
    ],
)
def test_method_gives_the_same_result_as_the_entry_in_yaml(
    key: str, entry: str, action: Callable[[netsim.Simulation], None]
) -> None:
    sim = create(SWARM)
    call_at(sim, 10, lambda: action(sim))
    expected = netsim.run(loads(f"{SWARM}{key}: [{{at: 10s, {entry}}}]"), runs=1, effort="verdict")
    both = get_measurements(sim.run()), get_measurements(expected)
    if entry.startswith("random"):  # Its later failures fall between readings at other times.
        for event in (event for each in both for event in each["failovers"][1:]):
            del event["series"]
    assert both[0] == both[1]


@pytest.mark.slow
def test_requests_fail_until_their_container_is_connected_to_another_network() -> None:
    sim = create(SWARM, {"duration": "9s", "load.users.rate": "1/s"})
    sim.set_load("jobs", rate_per_s=0)
    sim.disconnect("cron", "tools")
    sim.env.run(until=1)
    assert not sim.env.run(until=sim.request("jobs")).ok
    sim.connect("cron", "spare")
    sim.env.run(until=6)
    assert sim.env.run(until=sim.request("jobs")).ok


def test_swarm_events_occur_at_the_times_in_the_result() -> None:
    sim = create(SWARM, {"duration": "90s", "load": "{}", "services.web.healthcheck": None})
    seen: dict[str, tuple[float, object]] = {}

    def wait(name: str, event: simpy.Event) -> Process:
        value = yield event
        seen[name] = sim.env.now, value

    def experiment() -> Process:
        sim.crash("ant")
        yield from wait("down", sim.node_down("ant"))
        yield from wait("still down", sim.node_down("worker-1"))
        yield from wait("running", sim.task_running("web"))
        sim.update("web")
        yield from wait("updated", sim.update_complete("web"))
        sim.crash("leader")
        yield from wait("elected", sim.leader_elected())

    sim.env.process(experiment())
    crash, _, leader_loss = sim.run().to_dict()["failovers"]
    assert seen["down"] == seen["still down"]
    assert seen["down"][0] == pytest.approx(crash["node_down_s"]["value"])
    assert seen["running"][0] == pytest.approx(crash["replaced_s"]["value"])
    assert seen["running"][1].node in ("worker-2", "worker-3")
    election_s = seen["elected"][0] - seen["updated"][0]
    assert election_s == pytest.approx(leader_loss["leader_elected_s"]["value"])
    assert seen["updated"][1] == "completed"


def test_simultaneous_requests_to_one_worker_finish_one_service_time_apart() -> None:
    sim = create(ONE_SERVER)
    sim.set_load("users", rate_per_s=0)
    responses = []

    def user() -> Process:
        yield sim.env.timeout(3 - sim.env.now)
        response = yield sim.request("users")
        responses.append((sim.env.now - 3, response))

    for _ in range(4):
        sim.env.process(user())
    result = sim.run()
    latencies_s = [response.latency_s for _, response in responses]
    assert [waited_s for waited_s, _ in responses] == pytest.approx(latencies_s, abs=1e-9)
    # Two round trips of 2 ms connect and carry the request. The network stack adds under 1 ms.
    assert latencies_s == pytest.approx([0.014, 0.024, 0.034, 0.044], abs=0.001)
    assert result.workload_metrics["users"].completed == 4
    assert all(response.ok for _, response in responses)
    web = sim.services["web"]
    assert (web.received_requests, web.worker_busy_s) == pytest.approx((4, 0.04), rel=0.05)


@pytest.mark.slow
def test_request_to_a_crashed_node_ends_with_its_timeout() -> None:
    sim = create(ONE_SERVER, {"load.users.timeout": "750ms"})
    sim.set_load("users", rate_per_s=0)
    sim.env.run(until=1)
    sim.crash("node-1")
    assert sim.env.run(until=sim.request("users")) == ("timeout", 0.75)
    assert sim.workloads["users"].errors == {"timeout": 1}


@pytest.mark.slow
@pytest.mark.parametrize("arrivals", ["poisson", "constant"])
def test_set_load_gives_the_same_result_as_steps_in_the_rate_profile(arrivals: str) -> None:
    sim = create(ONE_SERVER, {"load.users.rate": {arrivals: [["0s", "1/s"], ["8s", "5/s"]]}})
    for at_s, rate_per_s in ((4, 8), (9, 0), (12, 2)):
        call_at(sim, at_s, lambda rate=rate_per_s: sim.set_load("users", rate_per_s=rate))
    steps = [(0, 1), (4, 3), (4, 8), (9, 8), (9, 0), (12, 0), (12, 2)]
    profile = {arrivals: [[f"{at_s}s", f"{rate}/s"] for at_s, rate in steps]}
    expected = create(ONE_SERVER, {"load.users.rate": profile}).run()
    assert get_measurements(sim.run()) == get_measurements(expected)


def test_throughput_follows_the_number_of_users() -> None:
    closed_loop = {"load.users.rate": None, "load.users.users": 2, "load.users.think_time": "486ms"}
    sim = create(ONE_SERVER, closed_loop)
    sent = []
    for end_s, users in ((5, 10), (10, 1), (15, 4)):
        sim.set_load("users", users=0)  # Users who leave must not come back with the new ones.
        sim.set_load("users", users=users)
        sim.env.run(until=end_s - 4)
        before = sim.workloads["users"].sent
        sim.env.run(until=end_s)
        sent.append(sim.workloads["users"].sent - before)
    # A cycle of thinking and waiting takes 0.5 s, so each user sends 8 requests in 4 s.
    assert sent == pytest.approx([80, 8, 32], rel=0.05)


def test_live_counters_end_at_the_values_in_the_result() -> None:
    overload = {"duration": "1s", "load.users.rate": "110/s", "load.users.timeout": "50ms"}
    sim = create(ONE_SERVER, overload | {"warmup": "0s"})
    metrics = sim.run().workload_metrics["users"]
    live = sim.workloads["users"]
    assert (live.sent, live.completed, live.failed, live.in_flight) == (
        metrics.sent,
        metrics.completed,
        metrics.failed,
        0,
    )
    assert live.latency.percentile_s(50) == pytest.approx(metrics.latency_s["p50"].value, rel=0.02)
    assert math.isnan((live.latency - live.latency).percentile_s(50))


@pytest.mark.slow
def test_resource_orders_users_as_in_plain_simpy() -> None:
    def model(env: simpy.Environment) -> list[tuple[int, float]]:
        resource = simpy.PriorityResource(env, capacity=2)
        start_s = env.now
        served = []

        def customer(number: int) -> Process:
            yield env.timeout(number // 3 * 0.25)
            with resource.request(priority=number % 4) as turn:
                if turn in (yield turn | env.timeout(1)):
                    yield env.timeout(0.5)
                    served.append((number, env.now - start_s))

        for number in range(20):
            env.process(customer(number))
        env.run(until=start_s + 10)
        return served

    assert model(create(ONE_SERVER, {"load.users.rate": "9/s"}).env) == model(simpy.Environment())


@pytest.mark.slow
@pytest.mark.parametrize("has_control_plane", [True, False])
def test_waiting_for_an_event_that_never_occurs_raises(*, has_control_plane: bool) -> None:
    sim = create(ONE_SERVER, {"duration": "2s"})
    with pytest.raises(RuntimeError, match="No scheduled events left"):
        sim.env.run(until=sim.node_down("node-1") if has_control_plane else sim.env.event())
    assert sim.run().workload_metrics["users"].completed > 0
    assert len(sim.services["web"].running_tasks) == 1
    assert sim.env.peek() == math.inf
    with pytest.raises(netsim.NetsimError):
        sim.request("users")


@pytest.mark.slow
def test_running_or_stepping_past_the_end_gives_the_same_result() -> None:
    plain, overrun, stepped = (create(ONE_SERVER, {"duration": "2s"}) for _ in range(3))
    overrun.env.run(until=60)
    assert overrun.env.now == 60
    while stepped.env.peek() < math.inf:
        stepped.env.step()
    expected = get_measurements(plain.run())
    assert get_measurements(overrun.run()) == get_measurements(stepped.run()) == expected


def test_stepping_with_peek_sees_the_same_responses_as_running() -> None:
    def start(ends_s: list[float]) -> simpy.Environment:
        sim = create(ONE_SERVER, {"warmup": "0s"})

        def user() -> Process:
            while True:
                yield sim.request("users")
                ends_s.append(sim.env.now)

        sim.env.process(user())
        return sim.env

    expected_s: list[float] = []
    stepped_s: list[float] = []
    start(expected_s).run(until=0.1)
    env = start(stepped_s)
    while env.peek() < 0.1:
        next_s = env.peek()
        env.step()
        assert env.now == next_s

    assert len(expected_s) > 3
    assert stepped_s == expected_s


def test_repeating_the_current_rate_needs_no_memory() -> None:
    sim = create(ONE_SERVER)
    sizes = set()
    for at_s in range(5):
        sim.env.run(until=at_s)
        sim.set_load("users", rate_per_s=0)
        sizes.add(len(sim._load.memory.floats))
    assert len(sizes) == 1


@pytest.mark.slow
def test_exception_in_a_process_keeps_its_traceback() -> None:
    sim = create(ONE_SERVER)

    def faulty_process() -> Process:
        yield sim.env.timeout(2)
        raise KeyError("mine")

    sim.env.process(faulty_process())
    with pytest.raises(KeyError, match="mine") as caught:
        sim.run()
    assert traceback.extract_tb(caught.tb)[-1].name == "faulty_process"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "code"),
    [
        (lambda sim: sim.crash("worker-9"), "UNKNOWN_NODE"),
        (lambda sim: sim.scale("web", -1), "OUT_OF_RANGE"),
        (lambda sim: sim.update("web", speed=2), "UNKNOWN_KEY"),
    ],
)
def test_invalid_event_raises_and_is_not_added(action: Callable[[Any], None], code: str) -> None:
    sim = create(SWARM)
    with pytest.raises(netsim.ScenarioError) as caught:
        action(sim)
    assert [problem.code for problem in caught.value.problems] == [code]
    assert not sim.scenario.has_planned_events


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    "action",
    [
        lambda sim: sim.node_down("nobody"),
        lambda sim: sim.task_running("nothing"),
        lambda sim: sim.request("nobody"),
        lambda sim: sim.set_load("users", users=3),
        lambda sim: sim.set_load("users", rate_per_s=math.nan),
        lambda sim: sim.set_load("users", rate_per_s="5/s"),
        lambda sim: netsim.Simulation(sim.scenario, seed=1.5),
    ],
)
def test_invalid_argument_raises_a_netsim_error(action: Callable[[Any], None]) -> None:
    with pytest.raises(netsim.NetsimError):
        action(create(ONE_SERVER))


def autoscale(sim: netsim.Simulation, name: str, target: float, low: int, high: int) -> Process:
    """Follow the rule of the Kubernetes Horizontal Pod Autoscaler for single-worker tasks."""
    env = sim.env
    service = sim.services[name]
    cooldown_until = 0.0
    yield env.timeout(0 - env.now)
    while True:
        before_s = service.worker_busy_s
        yield env.timeout(10)
        needed = (service.worker_busy_s - before_s) / 10 / target
        desired = min(max(math.ceil(needed), low), high)
        is_close = abs(needed / service.replicas - 1) <= 0.1
        if env.now >= cooldown_until and desired != service.replicas and not is_close:
            sim.scale(name, desired)
            cooldown_until = env.now + 15


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.usefixtures("fixed_timer_phases")
def test_autoscaler_process_makes_the_decisions_of_the_built_in_rule(seed: int) -> None:
    file = EXAMPLE_FILES["autoscaling"]
    built_in = netsim.run(file, runs=1, seed=seed, effort="verdict")
    sim = netsim.Simulation(netsim.load(file, {"services.web.autoscale": None}), seed=seed)
    sim.env.process(autoscale(sim, "web", 0.7, 3, 14))
    sim.run()
    expected = [
        (e.t_s, e.detail.params["after"]) for e in built_in.timeline if e.what == "autoscale"
    ]
    assert [(step.at / 1e12, step.scale["web"]) for step in sim.scenario.operations] == expected
    assert len(expected) >= 3


# 10 jobs per second arrive, and one worker finishes 4.
JOB_QUEUE = """
netsim: 1
duration: 10s
warmup: 0s
nodes: {node: {role: manager, cores: 4}}
queues: {jobs: {at: broker, prefetch: 3}}
services:
  broker: {}
  web: {ports: ["8080:80"], calls: [{publish: jobs}]}
  worker: {consume: jobs, work: {io_wait: 250ms, workers: 1}}
load:
  users: {from: outside, to: "web:8080", rate: {constant: 10/s}}
"""


@pytest.mark.slow
def test_queue_view_shows_the_backlog_of_an_overloaded_consumer() -> None:
    sim = create(JOB_QUEUE)
    jobs = sim.queues["jobs"]

    sim.env.run(until=5)

    assert jobs.published == pytest.approx(50, abs=1)
    assert jobs.acknowledged == pytest.approx(20, abs=1)
    assert (jobs.in_progress, jobs.failed) == (1, 0)
    assert jobs.waiting == jobs.published - jobs.acknowledged - 1
    assert jobs.depth == jobs.waiting - 3
    assert jobs.oldest_s == pytest.approx(jobs.depth / 10, abs=0.11)  # One job every 0.1 s.


@pytest.mark.slow
def test_reading_a_queue_does_not_change_the_result() -> None:
    sim = create(JOB_QUEUE)

    def watch() -> Process:
        while sim.queues["jobs"].waiting >= 0:
            yield sim.env.timeout(0.013)

    sim.env.process(watch())

    assert sim.run().queues == create(JOB_QUEUE).run().queues
