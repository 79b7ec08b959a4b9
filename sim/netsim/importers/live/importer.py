"""Builds a scenario from a running swarm, alone or together with its stack files."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from ipaddress import IPv4Network

from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.as_stack import convert_swarm_to_stack, strip_stack_prefixes
from netsim.importers.live.connections import assume_connection_reuse
from netsim.importers.live.costs import measure_services
from netsim.importers.live.errors import SwarmReadError
from netsim.importers.live.load import apply_recorded_load, find_recorded_load
from netsim.importers.live.nodes import (
    build_node_groups,
    find_most_common_engine_release,
    list_tasks_by_node,
)
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.usage import measure_node_usage, measure_service_usage
from netsim.importers.live.work_fit import Calibration, CalibrationRunResult
from netsim.importers.stack.importer import ImportedStack, import_parsed_stack
from netsim.importers.stack.include import read_stack_with_env_files
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.service import NODE_ID_HOSTNAME_PREFIX
from netsim.scenario.cluster_options import ClusterOptions
from netsim.scenario.engine_versions import is_valid_release
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY

USUAL_INGRESS_SUBNET = IPv4Network("10.0.0.0/24")


def _apply_recorded_nodes(imported: ImportedStack, swarm: RecordedSwarm) -> None:
    """Replace the assumed nodes of an imported stack with those of a swarm."""
    draft = imported.draft
    draft.nodes, remarks = build_node_groups(swarm)
    draft.choices = {path: each for path, each in draft.choices.items() if path[0] != "nodes"}
    draft.remove_assumptions("nodes")
    prefix = f"node.hostname == {NODE_ID_HOSTNAME_PREFIX}"
    by_id = {prefix + node.id: f"node.hostname == {node.hostname}" for node in swarm.nodes}
    for settings in draft.services.values():
        placement = settings.get("placement")
        if isinstance(placement, dict):
            rules = (by_id.get(rule, rule) for rule in placement["constraints"])
            placement["constraints"] = [rule for rule in rules if not rule.startswith(prefix)]
    # The labels of the nodes are known.
    imported.findings = [
        finding for finding in imported.findings if finding.code != "missing-node-label"
    ]
    draft.header_comment_sentences[:0] = remarks
    _move_ingress_network(draft.networks)
    engine = find_most_common_engine_release(swarm)
    if is_valid_release(engine):
        draft.swarm = {"engine": engine}
    else:
        draft.header_comment_sentences.append(
            f"The swarm runs Docker Engine {engine}, which netsim has no data for"
        )


def _move_ingress_network(networks: dict[str, object]) -> None:
    """Declare an ingress network if a recorded network has the usual subnet of the default one.

    That network works in the real swarm, so its ingress network must be elsewhere.
    """
    subnets = (each.get("subnet") for each in networks.values() if isinstance(each, dict))
    if any(IPv4Network(subnet).overlaps(USUAL_INGRESS_SUBNET) for subnet in subnets if subnet):
        networks.setdefault("routing-mesh", {"ingress": True})


def _copy_unmodeled_options(imported: ImportedStack) -> None:
    """Keep the notes on options in a scenario that has no stack file to read them from."""
    for name, service in imported.stack.services.items():
        nodes = service.get_scalars_at_path(NETSIM_EXTENSION_KEY, "unmodeled_options")
        if nodes and imported.names[name] in imported.draft.services:
            settings = imported.draft.services[imported.names[name]]
            settings["unmodeled_options"] = [node.value for node in nodes]


def import_swarm(
    recordings: Sequence[SwarmRecording],
    *sources: str | os.PathLike[str],
    cluster: ClusterOptions | None = None,
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
    simulate: Callable[[str, float], CalibrationRunResult | None] = lambda text, rps: None,
) -> ImportedStack:
    """Build a scenario from the recorded state of a swarm.

    Args:
        recordings: One or more recordings of the swarm. The one at the highest load gives the
            nodes, the services and the load, and all of them give the CPU times.
        *sources: The stack files that the swarm was deployed from. The scenario then refers to
            them.
        cluster: The nodes, if the recording has none.
        load: The total load during the recording, in req/s.
        env_files: Files with values for the variables in the stack files.
        simulate: Simulates the text of a scenario at a rate in req/s, to correct the fit for
            queueing and for the network's CPU time. By default, there is no such correction.

    Raises:
        ScenarioError: One of the sources is not a stack file.
        SwarmReadError: Several recordings cannot be combined.
    """
    recordings = _sort_by_load(recordings)
    swarm = recordings[-1].swarm
    traffic = recordings[-1].traffic
    known = load or (find_recorded_load(recordings[-1])[0] if traffic else 0.0) or None
    files = [os.fspath(item) for item in env_files]
    stack = (
        read_stack_with_env_files([os.fspath(item) for item in sources], files)
        if sources
        else convert_swarm_to_stack(swarm)
    )
    imported = import_parsed_stack(stack, cluster, known, files)
    draft = imported.draft
    if swarm.nodes:
        _apply_recorded_nodes(imported, swarm)
    draft.header_comment_sentences[:0] = swarm.missing
    names = {
        full: imported.names.get(full if stack.parts else short, short)
        for full, short in strip_stack_prefixes(swarm, list(swarm.services)).items()
    }
    draft.tasks_by_node = list_tasks_by_node(
        swarm, {full: name for full, name in names.items() if name in imported.services}
    )
    apply_recorded_load(draft, recordings[-1], load)
    for full, count in swarm.running_tasks.items():
        deployed = swarm.services[full].get("deploy", {}).get("replicas")
        if not count and deployed and names[full] in draft.services:
            draft.services[names[full]]["replicas"] = 0
            draft.header_comment_sentences.append(
                f"{names[full]} has 0 replicas here, because none was running"
            )
    if not sources:
        imported.is_standalone = True
        draft.services = {
            name: imported.services.get(name, {}) | draft.services.get(name, {})
            for name in (*imported.services, *draft.services)
        }
        _copy_unmodeled_options(imported)
        draft.networks = dict(imported.networks)
        draft.calls = {
            name: [replace(item, line=0) for item in calls] for name, calls in draft.calls.items()
        }
        imported.findings = [
            finding.model_copy(update={"line": 0}) for finding in imported.findings
        ]
    usages = measure_service_usage(swarm)
    imported.measured = {
        "services": {names[full]: x.to_dict() for full, x in usages.items() if full in names},
        "nodes": {name: usage.to_dict() for name, usage in measure_node_usage(swarm).items()},
        "missing": swarm.missing,
    }
    programs = {
        imported.names[name]: identify_service(each) for name, each in stack.services.items()
    }
    services = {name: (full, programs[name]) for full, name in names.items() if name in programs}
    assume_connection_reuse(draft, recordings[0], services)
    measured = measure_services(draft, recordings, services, is_load_known=known is not None)
    proxies = [name for name, program in programs.items() if program.role == "proxy"]
    Calibration(draft, measured, recordings, proxies).apply(
        lambda rps: simulate(imported.to_plain_yaml(), rps)
    )
    return imported


def _sort_by_load(recordings: Sequence[SwarmRecording]) -> list[SwarmRecording]:
    """Sort recordings from the lowest load to the highest, and check that they fit together."""
    for number, recording in enumerate(recordings if len(recordings) > 1 else (), 1):
        if different := recording.swarm.services.keys() ^ recordings[0].swarm.services.keys():
            raise SwarmReadError(
                f"recordings 1 and {number} do not have the same services ({min(different)} is in "
                "only one): import them separately"
            )
        if recording.find_period_with_requests() is None:
            raise SwarmReadError(
                f"recording {number} has no request counts for the time of its CPU samples: leave "
                "it out, or record it again with --requests"
            )
    return sorted(recordings, key=lambda recording: recording.compute_peak_rps() or 0.0)
