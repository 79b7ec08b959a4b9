"""Proposals for the kernel's TCP buffers and tables."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.capacity.bottlenecks.connections import plan_newer_kernel
from netsim.analysis.capacity.bottlenecks.transfers import (
    find_transfer,
    round_up_sysctl,
    size_buffers,
)
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.cause import get_cause_kind
from netsim.core.messages import message
from netsim.network.limits import check_limits
from netsim.network.linux.sysctl import PORT_REUSE_FIX_RELEASE
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.sysctls import format_sysctl, shorten_sysctl_names

_BYTES_PER_MIB = 1 << 20


def propose_larger_tcp_buffers(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the buffers for a window that is large enough. Both ends must allow it."""
    for client_path in cause.calls:
        transfer = find_transfer(cause.model, client_path)
        if transfer is None:
            continue
        values = {}
        settings = []
        for path, size_bytes in size_buffers(cause.model, transfer, cause.scale).items():
            size_mib = max(1, size_bytes // _BYTES_PER_MIB)
            values[path] = f"{size_mib}MiB"
            sysctl, _ = format_sysctl(str(path[-1]), size_bytes)
            settings.append(
                message(
                    "change.buffer_size",
                    sysctl=sysctl,
                    size_mib=size_mib,
                    section=path[0],
                    name=path[1],
                )
            )
        step = message("change.tcp_buffers", settings=settings)
        if any(path[0] in ("nodes", "outside") for path in values):
            step = message("change.host_tcp_buffers", settings=settings)
        yield from propose_settings(cause.scenario, values, step)


def propose_larger_table(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the sysctl that a finding names, with room for the entries that it has counted."""
    limits = [limit for limit in check_limits(cause.model) if limit.id == cause.code]
    if not limits:
        return
    fullest = max(limits, key=lambda limit: limit.usage)
    # A burst can overflow a table that has room for the calculated mean.
    new = round_up_sysctl(max(fullest.used, fullest.max or 1) / TARGET_UTILIZATION)
    sysctl = get_cause_kind(cause.code).sysctl
    (key,) = shorten_sysctl_names({sysctl: new})
    values: dict[PathTuple, int] = {
        ("nodes", node.group, "sysctls", key): new
        for node in cause.model.nodes.values()
        if node.profile.kernel[key] < new
    }
    step = message("change.table_size", sysctl=sysctl, new=new, names=[path[1] for path in values])
    yield from propose_settings(cause.scenario, values, step)


def propose_newer_kernel(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a kernel whose IPVS accepts a SYN from a reused port."""
    values = plan_newer_kernel(cause.model)
    step = message(
        "change.newer_kernel", names=[path[1] for path in values], version=PORT_REUSE_FIX_RELEASE
    )
    return propose_settings(cause.scenario, values, step)
