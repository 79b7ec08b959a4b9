"""The open file limit of containers. Every connection needs one file descriptor."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import (
    NEAR_LIMIT_USAGE_FRACTION,
    Limit,
    limit_rule,
    make_limit,
)
from netsim.network.limits.connections import estimate_connection_usage
from netsim.network.limits.pools import estimate_held_connections
from netsim.network.model.entities import Model
from netsim.scenario.calls import get_endpoint_spec
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.programs import identify_endpoint


def open_connections_per_task(model: Model, *, are_pools_full: bool = False) -> dict[str, float]:
    """Estimate the inbound and outbound connections that one task has open at the same time.

    Args:
        model: The model to check.
        are_pools_full: Whether the pools of calls are at their maximum size, as in an overload.

    Returns:
        The mean number of connections per task, by service or container name.
    """
    counts: dict[str, float] = defaultdict(float)
    for demand in estimate_connection_usage(model):
        kept = demand.keep_alive_connection_count
        kept = kept if are_pools_full else estimate_held_connections(model, demand)
        server = demand.member.name
        spec = get_endpoint_spec(model.scenario, server)
        tasks = len(model.tasks_of(server))
        section, name, *_ = demand.key_path
        # One socket receives the datagrams of all senders.
        is_udp = section == "load" and model.scenario.workloads[str(name)].datagram is not None
        if spec is not None and tasks and not is_udp:
            request_s = (spec.work.cpu.mean + spec.work.io_wait.mean) / PS_PER_S
            counts[server] += (kept + demand.new_connections_per_s * request_s) / tasks
        if get_endpoint_spec(model.scenario, demand.source) is not None:
            counts[demand.source] += kept / demand.client_count
    return counts


def forks_per_connection(model: Model, endpoint: str) -> bool:
    """Return whether each connection gets a process, which has its own limit on open files."""
    is_known = endpoint in model.scenario.endpoints
    return (
        is_known and "process_per_connection" in identify_endpoint(model.scenario, endpoint).facts
    )


def open_file_limit(model: Model, endpoint: str, engine_versions: Iterable[str]) -> int:
    """Return the number of files that a process of a service or container can open.

    Args:
        model: The model to check.
        endpoint: The name of the service or container.
        engine_versions: The Docker Engine versions that it runs on.

    Returns:
        Its `ulimits.nofile`. The default is the lowest soft limit of these versions, or the higher
        limit that the program is known to set for itself. 0 if neither is known.
    """
    spec = get_endpoint_spec(model.scenario, endpoint)
    if spec is not None and spec.ulimits.nofile is not None:
        return spec.ulimits.nofile
    raised = identify_endpoint(model.scenario, endpoint).facts.get("open_files", 0) if spec else 0
    defaults = (
        int(get_engine_behavior_value("open_files", version)) for version in engine_versions
    )
    return max(int(raised), min(defaults, default=0))


@limit_rule
def check_open_files(model: Model) -> Iterator[Limit]:
    """Report tasks whose connections come close to the limit on open files.

    This is not treated as a hard limit, because many programs raise the limit themselves.
    """
    for endpoint, used in open_connections_per_task(model).items():
        groups = {task.node.group for task in model.tasks_of(endpoint)}
        maximum = open_file_limit(model, endpoint, set(map(model.scenario.release, groups)))
        is_near = used > NEAR_LIMIT_USAGE_FRACTION * maximum > 0
        if is_near and not forks_per_connection(model, endpoint):
            yield make_limit(
                "open-files",
                endpoint,
                round(used),
                maximum,
                model.scenario.get_endpoint_path(endpoint),
                message("limit.open_files", name=endpoint, used=round(used), max=maximum),
                message("limit.fix_open_files"),
            )
