"""Reports the nodes and networks that drop or refuse traffic which the scenario needs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.flows import list_flows
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.path.blockages import list_traffic_blockages
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS, list_unreachable_tasks
from netsim.scenario.schema.work import CallSpec


@limit_rule
def check_config_that_blocks_traffic(model: Model) -> Iterator[Limit]:
    """Report node and network settings that block the scenario's traffic for the whole run.

    An example is a node without IPVS. Each result includes the most practical fix.
    """
    for cause, key_path, repairs, _, is_in_use in list_traffic_blockages(model):
        if is_in_use:
            detail = message("limit.sentence", clause=cause.message)
            fix = message("limit.sentence", clause=repairs[0].instruction)
            yield make_limit(cause.code, cause.where, 1, None, key_path, detail, fix)


@limit_rule
def check_service_names(model: Model) -> Iterator[Limit]:
    """Report each call to a service on a macvlan or ipvlan, where only tasks have DNS records."""
    networks = model.networks
    if not any(network.driver.has_parent for network in networks.values()):
        return
    for flow in list_flows(model):
        target = flow.member.target
        reach = flow.reachability
        is_by_name = isinstance(flow.client, CallSpec) and flow.client.discovery is None
        is_local = reach.kind == "direct" and networks[reach.network].driver.has_parent
        if is_by_name and is_local and target.name in model.services:
            detail = message(
                "limit.service_name", source=flow.source, service=target.name, network=reach.network
            )
            yield make_limit("service-name", target.name, 1, None, flow.key_path, detail)


@limit_rule
def check_unreachable_tasks(model: Model) -> Iterator[Limit]:
    """Report each call or workload whose traffic to some tasks is dropped for good."""
    for each in list_unreachable_tasks(model):
        detail = message(
            "limit.unreachable_tasks",
            source=each.source,
            target=each.target.label,
            broken_paths=each.broken_paths,
            paths=each.paths,
            assumes_new_connections=each.assumes_new_connections,
        )
        yield make_limit(FINDING_UNREACHABLE_TASKS, each.source, 1, None, each.key_path, detail)
