"""The entry of outside traffic: its nodes exist, and keepalived's words fit each other and the protocol's fields."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.scenario.problems import PathTuple, suggest

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

HERE: PathTuple = ("outside", "load_balancer")
#: Unit and limits of the interval between advertisements: RFC 3768, 5.3.7 (8 bits of seconds) and RFC 5798, 5.2.7 (12 bits of
#: hundredths of a second).
INTERVALS = {2: (PS_PER_S, 255 * PS_PER_S), 3: (PS_PER_S // 100, 4095 * PS_PER_S // 100)}


def check_entry(collector: ProblemCollector) -> None:
    """All problems of ``outside.load_balancer``."""
    scenario = collector.scenario
    entry, names = scenario.outside.load_balancer, scenario.node_names()
    if isinstance(entry.nodes, tuple):
        for i, name in enumerate(entry.nodes):
            collector.check_reference((*HERE, "nodes", i), name, names, "node")
    if entry.vrrp is not None:
        _vrrp(collector, names if isinstance(entry.nodes, str) else list(entry.nodes))


def _vrrp(collector: ProblemCollector, holders: list[str]) -> None:
    scenario = collector.scenario
    entry, path = scenario.outside.load_balancer, (*HERE, "vrrp")
    vrrp = entry.vrrp
    assert vrrp is not None
    for word in ("algorithm", "healthcheck"):
        if word in entry.model_fields_set:
            why = "its holder is the only node that traffic enters by; what checks it are advertisements and track_script"
            collector.report_mismatch(
                (*HERE, word), "BAD_VALUE", f"no {word} beside vrrp", word, why, of_key=True
            )
    unit, most = INTERVALS[vrrp.version]
    if vrrp.advert_int % unit or vrrp.advert_int > most:
        collector.report_mismatch(
            (*path, "advert_int"),
            "OUT_OF_RANGE",
            f"a multiple of {format_exact_duration(unit)} up to {format_exact_duration(most)} with version {vrrp.version}",
            format_exact_duration(vrrp.advert_int),
            "version: 3 allows hundredths of a second" if vrrp.version == 2 else None,
        )
    for name in vrrp.priorities:
        if name not in holders:
            collector.report_mismatch(
                (*path, "priorities", name),
                "UNKNOWN_NODE",
                "a node of the entry",
                name,
                suggest(name, holders, "nodes of the entry"),
                of_key=True,
            )
    if vrrp.nopreempt and vrrp.preempt_delay:
        collector.report_mismatch(
            (*path, "preempt_delay"),
            "BAD_VALUE",
            "no preempt_delay with nopreempt",
            format_exact_duration(vrrp.preempt_delay),
        )
    managers = {
        f"{group}-{k}"
        for group, spec in scenario.nodes.items()
        if spec.role == "manager"
        for k in range(1, spec.count + 1)
    }
    workers = [name for name in holders if name in scenario.node_names() and name not in managers]
    for i, script in enumerate(vrrp.track_script):
        if script.script == "quorum" and workers:
            collector.report_mismatch(
                (*path, "track_script", i, "script"),
                "BAD_VALUE",
                "dockerd, or managers alone as the entry's nodes",
                "quorum",
                f"docker node ls fails on a worker like {workers[0]}",
            )
