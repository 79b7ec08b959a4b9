"""Tests of the node groups and the placement that a recorded swarm gives."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from netsim.importers.live.api_models import RecordedNode, RecordedSwarm
from netsim.importers.live.as_stack import convert_swarm_to_stack
from netsim.importers.live.nodes import (
    build_node_groups,
    find_most_common_engine_release,
    list_tasks_by_node,
)
from tests.importers.live.made_up import build_container

WORKER = RecordedNode("1", "", "worker", 4, 0, "29.7.2+dfsg1")


def make_swarm(services: dict[str, Any], **nodes: Any) -> RecordedSwarm:
    return RecordedSwarm([replace(WORKER, hostname=k, **v) for k, v in nodes.items()], services)


def test_only_equal_nodes_share_a_group() -> None:
    swarm = make_swarm(
        {"db": {"deploy": {"placement": {"constraints": ["engine.labels.disk == ssd"]}}}},
        a={"labels": {"zone": "1", "os": "x"}, "engine_labels": {"unused": "1"}},
        b={"labels": {"os": "x"}},
        c={"role": "manager"},
        d={"cores": 8},
        e={"engine": "28.5.2"},
        f={"kernel": "5.10.0-28-amd64"},
        g={"engine_labels": {"disk": "ssd"}},
        h={"memory_bytes": 2**33},
        i={"state": "down"},
    )

    groups, remarks = build_node_groups(swarm)

    def group(hostnames: str, **settings: Any) -> dict[str, Any]:
        return {"count": len(hostnames), "cores": 4, "hostnames": list(hostnames)} | settings

    assert groups == {
        "worker": group("ab", labels={"os": "x", "zone": ["1", ""]}),
        "manager": group("c", role="manager"),
        "worker-b": group("d", cores=8),
        "worker-c": group("e", engine="28.5.2"),
        "worker-d": group("f", kernel="5.10"),
        "worker-e": group("g", engine_labels={"disk": "ssd"}),
        "worker-f": group("h", memory="8GiB"),
    }
    assert len(remarks) == 1


def test_drained_node_is_excluded_from_every_service() -> None:
    placement = {"constraints": ["node.role == worker"]}
    services = {"web": {"image": "a", "deploy": {"replicas": 3, "placement": placement}}}
    drained = {"availability": "drain"}
    swarm = make_swarm(services, a={}, b=drained, c=drained | {"state": "down"})

    web = convert_swarm_to_stack(swarm).services["web"]

    rules = [each.value for each in web.get_scalars_at_path("deploy", "placement", "constraints")]
    assert (web.replicas, rules) == (3, ["node.role == worker", "node.hostname != b"])


def test_replicated_tasks_are_numbered_across_the_ready_nodes() -> None:
    swarm = make_swarm(
        {"s_web": {}, "s_agent": {"deploy": {"mode": "global"}}, "other": {}},
        a={"tasks": ["s_agent", "s_web", "s_web"]},
        b={"tasks": ["s_web"], "state": "down"},
        c={"tasks": ["other", "s_web"]},
    )

    tasks = list_tasks_by_node(swarm, {"s_web": "web", "s_agent": "agent"})

    assert tasks == {"a": ["web.1", "web.2"], "c": ["web.3"]}


def test_containers_stand_in_for_the_tasks_that_were_not_recorded() -> None:
    swarm = make_swarm({"web": {}}, n1={}, n2={})
    assert list_tasks_by_node(swarm, {"web": "web"}) == {}

    swarm.containers += [build_container("web", 0.1)] * 2

    assert list_tasks_by_node(swarm, {"web": "web"}) == {"n1": ["web.1", "web.2"], "n2": []}


def test_release_of_a_swarm_is_the_older_of_the_most_common_ones_that_are_ready() -> None:
    swarm = make_swarm({}, a={}, b={"engine": "28.5.2"}, c={"state": "down"})

    assert find_most_common_engine_release(swarm) == "28.5.2"


def test_networks_of_a_swarm_keep_their_settings() -> None:
    services = {"web": {"image": "a", "networks": {"back": None}}}
    stack = convert_swarm_to_stack(RecordedSwarm([], services, {"back": {"internal": True}}))

    assert list(stack.services["web"].networks) == ["back"]
    assert stack.get_resource_setting("networks", "back", "internal") is True
