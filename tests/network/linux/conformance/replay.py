"""Replays traces of a real kernel's IPVS and compares its choices with netsim's.

A file is a list of traces with these keys (see `timed_replay` for more):

- `scheduler`, and optionally `flags` (as for `ipvsadm -b`), `u` (upper threshold) and `udp`.
- `dests`: `[number, weight]` of each backend, in the order in which they were added.
- `vip`, `dest_ip` and `src_ip`: addresses, where `{dest}` and `{src}` stand for the number.
- `ops` and `results`: the operations, and for each `open` the backend or the error.
- `final`: `[weight, active, inactive]` by backend number.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from netsim.network.linux.ipvs.layout import SCHEDULER_FLAG_FALLBACK, SCHEDULER_FLAG_HASH_PORT
from netsim.testing.ipvs_service import SchedulerHarness
from tests.network.linux.conformance.timed_replay import (
    CHANGE_BY_OPERATION,
    IpvsTraceReplayerWithClock,
    is_time_dependent_trace,
    matches_kernel_result,
    parse_trace_address,
)

#: The result that a trace records when IPVS finds no backend.
CONNECTION_REFUSED_RESULT = "ConnectionRefusedError"
_SCHEDULER_FLAGS = {"fallback": SCHEDULER_FLAG_FALLBACK, "port": SCHEDULER_FLAG_HASH_PORT}
Trace = Mapping[str, Any]


@dataclass(slots=True)
class ReplayResult:
    """How many of a real kernel's IPVS backend choices netsim reproduced in one recorded trace.

    Attributes:
        choices: The number of connections for which the kernel chose a backend or refused.
        matched: The number of those for which netsim did the same.
        first_difference: A description of the first difference, or "" if there is none.
    """

    choices: int = 0
    matched: int = 0
    first_difference: str = ""

    def add_difference(self, description: str) -> None:
        """Note a difference between the kernel and netsim. Only the first one is kept."""
        self.first_difference = self.first_difference or description

    @property
    def is_identical(self) -> bool:
        """Whether netsim chose the same backends as the kernel and ended with the same counters."""
        return self.first_difference == ""


def create_service(trace: Trace) -> SchedulerHarness:
    """Create the simulated IPVS service that a kernel trace describes, with its first backends."""
    numbers = {number for number, _ in trace["dests"]} | {
        op[1] for op in trace["ops"] if op[0] == "add"
    }
    service = SchedulerHarness(trace["scheduler"], len(numbers), _scheduler_flags(trace))
    for number, weight in trace["dests"]:
        _add_backend(service, trace, number, weight, int(trace.get("u") or 0))
    return service


def _add_backend(
    service: SchedulerHarness, trace: Trace, number: int, weight: int, upper: int
) -> None:
    port = int(trace["vip"].rpartition(":")[2])
    service.add(number, weight, parse_trace_address(trace["dest_ip"], dest=number), port, upper)


@dataclass(slots=True)
class _KernelIpvsStateHypothesis:
    """One hypothesis about the real kernel's IPVS state while a recorded trace is replayed.

    A trace does not record when a retransmitted FIN reaches IPVS. The replay therefore keeps one
    state for each possibility.

    Attributes:
        service: The simulated IPVS service in this state.
        open_connections: The backend of each open connection.
        closes_not_yet_seen_by_ipvs: The backends of closed connections whose FIN has not reached
            IPVS yet.
    """

    service: SchedulerHarness
    open_connections: dict[Any, int]
    closes_not_yet_seen_by_ipvs: tuple[int, ...] = ()

    def copy(self) -> _KernelIpvsStateHypothesis:
        return _KernelIpvsStateHypothesis(
            self.service.copy(), dict(self.open_connections), self.closes_not_yet_seen_by_ipvs
        )


def _add_hypotheses_for_delayed_fins(
    states: list[_KernelIpvsStateHypothesis],
) -> list[_KernelIpvsStateHypothesis]:
    """Return the possible kernel states, plus those in which delayed FINs have reached IPVS.

    IPVS silently drops packets for a removed backend, including the client's FIN. TCP retransmits
    it after 0.2, 0.6, 1.4 s and so on, and it gets through once the backend is back (ip_vs_in in
    net/netfilter/ipvs/ip_vs_core.c). The trace does not record when, so any later time is possible.
    """
    distinct = {state.closes_not_yet_seen_by_ipvs: state for state in reversed(states)}
    queue = list(distinct.values())
    while queue:
        state = queue.pop()
        present = state.service.counters()
        for i, number in enumerate(state.closes_not_yet_seen_by_ipvs):
            rest = (
                state.closes_not_yet_seen_by_ipvs[:i] + state.closes_not_yet_seen_by_ipvs[i + 1 :]
            )
            if number in present and rest not in distinct:
                seen = state.copy()
                seen.service.set_active(number, is_active=False)
                seen.closes_not_yet_seen_by_ipvs = rest
                distinct[rest] = seen
                queue.append(seen)
    return list(distinct.values())


def replay(trace: Trace) -> ReplayResult:
    """Replay a recorded IPVS trace in netsim, and compare the backend choices with the kernel's.

    Raises:
        ValueError: The trace has an unknown operation.
    """
    if is_time_dependent_trace(trace):
        return _replay_time_dependent_trace(trace)
    target = int(ipaddress.IPv4Address(trace["vip"].rpartition(":")[0]))
    states = [_KernelIpvsStateHypothesis(create_service(trace), {})]
    result = ReplayResult()
    for step, (op, seen) in enumerate(zip(trace["ops"], trace["results"], strict=True)):
        if any(state.closes_not_yet_seen_by_ipvs for state in states):
            states = _add_hypotheses_for_delayed_fins(states)
        if op[0] != "open":
            for state in states:
                _apply_operation(state, trace, step, op)
            continue
        result.choices += 1
        source = parse_trace_address(trace["src_ip"], src=op[2])
        expected = None if seen == CONNECTION_REFUSED_RESULT else seen
        chosen = [state.service.choose(source, op[3], target) for state in states]
        if expected in chosen:
            result.matched += 1
            states = [
                state for state, choice in zip(states, chosen, strict=True) if choice == expected
            ]
        else:
            actual = chosen[0] or CONNECTION_REFUSED_RESULT
            result.add_difference(
                f"operation {step} {op}: the kernel chose {seen}, netsim {actual}"
            )
        for state in states:
            # Continue with the kernel's choice. UDP always counts as inactive (ip_vs_bind_dest).
            if isinstance(seen, int) and state.service.has_backend(seen):
                state.service.bind(seen, is_active=not trace.get("udp"))
                state.open_connections[op[1]] = seen
    final = {int(number): tuple(row) for number, row in trace["final"].items()}
    final_counters = [
        state.service.counters() for state in _add_hypotheses_for_delayed_fins(states)
    ]
    if final not in final_counters:
        result.add_difference(f"final counters: the kernel has {final}, netsim {final_counters[0]}")
    return result


def _replay_time_dependent_trace(trace: Trace) -> ReplayResult:
    node = IpvsTraceReplayerWithClock(trace, _scheduler_flags(trace))
    result = ReplayResult()
    drops_at_random = bool(trace.get("sysctls", {}).get("drop_entry"))
    steps = zip(trace["ops"], trace["results"], node.run(), strict=True)
    for step, (op, seen, tables) in enumerate(steps):
        expected = None if seen == CONNECTION_REFUSED_RESULT else seen
        is_match = matches_kernel_result(op, expected, tables, drops_at_random=drops_at_random)
        if op[0] == "open":
            result.choices += 1
            result.matched += is_match
        if not is_match:
            result.add_difference(f"operation {step} {op}: the kernel gave {seen}, netsim {tables}")
    final = {int(number): tuple(row) for number, row in trace["final"].items()}
    final_counters = {number: row for number, row in node.counters().items() if number in final}
    if not drops_at_random and final != final_counters:
        result.add_difference(f"final counters: the kernel has {final}, netsim {final_counters}")
    return result


def _scheduler_flags(trace: Trace) -> int:
    flags = str(trace.get("flags") or "").split(",")
    return sum(_SCHEDULER_FLAGS.get(flag.strip().rpartition("-")[2], 0) for flag in flags)


def _apply_operation(
    state: _KernelIpvsStateHypothesis, trace: Trace, step: int, op: list[Any]
) -> None:
    """Update the simulated IPVS `state` for a recorded connection close or ipvsadm command.

    `op` is the operation's name followed by its arguments. `step` is its position in the trace, for
    error messages.
    """
    if op[0] != "close":
        _apply_ipvsadm_command(state.service, trace, step, op)
    elif op[1] in state.open_connections and not trace.get("udp"):
        number = state.open_connections.pop(op[1])
        if number in state.service.counters():
            state.service.set_active(number, is_active=False)  # TIME_WAIT outlasts the trace.
        else:
            state.closes_not_yet_seen_by_ipvs = tuple(
                sorted((*state.closes_not_yet_seen_by_ipvs, number))
            )


def _apply_ipvsadm_command(
    service: SchedulerHarness, trace: Trace, step: int, op: list[Any]
) -> None:
    """Apply a recorded ipvsadm command that adds or removes a backend, or changes its weight.

    Adding a backend that already exists has no effect. Neither does changing or removing a backend
    that does not exist.
    """
    verb, number = op[:2]
    if verb not in CHANGE_BY_OPERATION:
        raise ValueError(
            f'operation {step} is "{verb}", but must be open, close, weight, add or del'
        )
    is_present = number in service.counters()
    if verb == "add" and not is_present:
        _add_backend(service, trace, number, op[2], 0)
    elif verb == "weight" and is_present:
        service.change(number, op[2])
    elif verb == "del" and is_present:
        service.remove(number)
