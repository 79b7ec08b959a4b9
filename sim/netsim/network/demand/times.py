"""The mean time that requests and calls take if they never wait in a queue."""

from __future__ import annotations

from itertools import groupby

from netsim.core.time_units import PS_PER_S
from netsim.network.demand.transit import compute_min_transit, estimate_transit
from netsim.network.flows import Flow, group_flows_by_path, list_flows
from netsim.network.model.entities import Model
from netsim.scenario.call_graph import RouteHandlerKey
from netsim.scenario.problems import PathTuple


class ResponseTimes:
    """The flows of a model with their response times.

    Args:
        model: The swarm.
        is_lower_bound: Count only the time that is certain, instead of the expected time.

    Attributes:
        specs: The services and containers by name.
        flows: The flows by the scenario key of their workload or call.
        transits: The cost of each flow's packet path.
    """

    def __init__(self, model: Model, *, is_lower_bound: bool) -> None:
        self.model, self.is_lower_bound = model, is_lower_bound
        self.specs = model.scenario.endpoints
        self.flows = group_flows_by_path(model)
        get_transit = compute_min_transit if is_lower_bound else estimate_transit
        self.transits = {flow: get_transit(model, flow) for flow in list_flows(model)}
        self._time_s: dict[Flow, float] = {}
        for flow in reversed(self.transits):  # Starting with the callees keeps recursion shallow.
            self.get_response_time_s(flow)

    def get_mean_time_s(self, path: PathTuple) -> float:
        """Return the response time of a workload or call. A member without a flow fails at once."""
        return sum(x.member.share * self.get_response_time_s(x) for x in self.flows.get(path, ()))

    def get_response_time_s(self, flow: Flow) -> float:
        """Return how long the sender waits for one response."""
        # A timeout cuts off the slowest responses, which can be any part of the mean.
        if self.is_lower_bound and flow.client.timeout:
            return 0.0
        if flow not in self._time_s:
            self._time_s[flow] = time_s = self.transits[flow].time_s  # This ends a cycle of calls.
            if backend := self.model.tasks.get(flow.stops[-1][0]):
                graph = self.model.graph
                for key, share in graph.list_handlers(backend.endpoint, flow.client.route):
                    handler = graph.get_handler(key)
                    own_s = (handler.cpu.mean + handler.io_wait.mean) / PS_PER_S
                    time_s += share * (own_s + self.sum_calls_s(key))
            elif external := self.model.scenario.external.get(flow.reachability.external):
                time_s += external.response_time.mean / PS_PER_S
            timeout_ps = flow.client.timeout
            self._time_s[flow] = min(time_s, timeout_ps / PS_PER_S) if timeout_ps else time_s
        return self._time_s[flow]

    def sum_calls_s(self, handler: RouteHandlerKey) -> float:
        """Return how long one request to a route of a service waits for its calls.

        Parallel calls count with their longest mean, which is at most the mean of the longest.
        """
        calls = self.model.graph.get_calls(handler)
        total_s = 0.0
        for is_parallel, group in groupby(calls, key=lambda call: call.spec.parallel):
            times_s = [
                (call.spec.share if is_parallel else call.spec.mean_calls_per_request)
                * self.get_mean_time_s(call.path)
                for call in group
                if call.spec.wait
            ]
            total_s += max(times_s, default=0.0) if is_parallel else sum(times_s)
        return total_s
