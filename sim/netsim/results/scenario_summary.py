"""What was simulated, in words and numbers, for readers of a result who do not have the scenario."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.network.model.entities import Model
from netsim.network.model.fabric import nodes_by_rack, site_of
from netsim.results.docker_releases import docker, release_assumptions
from netsim.scenario.call_graph import (
    compute_call_depth_limit,
    format_target,
    iter_calls,
    list_route_handlers,
)
from netsim.scenario.engine_versions import get_engine_value
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.schema.ingress import LoadBalancerSpec
from netsim.scenario.schema.load import ArrivalRate, WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec, ConnectionPolicy, Distribution
from netsim.scenario.software_presets import sentences

_RATES = ((10**12, "Tbit/s"), (10**9, "Gbit/s"), (10**6, "Mbit/s"), (10**3, "kbit/s"))
_SIZES = ((2**40, "TiB"), (2**30, "GiB"), (2**20, "MiB"), (2**10, "KiB"))


def setup(scenario: Scenario, model: Model, engine: str) -> dict[str, object]:
    """``setup`` of ``result.json``: times (s), nodes, services and loads, and the assumptions made."""
    return {
        "description": scenario.description,
        "duration_s": scenario.duration / PS_PER_S,
        "warmup_s": scenario.warmup_ps / PS_PER_S,
        "nodes": [_group(scenario, name) for name in scenario.nodes],
        "services": [_service(scenario, model, name) for name in scenario.services],
        "networks": [_network(scenario, model, name) for name in model.networks],
        "loads": [{"name": name, "text": load_text(load)} for name, load in scenario.load.items()],
        "fabric": fabric_text(model),
        "docker": docker(scenario, model),
        "assumptions": [*assumptions(scenario, model), *_control_traffic(scenario, model, engine)],
    }


def _entry(scenario: Scenario, model: Model) -> str:
    """How traffic from outside enters."""
    entry = scenario.outside.load_balancer
    if entry.vrrp is not None:
        back = "stays where it is" if entry.vrrp.nopreempt else "goes back"
        return (
            f"Traffic from outside comes to one virtual address, which keepalived gives to the first living one of "
            f"{', '.join(model.entry_nodes())} (VRRP version {entry.vrrp.version}, an advertisement every "
            f"{format_exact_duration(entry.vrrp.advert_int)}); when a node of a higher priority returns, it {back}."
        )
    who = (
        f"all {len(model.nodes)} nodes" if entry.nodes == "all" else ", ".join(model.entry_nodes())
    )
    default = (
        " (the default: the scenario says nothing else)" if entry == LoadBalancerSpec() else ""
    )
    check = "no health check"
    if entry.healthcheck is not None:
        check = (
            f"a health check every {format_exact_duration(entry.healthcheck.interval)} that gives a node up after "
            f"{entry.healthcheck.failures} failures"
        )
    return (
        f"Traffic from outside enters through a load balancer or DNS list in front of {who}, "
        f"which picks {entry.algorithm} per connection, with {check}{default}."
    )


def assumptions(scenario: Scenario, model: Model) -> list[str]:
    """What the numbers rest on, one sentence each."""
    lines = [
        _entry(scenario, model),
        f"Clients outside: {scenario.outside.clients}, {format_exact_duration(scenario.outside.rtt)} of round trip "
        "to the edge of the swarm; their own machines and lines are never busy.",
        _fabric(scenario, model),
        *release_assumptions(scenario),
    ]
    lines += _machines(scenario)
    lines += sentences(scenario.habits)
    deep = compute_call_depth_limit(scenario)
    if deep:
        lines.append(
            "Calls that nobody waits for go round in a circle that never ends: here they end as soon as they are "
            f"{deep} deep; a share below 100% says how they really end."
        )
    store = scenario.cluster_store
    if store is not None:
        lines.append(
            f"Overlays are shared by {store.kind} on {len(scenario.store_nodes())} nodes, without swarm mode; engines "
            "from 23.0 on cannot do this any more. Names and connections that are there need no store."
        )
    lines += _profiles(scenario, model)
    lines.append(
        f"The first {format_exact_duration(scenario.warmup_ps)} of every replication are warm-up and not counted."
    )
    lines.append(
        "Latency is from the start of the first attempt to the last byte, of completed requests only."
    )
    kept = ", ".join(name for name, group in scenario.nodes.items() if group.live_restore)
    if kept and scenario.services:
        lines.append(
            f"dockerd of {kept} keeps the containers of services when it starts again: a what-if, since a swarm refuses "
            "nodes with live-restore (MB daemon/config IsSwarmCompatible)."
        )
    sticky = ", ".join(
        name for name, service in scenario.services.items() if service.ipvs.persistence is not None
    )
    if sticky:
        lines.append(
            f"Clients of {sticky} stay with their task (persistence): more tasks or nodes help only as far as clients' "
            "addresses spread over them."
        )
    lines += _computing(scenario)
    lines += _standstill(scenario)
    if not scenario.changes:
        lines.append("Nothing fails and nobody changes anything during the run.")
    return lines


def _computing(scenario: Scenario) -> Iterator[str]:
    """How long tasks last that compute and end by themselves."""
    names = ", ".join(
        name
        for name, service in scenario.services.items()
        if service.work.background_threads and service.image.job_duration is not None
    )
    if names:
        yield (
            f"A task of {names} ends when each of its threads has had the run time of its image as processor time. It shares cores with "
            "other containers whose threads compute, each a control group of the same weight, within its limit, and has what requests and "
            "receive work leave of these cores: known to 3 % from a run before this one."
        )


def _standstill(scenario: Scenario) -> Iterator[str]:
    """Where a machine is not slow any more, but stands still."""
    from netsim.network.model.swarm_constants import swarm_table

    table = swarm_table()
    if any(fault.steal and table.stands_still(fault.share or 0) for fault in scenario.faults):
        yield (
            f"A machine from which {1 - table.standstill_left:.0%} of its processor time or more are taken stands still: it answers nobody, and managers take it for "
            "dead. Where that begins is assumed, since hypervisors take time in long pieces; with less taken it is only slow."
        )


def _control_traffic(scenario: Scenario, model: Model, engine: str) -> Iterator[str]:
    """What the load and the control plane's messages do to each other."""
    if scenario.load and scenario.services and engine != "flow":
        yield from _gossip(model)
    if not (scenario.load and scenario.changes):
        return
    if scenario.services:
        from netsim.network.model.swarm_constants import swarm_table

        nodes = {node.group: node for node in model.nodes.values()}
        takes = " or ".join(
            dict.fromkeys(
                f"{get_engine_value('start_work_s', scenario.release(group)) / node.profile.speed:.3g}"
                for group, node in nodes.items()
            )
        )
        slowest = min(node.profile.speed for node in nodes.values())
        yield (
            f"A container that starts takes {takes} s of a core from the requests on its node, one that is stopped "
            f"{swarm_table().stop_work_ps / PS_PER_S / slowest:.3g} s."
        )
    yield (
        "Heartbeats, Raft and gossip wait behind the load on links and are lost where these are full, as the links' backlog was "
        "up to 20 ms before, in steps of 10 ms. Image pulls and the load share the link to a node, half each where both want "
        "more; heartbeats and Raft are too small to take anything from the load."
    )


def _gossip(model: Model) -> Iterator[str]:
    """What gossip takes of the links."""
    from netsim.network.model.gossip_load import steady_gossip_bps
    from netsim.network.model.swarm_constants import swarm_table

    steady = steady_gossip_bps(model, swarm_table())
    if not steady.any():
        return
    least, most = (rate_text(float(rate)) for rate in (steady.min(), steady.max()))
    span = least if least == most else f"{least} to {most}"
    yield (
        f"Gossip takes {span} of each node's card, and of what leads to it, while all is well (probes, and exchanges of "
        "members and tables), and more while something spreads or is copied: the load has so much less, told where that is "
        "a hundredth of a link at least. It is spread evenly over the others, and costs no processor time."
    )


def _machines(scenario: Scenario) -> Iterator[str]:
    """What is taken from the catalogue, and what of it nobody published; what holds cards back."""
    known = load_machine_catalog()
    for group, spec in scenario.nodes.items():
        if spec.machine is not None:
            doubtful = sorted(
                {fact.source for fact in known[spec.machine].values() if fact.confidence == "low"}
            )
            rest = f" Of low confidence: {'; '.join(doubtful)}." if doubtful else ""
            yield f"{group} is {spec.machine} as the catalogue of machines has it.{rest}"
        if spec.smt is not None:
            yield (
                f"The cores of {group} are hardware threads, two on a core, each at {spec.smt:g} of its speed while both work: "
                f"the second half of them adds {2 * spec.smt - 1:.0%}."
            )
        if spec.sockets > 1:
            yield f"Of {spec.sockets} sockets of {group} one has the card; copies on the others cost more, in the mean of all."
        if spec.nic.burst is not None:
            yield (
                f"Cards of {group} start with full burst credit, {size_text(spec.nic.burst.credit)} in each direction, "
                f"which comes back at {rate_text(spec.nic.burst.baseline)}."
            )
    for name, machine in scenario.hypervisors.items():
        if machine.nic is not None:
            yield (
                f"The nodes on {name} share its card behind a virtual switch; vhost's work is done on the virtual "
                "cores that send or receive, in their turn."
            )
    if scenario.fabric.alpha is not None:
        yield (
            f"The ports of a switch share its buffer; each may queue up to {scenario.fabric.alpha:g} times what is free "
            "of it."
        )


def fabric_text(model: Model) -> str:
    """What joins the nodes, in a few words."""
    leaves, wan = model.fabric.leaf_spine, model.fabric.wan
    parts = []
    if leaves is not None:
        spines = "1 spine" if leaves.spines == 1 else f"{leaves.spines} spines"
        parts.append(
            f"{len(nodes_by_rack(model))} racks with a leaf switch each under {spines}, {rate_text(leaves.uplink)} to each"
        )
    if wan is not None:
        sites = {site_of(model, node) for node in model.nodes.values()}
        parts.append(
            f"{len(sites)} sites with {rate_text(wan.rate)} and {format_exact_duration(wan.latency)} to the others"
        )
    return "; ".join(parts) or "One switch"


def _fabric(scenario: Scenario, model: Model) -> str:
    fabric = scenario.fabric
    if fabric.leaf_spine is not None or fabric.wan is not None:
        return (
            f"Nodes are connected by {fabric_text(model)}; {format_exact_duration(fabric.latency)} through each switch, "
            f"{size_text(fabric.buffer)} of buffer per port to a node with tail drop. A connection keeps to one spine, by its hash."
        )
    capacity = "that never blocks" if fabric.rate is None else f"of {rate_text(fabric.rate)}"
    return (
        f"Nodes are connected by one switch {capacity}, {format_exact_duration(fabric.latency)} through it, "
        f"{size_text(fabric.buffer)} of buffer per port with tail drop."
    )


def _group(scenario: Scenario, name: str) -> dict[str, object]:
    spec = scenario.nodes[name]
    more = {"price_per_h": spec.price, "smt": spec.smt}
    return {
        "group": name,
        "count": spec.count,
        "role": spec.role,
        "cores": spec.cores,
        "profile": spec.profile,
        "nic_bps": spec.nic.rate,
        "mtu": spec.nic.mtu,
    } | {key: value for key, value in more.items() if value is not None}


def _profiles(scenario: Scenario, model: Model) -> Iterator[str]:
    """One sentence for each host profile as it is written: files in two folders may have one name."""
    groups: dict[str, list[str]] = {}
    for group, spec in scenario.nodes.items():
        groups.setdefault(spec.profile, []).append(group)
    profiles = {node.group: node.profile for node in model.nodes.values()}
    names = Counter(profiles[here[0]].name for here in groups.values())
    for written, here in sorted(
        groups.items(), key=lambda item: (profiles[item[1][0]].name, item[0])
    ):
        profile = profiles[here[0]]
        name = profile.name if names[profile.name] == 1 else written
        text = f": {profile.description}" if profile.description else ""
        yield (
            f"Stage costs of {', '.join(sorted(here))} come from the host profile {name}{text}. Each value in it "
            "names its source; calibrate it to your machines where microseconds matter."
        )


def _network(scenario: Scenario, model: Model, name: str) -> dict[str, object]:
    """A network with who is on it: services, containers and the node groups that their tasks run on."""
    plan = model.networks[name]
    on = [task for task in model.tasks.values() if name in task.networks or name in task.addresses]
    return {
        "name": name,
        "driver": plan.spec.driver,
        "subnet": plan.subnet,
        "parties": sorted({task.endpoint for task in on}),
        "groups": [
            group for group in scenario.nodes if any(task.node.group == group for task in on)
        ],
    }


def _service(scenario: Scenario, model: Model, name: str) -> dict[str, object]:
    spec = scenario.services[name]
    works = list_route_handlers(spec)
    return {
        "name": name,
        "tasks": len(model.services.get(name, [])),
        "workers": spec.work.workers,
        "cpu": "; ".join(f"{one.route} {distribution_text(one.cpu)}".strip() for one in works),
        "wait": "; ".join(f"{one.route} {distribution_text(one.wait)}".strip() for one in works),
        "calls": list(dict.fromkeys(call_text(call) for _, call in iter_calls(spec))),
    }


def call_text(call: CallSpec) -> str:
    """``2 x db for 10% of the requests``."""
    target = f"queue {call.publish}" if call.publish is not None else f"{call.to}{call.route or ''}"
    text = f"{call.count} x {target}" if call.count > 1 else target
    if call.share < 1:
        text += f" for {100 * call.share:g}% of the requests"
    return text if call.wait else f"{text} without waiting"


def load_text(load: WorkloadSpec) -> str:
    """A workload in one sentence."""
    if load.bulk is not None:
        flows = "1 flow" if load.flows == 1 else f"{load.flows} flows"
        what = f"{size_text(load.bulk)} in {flows}, from {format_exact_duration(load.start)} on"
        return f"{load.from_} to {format_target(load.to)}: {what}"
    if load.datagram is not None and load.rate is not None:
        sockets = "1 socket" if load.flows == 1 else f"{load.flows} sockets"
        what = f"datagrams of {size_text(load.datagram)} from {sockets}"
        return f"{load.from_} to {format_target(load.to)}: {what}; {arrivals_text(load.rate)}"
    who = "nothing"
    if load.rate is not None:
        who = arrivals_text(load.rate)
    elif load.users is not None:
        who = f"{load.users} users thinking {distribution_text(load.think_time)}"
    sizes = f"{size_text(load.request_size)} out, {size_text(load.response_size)} back"
    timeout = (
        f", timeout {format_exact_duration(load.timeout)}"
        if load.timeout is not None
        else ", no timeout"
    )
    tries = f", up to {load.retries.max} retries" if load.retries.max else ", no retries"
    return f"{load.from_} to {format_target(load.to)}: {who}; {sizes}; {connection_text(load.connection)}{timeout}{tries}"


def arrivals_text(arrivals: ArrivalRate) -> str:
    """``poisson arrivals, 240/s``, or the points of the line."""
    if len(arrivals.points) == 1:
        rates = f"{arrivals.points[0][1]:g}/s"
    else:
        rates = " to ".join(
            f"{rate:g}/s at {format_exact_duration(at)}" for at, rate in arrivals.points
        )
    return f"{arrivals.kind} arrivals, {rates}"


def connection_text(connection: ConnectionPolicy) -> str:
    """How connections are used."""
    tls = " with TLS" if connection.tls else ""
    tls += f" under {connection.congestion}" if connection.congestion != "cubic" else ""
    if connection.kind == "new":
        return f"a new connection{tls} per request"
    return f"a pool of {connection.pool} connections{tls}"


def distribution_text(distribution: Distribution) -> str:
    """``lognormal, mean 4ms``."""
    if distribution.kind == "constant":
        return format_exact_duration(distribution.mean)
    if distribution.kind == "uniform":
        return f"uniform, {format_exact_duration(distribution.low)} to {format_exact_duration(distribution.high)}"
    return f"{distribution.kind}, mean {format_exact_duration(distribution.mean)}"


def rate_text(bps: float) -> str:
    """A rate with a decimal prefix."""
    return _with_unit(bps, _RATES, "bit/s")


def size_text(size: float) -> str:
    """A size with a binary prefix."""
    return _with_unit(size, _SIZES, "B")


def _with_unit(value: float, units: tuple[tuple[int, str], ...], smallest: str) -> str:
    for factor, unit in units:
        if value >= factor:
            return f"{value / factor:.4g} {unit}"
    return f"{value:g} {smallest}"
