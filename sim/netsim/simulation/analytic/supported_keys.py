"""The scenario keys that the flow engine supports.

This is an allow-list: the engine refuses a scenario that sets any other key, so a key that is
added to the scenario language is never silently ignored.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from pydantic import BaseModel

from netsim.scenario.engine_defects import load_engine_defects
from netsim.scenario.schema import connection, ingress, load, networks, nodes, services, work
from netsim.scenario.schema.external import ResolverSpec
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.root import Scenario

#: The supported fields of each class of the scenario schema, separated by spaces.
SUPPORTED_FIELDS_BY_SECTION: dict[type, str] = {
    Scenario: (
        "netsim name description stack env_file seed duration warmup start runs precision "
        "max_runs max_time swarm nodes hypervisors cluster_store fabric outside networks "
        "services replica_sets containers load thresholds extension"
    ),
    nodes.SwarmSpec: (
        "engine dispatcher_heartbeat task_history_limit snapshot_interval max_snapshots "
        "cert_expiry autolock data_path_port default_addr_pool default_addr_pool_mask_length "
        "bridge_mtu"
    ),
    nodes.NodeGroup: (
        "count machine role cores memory sockets profile cpu_model kernel nic hostnames labels "
        "engine_labels engine live_restore price cpu_baseline resolver userland_proxy"
    ),
    nodes.NicSpec: "name rate mtu rx_queues ring offloads qdisc bond pps",
    nodes.BondSpec: "links mode xmit_hash_policy miimon",
    nodes.Hypervisor: "cores nodes nic",
    nodes.ClusterStore: "kind nodes heartbeat ttl",
    nodes.FabricSpec: "latency rate buffer mtu alpha vlans reflective_relay leaf_spine wan",
    nodes.Vlan: "gateway",
    nodes.LeafSpine: "label spines uplink convergence buffer",
    nodes.Wan: "label latency between rate buffer",
    nodes.OutsideSpec: "clients rtt load_balancer",
    ingress.LoadBalancerSpec: "nodes algorithm",
    networks.NetworkSpec: (
        "driver encrypted attachable internal ingress ipv6 subnet mtu parent mode icc options"
    ),
    networks.PublishedPortSpec: "published target mode protocol",
    networks.ContainerPortSpec: "published target mode protocol",
    services.ServiceSpec: (
        "mode replicas networks endpoint_mode ipvs ports placement resources memory restart_policy "
        "update_config rollback_config healthcheck stop_grace_period software image work calls "
        "routes role extension"
    ),
    services.ContainerSpec: (
        "node networks links ports resources memory restart software image work extension"
    ),
    services.ExtensionSpec: "ignore",
    services.Ipvs: "scheduler weights flags persistence persistence_prefix",
    ResolverSpec: "latency qps",
    services.Placement: "constraints preferences max_replicas_per_node",
    services.Resources: "limits reservations",
    services.ResourceAmounts: "cpus memory pids",
    services.MemoryUse: "base",
    services.Healthcheck: (
        "test calls_service interval timeout retries start_period start_interval disable"
    ),
    services.Image: (
        "name size startup_time startup_cpu listens_after shutdown_time keeps_connections "
        "stop_exit_code drain_timeout drops_queued_requests"
    ),
    work.WorkSpec: (
        "cpu io_wait workers blocking connections keepalive_timeout backlog receive_buffer"
    ),
    connection.ConnectionPolicy: "pool requests congestion",
    load.WorkloadSpec: "from_ to connection bulk start flows",
}
#: These sections apply only to requests and operations, so their keys cannot affect a transfer.
IGNORED_SCENARIO_SECTIONS = (
    work.CallSpec,
    work.RouteSpec,
    ReplicaSetSpec,
    services.UpdateConfig,
    services.RestartPolicy,
)


def find_unsupported_scenario_setting(scenario: Scenario) -> str | None:
    """Find a setting that prevents the flow engine from running a scenario.

    Returns:
        The dotted path of the first such key, or None if the engine can run the scenario.
    """
    keys = list(_find_unsupported_setting_paths(scenario, ""))
    keys += [f"load.{name}.sessions" for name in scenario.sessions]
    releases = [scenario.release(group) for group in scenario.nodes]
    if any(
        defect.drops and defect.affects_swarm_with_releases(releases)
        for defect in load_engine_defects()
    ):
        keys.append("nodes.*.engine")
    if (
        scenario.has_task_changes
    ):  # With the listed keys, this means that tasks can run out of memory.
        keys.append("services.*.memory")
    return keys[0] if keys else None


def _find_unsupported_setting_paths(value: object, prefix: str) -> Iterator[str]:
    """Yield the paths of the scenario keys that are set but that the flow engine cannot model.

    `value` is the part of the scenario to search. `prefix` is its dotted path, with a trailing dot,
    or "" for the whole scenario.
    """
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _find_unsupported_setting_paths(item, f"{prefix}{key}.")
    elif isinstance(value, list | tuple):
        yield from _find_unsupported_setting_paths(dict(enumerate(value)), prefix)
    elif isinstance(value, BaseModel) and type(value) in SUPPORTED_FIELDS_BY_SECTION:
        supported = SUPPORTED_FIELDS_BY_SECTION[type(value)].split()
        for name, key, default in _list_section_fields(type(value)):
            if name in supported:
                yield from _find_unsupported_setting_paths(getattr(value, name), f"{prefix}{key}.")
            elif getattr(value, name) != default:
                yield prefix + key
    elif isinstance(value, BaseModel) and not isinstance(value, IGNORED_SCENARIO_SECTIONS):
        yield prefix.removesuffix(".")


def _list_section_fields(section: type[BaseModel]) -> list[tuple[str, str, object]]:
    """Return the attribute name, YAML key and default of each field of a scenario schema class."""
    return [
        (name, field.alias or name, field.get_default(call_default_factory=True))
        for name, field in section.model_fields.items()
    ]
