"""The `Simulation` class.

- Calls at one instant start in their order, whereas a file's faults start before its operations.
- While a `request` is open, `env.peek()` and `env.step()` stop at each event of a packet.
- A `connect` in a file reserves the container's address from the start, but the method cannot.
- Without load, idle CPU and network usage are reported only if the file has no events.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from numbers import Integral, Real
from typing import NamedTuple, TypeVar

import simpy

from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.run import summarize_single_run
from netsim.api.result import Result
from netsim.api.simulation.actions import FaultAndOperationMethods
from netsim.api.simulation.views import QueueView, ServiceView, WorkloadView
from netsim.core.errors import EngineError
from netsim.core.time_units import PS_PER_S
from netsim.core.units import MAX_EVENT_RATE_PER_S, format_exact_duration
from netsim.network.build import build_model
from netsim.network.devices import Host
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.results.records.run_record import REQUEST_OUTCOMES
from netsim.results.thresholds.evaluate import check_threshold_resources
from netsim.scenario.loader import EventListKey, add_event
from netsim.scenario.problems import suggest_valid_names
from netsim.scenario.schema.load import MAX_USERS_PER_WORKLOAD
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.driver.load_control import LoadControl
from netsim.simulation.dataplane.engine import Notification
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.measurement.device_counters import attach_hosts
from netsim.simulation.run import SimulationRun
from netsim.simulation.runner.engines import resolve_engine, select_and_compile_engine

#: The timeline events with which a rolling update or a rollback ends, and the resulting state.
_UPDATE_STATE_BY_FINAL_EVENT = {
    "update completed": "completed",
    "update paused": "paused",
    "rollback completed": "rollback_completed",
    "rollback paused": "rollback_paused",
}


class Response(NamedTuple):
    """How a request that `Simulation.request` sent has ended.

    Attributes:
        outcome: "completed", or the error, such as "timeout", "refused" or "reset".
        latency_s: The time from the start of the request to its end, including retries.
    """

    outcome: str
    latency_s: float

    @property
    def ok(self) -> bool:
        """Whether the request has succeeded."""
        return self.outcome == "completed"


class Simulation(FaultAndOperationMethods):
    """One run of a scenario, on a SimPy environment to which you can add your own processes.

    Managers, agents, gossip, packets and your processes share one clock. A process can read live
    counters, wait for events in the swarm, inject faults, run operations and change the load.

    Args:
        scenario: A `Scenario`, or one or several paths as for `netsim.load`.
        seed: The random seed. Defaults to the scenario's seed. Without further processes, the run
            equals the first run of `netsim.run` with that seed.
        engine: "fast" (compiled) or "reference" (the same code, interpreted).

    Attributes:
        env: The SimPy environment. `env.now` is in seconds. It starts at minus the length of the
            warm-up, so that 0 is the start of the measured period.
        scenario: The scenario, including the faults and operations that were added so far.
        workloads: The live counters of each workload, by name.
        services: The live state of each service, by name.
        queues: The live state of each message queue, by name.
        hosts: The devices of each node with their live counters, by node name or hostname. It is
            empty if the scenario has faults or operations but no load.

    Raises:
        ScenarioError: The scenario is invalid.
        EngineError: The engine or the seed is invalid, or the run would not fit in memory.

    Example:
        >>> import netsim
        >>> sim = netsim.Simulation("scenarios/quickstart.yaml", seed=1)
        >>> def chaos(env):
        ...     yield env.timeout(1 - env.now)
        ...     sim.crash("worker-3")
        ...     yield sim.node_down("worker-3")
        ...     print(f"Down after {env.now - 1:.0f} s")
        >>> process = sim.env.process(chaos(sim.env))
        >>> result = sim.run()
        Down after ... s
    """

    def __init__(
        self,
        scenario: Scenario | InputFiles,
        *,
        seed: int | None = None,
        engine: str = "fast",
    ) -> None:
        self.scenario = scenario if isinstance(scenario, Scenario) else load(scenario)
        seed = self.scenario.seed if seed is None else seed
        _require_in_range("seed", seed, 2**63 - 1, Integral)
        if engine == "flow":
            raise EngineError('the flow engine cannot run processes: use engine="fast"')
        model = build_model(self.scenario)
        check_threshold_resources(model)
        engine, *_ = select_and_compile_engine(model, resolve_engine(engine), 1, 1, None)
        self._run = run = SimulationRun(model, seed, 0, engine=engine)
        self._engine = engine
        self._result: Result | None = None
        #: The pending swarm events, each with a function that tests a timeline entry.
        self._waiters: list[tuple[Callable[[str, str], object], simpy.Event]] = []
        #: By request number: its SimPy event and its start time (ps).
        self._open_requests: dict[int, tuple[simpy.Event, int]] = {}
        self._nodes = {node.hostname: node for node in model.nodes.values() if node.hostname}
        self._nodes |= model.nodes
        self.env: simpy.Environment = run.env
        self.services = {name: ServiceView(run, name) for name in self.scenario.services}
        self.workloads: dict[str, WorkloadView] = {}
        self.queues: dict[str, QueueView] = {}
        self.hosts: Mapping[str, Host] = {}
        if (plane := run.data_plane) is not None:
            self._load = LoadControl(plane.memory)
            ids = self._load.workload_ids
            self.workloads = {name: WorkloadView(plane, ids[name]) for name in self.scenario.load}
            self.queues = {name: QueueView(plane, name) for name in self.scenario.queues}
            self.hosts = attach_hosts(plane)
            run.env.find_hidden_event_ps = self._find_earliest_notification_ps

    def _find_earliest_notification_ps(self, until_ps: int) -> int:
        plane = self._run.data_plane
        assert plane is not None
        if self._open_requests or plane.may_notify_by(until_ps):
            return max(self._run.env.now_ps, plane.find_earliest_notification_ps(until_ps))
        return until_ps

    def run(self) -> Result:
        """Simulate until the scenario's `duration`, let the open requests finish, and summarize.

        To pause on the way, call `env.run(until=SECONDS)` first. Your processes keep running while
        the last requests finish, which takes at most 30 s of simulated time.

        Returns:
            The result of this one run. Its confidence intervals come from batch means. It has no
            capacity search and no failure matrix, because those would have to repeat your
            processes. Further calls return the same result.
        """
        if self._result is None:
            started_at_s = time.perf_counter()
            record = self._run.run()
            wall_s = time.perf_counter() - started_at_s
            model = replace(self._run.model, scenario=self.scenario)
            self._result = Result.wrap(summarize_single_run(model, record, self._engine, wall_s))
        return self._result

    def set_load(
        self, workload: str, *, rate_per_s: float | None = None, users: int | None = None
    ) -> None:
        """Change a workload's offered load from now on.

        Args:
            workload: The workload's name.
            rate_per_s: The new request rate of a workload that has a `rate`. It replaces the rest
                of the workload's rate profile.
            users: The new number of users of a workload that has `users`. A user that leaves
                finishes its current request first.

        Raises:
            EngineError: The workload is unknown, or the argument does not apply or is out of range.
        """
        spec = _look_up(self.scenario.load, workload, "workload")
        if spec.rate is not None and rate_per_s is not None and users is None:
            _require_in_range("rate_per_s", rate_per_s, MAX_EVENT_RATE_PER_S, Real)
            self._load.set_rate(workload, float(rate_per_s))
        elif spec.users is not None and users is not None and rate_per_s is None:
            _require_in_range("users", users, MAX_USERS_PER_WORKLOAD, Integral)
            self._load.set_user_count(workload, int(users))
        else:
            raise EngineError(
                f'cannot change the load of "{workload}" like this: pass rate_per_s for a workload '
                'with "rate", or users for a workload with "users"'
            )

    def request(self, workload: str) -> simpy.Event:
        """Send one more request of a workload, and return an event that occurs when it ends.

        The request has the workload's source, target, sizes, timeout and retries, and counts in its
        results. Set its rate to 0 with `set_load` if your processes should send all requests.

        Returns:
            An event whose value is a `Response`. A failed request does not raise an exception.

        Raises:
            EngineError: The workload is unknown, or it sends datagrams or a bulk transfer, or the
                run has ended.
        """
        if self._run.env.ended_at_ps is not None:
            raise EngineError('the run has ended: send the request earlier, or raise "duration"')
        spec = _look_up(self.scenario.load, workload, "workload")
        if spec.bulk is not None or spec.datagram is not None:
            raise EngineError(f'"{workload}" sends no requests: use a workload that gets responses')
        self._run.notification_handlers[NotificationKind.AWAITED_RESPONSE] = self._deliver_response
        event = self.env.event()
        self._open_requests[self._load.send_request(workload)] = event, self._run.env.now_ps
        return event

    def node_down(self, node: str) -> simpy.Event:
        """Return an event that occurs when the managers list a node as Down, or now if they do.

        Raises:
            EngineError: The node is unknown.
        """
        return self._wait_for_node_state(node, "down")

    def node_ready(self, node: str) -> simpy.Event:
        """Return an event that occurs when the managers list a node as Ready, or now if they do.

        Raises:
            EngineError: The node is unknown.
        """
        return self._wait_for_node_state(node, "ready")

    def task_running(self, service: str) -> simpy.Event:
        """Return an event that occurs when the next task of a service is listed as running.

        Returns:
            An event whose value is the `RunningTask`.

        Raises:
            EngineError: The service is unknown.
        """
        view = _look_up(self.services, service, "service")

        def match(event: str, task: str) -> object:
            if event != "running" or not task.startswith(f"{service}."):
                return None
            return next((new for new in reversed(view.running_tasks) if new.name == task), None)

        return self._wait_for(match)

    def leader_elected(self) -> simpy.Event:
        """Return an event that occurs at the next Raft election. Its value is the leader's name."""
        return self._wait_for(lambda event, node: event == "leader elected" and node)

    def update_complete(self, service: str) -> simpy.Event:
        """Return an event that occurs when the current or next rolling update of a service ends.

        Returns:
            An event whose value is the state that `docker service inspect` shows: "completed",
            "paused", "rollback_completed" or "rollback_paused".

        Raises:
            EngineError: The service is unknown.
        """
        _look_up(self.services, service, "service")
        return self._wait_for(
            lambda event, name: name == service and _UPDATE_STATE_BY_FINAL_EVENT.get(event)
        )

    def _wait_for_node_state(self, name: str, state: str) -> simpy.Event:
        node = _look_up(self._nodes, name, "node")
        if self._run.swarm.store.nodes[node.index].state == state:
            return self.env.event().succeed(node.name)
        return self._wait_for(lambda *entry: entry == (f"node {state}", node.name) and node.name)

    def _wait_for(self, match: Callable[[str, str], object]) -> simpy.Event:
        """Return a SimPy event that occurs at the next control plane event that `match` accepts.

        `match` receives the event's name and what it is about, such as a node. The first true value
        that it returns becomes the value of the SimPy event.
        """
        listeners = self._run.swarm.context.timeline_listeners
        if self._notify_waiters not in listeners:
            listeners.append(self._notify_waiters)
        event = self.env.event()
        self._waiters.append((match, event))
        return event

    def _notify_waiters(self, timeline_event: str, subject: str) -> None:
        for match, event in self._waiters:
            if event.triggered:
                continue
            if value := match(timeline_event, subject):
                event.succeed(value)
        self._waiters = [(match, event) for match, event in self._waiters if not event.triggered]

    def _deliver_response(self, notification: Notification) -> None:
        event, start_ps = self._open_requests.pop(notification.subject)
        latency_s = (notification.at_ps - start_ps) / PS_PER_S
        event.succeed(Response(REQUEST_OUTCOMES[notification.value], latency_s))

    def _start_event(self, key: EventListKey, entry: Mapping[str, object]) -> None:
        at_ps = max(0, self._run.env.now_ps)
        if at_ps >= self.scenario.duration:
            return
        origin = f"Simulation.{next(iter(entry))}()"
        entry = {"at": format_exact_duration(at_ps), **entry}
        self.scenario = add_event(self.scenario, key, entry, origin, NetworkDriverValidator)
        if (plane := self._run.data_plane) is not None:
            plane.accounting.follow_event(at_ps)
        if key == "faults":
            self._run.fault_injector.start(self.scenario.faults[-1])
        else:
            self._run.operations.start(self.scenario.operations[-1])


_ValueT = TypeVar("_ValueT")


def _look_up(values_by_name: Mapping[str, _ValueT], name: str, kind: str) -> _ValueT:
    if name not in values_by_name:
        hint = suggest_valid_names(name, values_by_name, f"{kind}s")
        raise EngineError(f'unknown {kind} "{name}"' + (f"; {hint}" if hint else ""))
    return values_by_name[name]


def _require_in_range(name: str, value: float, maximum: float, kind: type) -> None:
    if not isinstance(value, kind) or not 0 <= value <= maximum:
        expected = "an integer" if kind is Integral else "a number"
        raise EngineError(f"{name} must be {expected} from 0 to {int(maximum):,}, got {value!r}")
