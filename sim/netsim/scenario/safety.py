"""Decides which changes to a service are safe to recommend.

A simulation shows neither lost data nor repeated jobs, so it would favor changes that cause them.
"""

from __future__ import annotations

from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME
from netsim.scenario.findings import FINDING_PROXY_CANNOT_START, Finding
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.lifecycle import Image
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import cached_for_any_load

#: The values of `storage` with which a task on another node would lack the service's data.
NODE_BOUND_STORAGE = ("local", "certificates", "replicated")
#: The findings that show where a data store of a stack file keeps its data.
_LOCAL_DATA = (
    "local-data",
    "pinned-data",
    "no-data-volume",
    "wrong-data-mount",
    "unreplicated-data",
)


def is_assumed_service(name: str) -> bool:
    """Return whether netsim added a service itself, so that the user cannot change it."""
    return name == EXTERNAL_PROXY_SERVICE_NAME


def is_data_store(scenario: Scenario, name: str) -> bool:
    """Return whether a service runs a data store. Without an image, its name is no evidence."""
    program = identify_endpoint(scenario, name)
    has_image = scenario.services[name].image.name != Image.defaults().name
    return program.is_stateful and bool(program.name or has_image)


def get_storage(scenario: Scenario, name: str) -> str:
    """Return a service's `storage`, or the default for its software."""
    default = "local" if is_data_store(scenario, name) else "none"
    return scenario.services[name].storage or default


def find_known_storage(scenario: Scenario, name: str) -> str | None:
    """Return a service's `storage`, or None if only its name suggests data or it is no service."""
    if name not in scenario.services:
        return None
    has_evidence = scenario.services[name].storage or is_data_store(scenario, name)
    if identify_endpoint(scenario, name).is_stateful and not has_evidence:
        return None
    return get_storage(scenario, name)


@cached_for_any_load
def get_finding_keys(scenario: Scenario) -> frozenset[tuple[str, str]]:
    """Return the `keys` of all findings of a scenario."""
    return frozenset(key for each in scenario.findings for key in each.keys)


@cached_for_any_load
def list_stores_with_local_data(scenario: Scenario) -> list[str]:
    """Return the data stores that are known to keep their data on their node. No cache has data."""
    found = {name for each in scenario.findings for code, name in each.keys if code in _LOCAL_DATA}
    return [
        name
        for name, spec in scenario.services.items()
        if (name in found or spec.storage == "local") and has_data(scenario, name)
    ]


def has_data(scenario: Scenario, name: str) -> bool:
    """Return whether a service is a data store other than a cache, or the user says it has data."""
    program = identify_endpoint(scenario, name)
    if is_data_store(scenario, name):
        return program.has_data and scenario.services[name].storage != "none"
    # An importer writes `storage: local` for any volume.
    is_imported = scenario.stack or scenario.assumed
    return scenario.services[name].storage == "local" and not is_imported


def has_no_volume(scenario: Scenario, name: str) -> bool:
    """Return whether every new task of a data store starts empty, even on the same node."""
    return ("no-data-volume", name) in get_finding_keys(scenario)


@cached_for_any_load
def list_single_writers(scenario: Scenario) -> list[str]:
    """Return the data stores whose data is at risk if two of their tasks run at once."""
    stores = list_stores_with_local_data(scenario)
    return [
        name
        for name, spec in scenario.services.items()
        if name in stores or spec.storage == "shared"
        if find_replica_set_of(scenario, name) is None and spec.storage != "replicated"
        if has_data(scenario, name) and not has_no_volume(scenario, name)
    ]


def get_old_task_wait_ps() -> int:
    """Return how long Swarm waits for a task to stop before it starts the successor anyway."""
    wait_s: int = load_data_table("swarm.yaml")["old_task_wait_s"]["value"]
    return wait_s * PS_PER_S


def has_two_writers(scenario: Scenario, name: str) -> bool:
    """Return whether the settings alone show that an update runs a data store twice.

    A run also notices a task that waits too long for its requests.
    """
    spec = scenario.services[name]
    stop_ps = spec.stop_grace_period
    if spec.image.shutdown_time is not None:
        stop_ps = min(stop_ps, spec.image.shutdown_time)
    overlaps = spec.update_config.order == "start-first" or stop_ps > get_old_task_wait_ps()
    return overlaps and name in list_single_writers(scenario)


def can_leave_data_behind(scenario: Scenario) -> bool:
    """Return whether Swarm may move a data store away from its data if it takes a node for Down."""
    for name, spec in scenario.services.items():
        is_pinned = any(rule.startswith("node.hostname ==") for rule in spec.placement.constraints)
        is_movable = spec.mode == "replicated" and not is_pinned
        # Members of a replica set count too, because most of them may share a node.
        is_local = get_storage(scenario, name) in ("local", "replicated")
        if is_movable and is_local and has_data(scenario, name):
            return True
    return False


def is_singleton(scenario: Scenario, name: str) -> bool:
    """Return whether a second copy of a service would repeat its work."""
    spec = scenario.services[name]
    default = identify_endpoint(scenario, name).is_singleton
    return default if spec.singleton is None else spec.singleton


def can_add_copies(scenario: Scenario, name: str) -> bool:
    """Return whether a service can get more replicas, or `start-first` updates."""
    return not (
        is_assumed_service(name)
        or any((FINDING_PROXY_CANNOT_START, name) in each.keys for each in scenario.findings)
        or is_singleton(scenario, name)
        or is_data_store(scenario, name)
        or get_storage(scenario, name) in NODE_BOUND_STORAGE
    )


def can_move(scenario: Scenario, name: str) -> bool:
    """Return whether a service would find its files, and its clients it, on any other node."""
    has_host_port = any(port.mode == "host" for port in scenario.services[name].ports)
    return get_storage(scenario, name) in ("none", "shared") and not has_host_port


def suggest_fix_for_stored_data(scenario: Scenario, name: str) -> Message | None:
    """Return how a service with data on its node can survive that node, or None if it has none."""
    if (storage := get_storage(scenario, name)) == "certificates":
        return message("stack_fix.share_certificates", services=[name])
    return message("stack_fix.replicate_data", service=name) if storage == "local" else None


def list_risks_of_other_nodes(scenario: Scenario) -> list[Finding]:
    """Return the risks that need a task on another node, the worst first."""
    risks = (each for each in scenario.findings if each.is_risk and each.kind.needs_other_node)
    return sorted(risks, key=lambda each: each.rank)
