"""Explains two limits that no mean utilization shows: one link of a bond, and docker-proxy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from netsim.analysis.capacity.bottlenecks.base import TrialMeasurements
from netsim.analysis.capacity.bottlenecks.delays import split_latency_s
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import message
from netsim.network.flows import get_node_name, list_flows
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.summary import Slowdown
from netsim.scenario.schema.work import LOCALHOST

#: A bond has room if one of its links is at most this busy.
MAX_IDLE_LINK_UTILIZATION = 0.5
#: A bond is in use if one of its links is at least this busy. Control traffic stays below it.
MIN_USED_LINK_UTILIZATION = 0.01
#: docker-proxy limits a workload if it takes this share of the latency.
MIN_PROXY_SHARE = 0.25


def explain_full_bond_links(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield each node that keeps sending on one full link of its bond while another has room."""
    for node in trial.model.nodes.values():
        bond = node.nic.bond
        if bond is None or bond.mode != "balance":
            continue
        runs = sum(_has_full_and_idle_link(x, node.tx_queue_names_per_link) for x in trial.records)
        if runs:
            text = message(
                "slowdown.bond_link",
                node=node.name,
                nic=node.nic.name,
                rate_bps=node.nic.rate,
                policy=bond.xmit_hash_policy,
                runs=runs,
                total_runs=len(trial.records),
            )
            yield Slowdown.at(node.name, text)


def _has_full_and_idle_link(record: RunRecord, links: Sequence[str]) -> bool:
    """Return whether one link is full for as long as the bond is in use, and another has room.

    Any large message fills a link for a moment, so a single time slice shows no saturation.
    """
    busy_ps = [record.resources[name].busy_by_slice_ps for name in links]
    if not all(busy_ps):
        return False
    utilization = np.array(busy_ps) / record.slice_ps
    used_slices = np.flatnonzero(utilization.max(axis=0) >= MIN_USED_LINK_UTILIZATION)
    if len(used_slices) < 3:
        return False
    # The traffic covers only a part of its first and its last slice.
    means = utilization[:, used_slices[0] + 1 : used_slices[-1]].mean(axis=1)
    return bool(means.max() >= BUSY_UTILIZATION and means.min() <= MAX_IDLE_LINK_UTILIZATION)


def explain_userland_proxy(trial: TrialMeasurements) -> Iterator[Slowdown]:
    """Yield each workload whose requests spend much of their time in docker-proxy."""
    relayed = (each for each in list_flows(trial.model) if each.reachability.kind == "proxy")
    flow_by_workload = {name: each for each in relayed for name in each.visits}
    for name, flow in flow_by_workload.items():
        parts_s = split_latency_s(trial, name, "mean")
        share = parts_s["proxy"] / (sum(parts_s.values()) or 1)
        if share >= MIN_PROXY_SHARE:
            sender = flow.stops[0][0]
            is_localhost = flow.member.target.node == LOCALHOST or sender in trial.model.nodes
            text = message(
                "slowdown.userland_proxy",
                workload=name,
                node=get_node_name(trial.model, sender),
                share=share,
                callee=None if is_localhost else flow.member.name,
            )
            yield Slowdown.at(name, text)
