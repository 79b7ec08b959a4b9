"""The network path of one request and its reply, stage by stage."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import zip_longest
from typing import Any

from pydantic import Field

from netsim.analysis.inputs.loading import InputFiles, load_as_written
from netsim.analysis.result_base import AnalysisModel, get_hostnames
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.path import trace as path_trace
from netsim.network.path.blockages import list_permanent_drop_rules
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario


class TraceStage(AnalysisModel):
    """One processing step of a packet.

    Attributes:
        stage: Name of the step, such as `vxlan.encap`.
        node: The node on which it happens.
        resource: The CPU or link that it uses, or "-" for a pure delay.
        ns: Its duration in nanoseconds.
        bytes_added: Header bytes that it adds. Negative if it removes a header.
    """

    stage: str
    node: str
    resource: str
    ns: float
    bytes_added: int


class PeerEntry(AnalysisModel):
    """The neighbor and forwarding entries of an overlay, without which a node drops a packet.

    Attributes:
        node: The node that needs them.
        endpoint: The task or container that they lead to. None for the load balancer of `owner`.
        owner: The node of that endpoint. `node` deletes them if gossip drops it.
        missing_s: From when until when the scenario's faults leave `node` without them, in one run
            without load. The end is None if the run or an end of the path does not last that long.
    """

    node: str
    endpoint: str | None
    owner: str
    missing_s: tuple[tuple[float, float | None], ...] = ()


class TraceData(AnalysisModel):
    """The stages of a request and its reply over an open connection in an idle cluster.

    Attributes:
        source: The sender (`from` in JSON).
        target: The destination as it was given (`to` in JSON).
        backend: The task or container that responds.
        ingress_node: The node through which an external request enters, or None.
        kind: How the destination is reached, such as through a VIP or the routing mesh.
        payload_bytes: The size of the request and of the reply.
        lookup: The DNS lookup that a new connection would need. It is not part of the total.
        request: The stages from the source to the backend.
        reply: The stages from the backend to the source.
        peer_entries: The overlay entries that the request and the reply need.
        total_ns: The round-trip time without application work, in nanoseconds.
        hostnames: The user's hostnames by node name.
    """

    source: str = Field(alias="from")
    target: str = Field(alias="to")
    backend: str
    ingress_node: str | None
    kind: str
    payload_bytes: int
    lookup: tuple[TraceStage, ...]
    request: tuple[TraceStage, ...]
    reply: tuple[TraceStage, ...]
    peer_entries: tuple[PeerEntry, ...] = ()
    total_ns: float
    hostnames: dict[str, str] = Field(default_factory=dict)

    @property
    def total_s(self) -> float:
        """The round-trip time without application work, in seconds."""
        return self.total_ns / 1e9


def trace(
    scenario: Scenario | InputFiles,
    source: str,
    target: str,
    payload_bytes: int,
    overrides: Mapping[str, object] | Overrides | None,
) -> TraceData:
    """Trace a request between two endpoints. `netsim.trace` documents the arguments."""
    if not isinstance(scenario, Scenario):
        scenario = load_as_written(scenario, overrides)
    model = build_model(scenario)
    path = path_trace.trace(model, source, target, payload_bytes)
    if path["peer_entries"] and (scenario.has_task_changes or list_permanent_drop_rules(model)):
        _add_missing_periods(model, path)
    return TraceData(**path, hostnames=get_hostnames(scenario))


def _add_missing_periods(model: Model, path: dict[str, Any]) -> None:
    from netsim.simulation.coupling.missing_entries import simulate_entry_changes

    nodes = {entry["node"] for entry in path["peer_entries"]}
    changes = simulate_entry_changes(model, nodes | {path["from"], path["backend"]})
    for entry in path["peer_entries"]:
        times_s = changes.get((entry["node"], entry["owner"]), [])
        entry["missing_s"] = tuple(zip_longest(times_s[::2], times_s[1::2]))
