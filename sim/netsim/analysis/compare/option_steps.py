"""What an operator must do for an option, apart from editing the stack files."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.network.model.entities import Model

#: Docker has no setting for the scheduler, and gives every VIP this one.
DOCKER_SCHEDULER = "rr"


def list_steps(today: Model, variant: Model) -> tuple[Message, ...]:
    """Return the steps that lead from one swarm to the other, whichever option made it."""
    return (*_iter_network_steps(today, variant), *_iter_service_steps(today, variant))


def _iter_network_steps(today: Model, variant: Model) -> Iterator[Message]:
    old = {name: each.spec for name, each in today.networks.items()}
    new = {name: each.spec for name, each in variant.networks.items() if name in old}
    if any(x.encrypted for x in new.values()) and not any(x.encrypted for x in old.values()):
        yield message("option.allow_esp")
    old_mtu, new_mtu = (max(x.nic.mtu for x in each.nodes.values()) for each in (today, variant))
    if new_mtu > old_mtu:
        yield message("option.raise_mtu", mtu=new_mtu)
    if names := [x for x, spec in new.items() if spec.driver == "macvlan" != old[x].driver]:
        yield message("option.macvlan_ranges", networks=names)
    keys = ("driver", "encrypted", "mtu", "subnet")
    changed = [x for x in new if any(getattr(new[x], k) != getattr(old[x], k) for k in keys)]
    if changed:
        has_ingress = variant.ingress_network in changed
        yield message("option.recreate_networks", networks=changed, has_ingress=has_ingress)
    resized = ((new[x].mtu, x) for x in changed if new[x].mtu and new[x].mtu != old[x].mtu)
    for mtu, names in group_by_key(resized).items():
        spec = new[names[0]]
        outer = variant.networks[names[0]].driver.underlay_mtu(spec, mtu or 0)
        yield message("option.network_mtu", networks=names, mtu=mtu, option=outer or mtu)


def _iter_service_steps(today: Model, variant: Model) -> Iterator[Message]:
    old = today.scenario.services
    new = {name: spec for name, spec in variant.scenario.services.items() if name in old}
    meshed = {port.endpoint for port in today.ports if port.mode == "ingress"}
    if names := sorted({x.endpoint for x in variant.ports if x.mode == "host"} & meshed):
        yield message("option.check_entry_nodes", services=names)
    if names := [x for x in new if "host" in new[x].networks and "host" not in old[x].networks]:
        yield message("option.use_node_addresses", services=names)
    if names := [x for x in new if new[x].endpoint_mode == "dnsrr" != old[x].endpoint_mode]:
        yield message("option.resolve_again", services=names)
    schedulers = {x.ipvs.scheduler for name, x in new.items() if x.ipvs != old[name].ipvs}
    for scheduler in sorted(schedulers - {DOCKER_SCHEDULER}):
        yield message("option.set_scheduler", scheduler=scheduler)
