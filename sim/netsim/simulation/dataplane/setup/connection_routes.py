"""The routes of a connection between two endpoints, made stage by stage."""

from __future__ import annotations

from dataclasses import replace

from netsim.network.model.entities import Model
from netsim.network.path.reachability import Reachability
from netsim.network.path.routes import reply_path, request_path
from netsim.network.path.stage import PacketPath, PacketStage, StageContext
from netsim.simulation.dataplane.setup.flow_tables import passed
from netsim.simulation.dataplane.setup.route import Route

WAKE = "core.wake"


def sent_by_kernel(path: PacketPath) -> PacketPath:
    """SYN-ACKs and ACKs leave from softirq: the sender's thread stages run on its receiving core."""
    stages = list(path.stages)
    for i, stage in enumerate(stages):
        if stage.context != StageContext.THREAD:
            break
        stages[i] = replace(stage, context=StageContext.SOFTIRQ)
    return PacketPath(tuple(stages), path.mss_bytes)


def taken_by_kernel(path: PacketPath) -> PacketPath:
    """SYNs and ACKs wake nobody: the path ends before the receiver's core wakes up."""
    stages: list[PacketStage] = list(path.stages)
    while stages and stages[-1].context == StageContext.THREAD and len(stages) > 1:
        stages.pop()
    if stages and stages[-1].stage == WAKE:
        stages.pop()
    return PacketPath(tuple(stages), path.mss_bytes)


class Ways:
    """The routes of connections that go by one reach between one source and one destination."""

    __slots__ = ("syn", "syn_ack", "request", "reply", "request_ack", "reply_ack", "passed")

    def __init__(
        self,
        model: Model,
        reach: Reachability,
        src: str,
        dst: str,
        via: str | None,
        udp: bool = False,
    ) -> None:
        """``udp``: of a stream of datagrams. ``syn`` is then the way of those that make the tables' entries; nothing comes back."""
        new = request_path(model, reach, src, dst, via, is_new=True, udp=udp)
        there = request_path(model, reach, src, dst, via, is_new=False, udp=udp)
        back = reply_path(model, reach, src, dst, via)
        self.passed = passed(new)
        self.syn = Route(new if udp else taken_by_kernel(new))
        self.syn_ack = Route(sent_by_kernel(back))
        self.request = Route(there)
        self.reply = Route(back)
        self.request_ack = Route(taken_by_kernel(sent_by_kernel(back)))
        self.reply_ack = Route(taken_by_kernel(sent_by_kernel(there)))
