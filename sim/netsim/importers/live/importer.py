"""Builds a scenario from a running swarm, alone or together with its stack files."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from netsim.core.messages import MessageRenderer
from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.as_stack import convert_swarm_to_stack, strip_stack_prefixes
from netsim.importers.live.costs import apply_measured_cpu_times
from netsim.importers.live.load import apply_traffic_to_workloads
from netsim.importers.live.nodes import (
    build_node_groups,
    find_most_common_engine_release,
    is_known_engine_release,
)
from netsim.importers.live.service_times import fit_draft_to_response_times
from netsim.importers.live.usage import ContainerUsage, measure_node_usage, measure_service_usage
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.importer import ImportedStack, import_parsed_stack
from netsim.importers.stack.include import read_stack_with_env_files


@dataclass(slots=True)
class ImportedSwarm(ImportedStack):
    """An imported swarm with its measurements.

    Attributes:
        usage_by_service_and_node: The resource usage by service and by node.
        missing: A sentence about each part of the data that could not be collected.
    """

    usage_by_service_and_node: tuple[dict[str, ContainerUsage], dict[str, ContainerUsage]] = (
        {},
        {},
    )
    missing: tuple[str, ...] = ()

    def to_dict(self, render: MessageRenderer | None = None) -> dict[str, Any]:
        """Return the data that `netsim import --format json` prints.

        `render` converts the message of each finding (a problem that the import found) to English
        text.
        """
        services, nodes = (
            {name: usage.to_dict() for name, usage in usages.items()}
            for usages in self.usage_by_service_and_node
        )
        measured = {"services": services, "nodes": nodes, "missing": list(self.missing)}
        return {**ImportedStack.to_dict(self, render), "measured": measured}


def import_swarm(
    swarm: RecordedSwarm,
    *sources: str | os.PathLike[str],
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
    traffic: Traffic | None = None,
) -> ImportedSwarm:
    """Build a scenario from the recorded state of a swarm.

    Args:
        swarm: The recorded swarm.
        *sources: The stack files that the swarm was deployed from. The scenario then refers to
            them.
        load: The total load during the recording, in req/s.
        env_files: Files with values for the variables in the stack files.
        traffic: The requests in an access log, which give the load and response times.

    Raises:
        ScenarioError: One of the sources is not a stack file.
    """
    known = load or (traffic.find_peak_request_rate()[0] if traffic is not None else 0.0) or None
    files = [os.fspath(item) for item in env_files]
    stack = (
        read_stack_with_env_files([os.fspath(item) for item in sources], files)
        if sources
        else convert_swarm_to_stack(swarm)
    )
    plain = import_parsed_stack(stack, load=known, env_files=files)
    draft = plain.draft
    draft.nodes, remarks = build_node_groups(swarm)
    draft.assumptions = [
        assumption for assumption in draft.assumptions if assumption.path[0] != "nodes"
    ]
    # The labels of the nodes are known.
    plain.findings = [finding for finding in plain.findings if finding.code != "missing-node-label"]
    draft.header_comment_sentences = [*swarm.missing, *remarks, *draft.header_comment_sentences]
    engine = find_most_common_engine_release(swarm)
    if is_known_engine_release(engine):
        draft.swarm = {"engine": engine}
    else:
        draft.header_comment_sentences.append(
            f"The swarm runs Docker Engine {engine}, which netsim has no data for"
        )
    names = {
        full: plain.names.get(full if stack.parts else short, short)
        for full, short in strip_stack_prefixes(swarm, list(swarm.services)).items()
    }
    usages = {
        names[full]: (full, usage)
        for full, usage in measure_service_usage(swarm).items()
        if full in names
    }
    if traffic is not None:
        apply_traffic_to_workloads(draft, traffic, load)
    apply_measured_cpu_times(draft, swarm, usages, traffic, is_load_known=load is not None)
    if traffic is not None:
        fit_draft_to_response_times(
            draft,
            traffic,
            {names[full]: cores for full, cores in _get_cpu_limits(swarm).items() if full in names},
        )
    for full, count in swarm.running_tasks.items():
        deployed = swarm.services[full].get("deploy", {}).get("replicas")
        if not count and deployed and names[full] in draft.services:
            draft.services[names[full]]["replicas"] = 0
            draft.header_comment_sentences.append(
                f"{names[full]} has 0 replicas here, because none was running"
            )
    if not sources:
        draft.services = {
            name: {**plain.services[name], **draft.services.get(name, {})}
            for name in plain.services
        } | {
            name: settings
            for name, settings in draft.services.items()
            if name not in plain.services
        }
        draft.networks = dict(plain.networks)
        draft.calls = {
            name: [replace(item, line=0) for item in calls] for name, calls in draft.calls.items()
        }
        plain.findings = [finding.model_copy(update={"line": 0}) for finding in plain.findings]
    return ImportedSwarm(
        stack,
        plain.service_calls,
        draft,
        plain.findings,
        tuple(files),
        plain.names,
        plain.services,
        plain.networks,
        not sources,
        ({name: usage for name, (_, usage) in usages.items()}, measure_node_usage(swarm)),
        tuple(swarm.missing),
    )


def _get_cpu_limits(swarm: RecordedSwarm) -> dict[str, float]:
    """Return the CPU limit of each service that has one."""
    limits = {}
    for full, settings in swarm.services.items():
        cores = settings.get("deploy", {}).get("resources", {}).get("limits", {}).get("cpus")
        if cores:
            limits[full] = float(cores)
    return limits
