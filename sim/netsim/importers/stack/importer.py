"""Implements `netsim import` for stack files."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from netsim.core.messages import MessageRenderer
from netsim.core.portability import make_relative_path
from netsim.importers.stack.assumed_entries import list_assumptions
from netsim.importers.stack.call_graph import StackCall, infer_calls
from netsim.importers.stack.container_facts import list_container_facts
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.estimates import build_scenario_draft
from netsim.importers.stack.finding_log import FindingLog
from netsim.importers.stack.grpc import mark_grpc_calls
from netsim.importers.stack.include import read_stack_with_env_files
from netsim.importers.stack.lint import collect_findings
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.new_calls import hash_calls
from netsim.importers.stack.proxies import get_proxy, list_proxies
from netsim.importers.stack.reimport import format_import
from netsim.importers.stack.translate import StackTranslator
from netsim.importers.stack.writer import YamlBlock, format_draft_as_yaml_blocks, join_yaml_blocks
from netsim.scenario.assumptions import Assumption
from netsim.scenario.cluster_options import ClusterOptionError, ClusterOptions
from netsim.scenario.file_scope import FileScope
from netsim.scenario.findings import Finding
from netsim.scenario.problems import Problem, ScenarioError, format_key_path
from netsim.scenario.schema.client import ClientSpec


@dataclass(slots=True)
class ImportedStack:
    """An imported stack, with its findings and a draft scenario.

    Attributes:
        stack: The parsed stack files.
        service_calls: The calls between the services.
        draft: The scenario to write.
        findings: What Docker rejects or ignores, then what can go wrong, then what is not
            modeled.
        env_files: The files from which variables were read.
        names: The name in the scenario of each service in the stack.
        services: The scenario settings of each service.
        networks: The scenario settings of each network.
        is_standalone: Whether the scenario is complete, with no stack file to refer to.
        traces: What was read from trace files, as plain data. Empty without traces.
        routes_by_service: The routes and calls that the traces show, as plain data.
        measured: The usage of a running swarm's services and nodes, and the data that is missing.
    """

    stack: Stack
    service_calls: list[StackCall]
    draft: ScenarioDraft
    findings: list[Finding]
    env_files: tuple[str, ...] = ()
    names: Mapping[str, str] = field(default_factory=dict)
    services: Mapping[str, Any] = field(default_factory=dict)
    networks: Mapping[str, Any] = field(default_factory=dict)
    is_standalone: bool = False
    traces: Mapping[str, Any] = field(default_factory=dict, kw_only=True)
    routes_by_service: Mapping[str, Any] = field(default_factory=dict, kw_only=True)
    measured: Mapping[str, Any] = field(default_factory=dict, kw_only=True)

    @property
    def assumptions(self) -> list[Assumption]:
        """The scenario values that the stack file does not give and the importer estimated."""
        size = f"{ClientSpec.model_fields['response_size'].default.mean}B"
        reason = "the default; proxies fetch as much from their backends"
        return list_assumptions(self.draft) + [
            Assumption(("load", name, "response_size"), size, size, size, reason)
            for name, settings in self.draft.load.items()
            if "response_size" not in settings and not self.is_standalone
        ]

    def split_findings(self) -> tuple[list[Finding], list[Finding]]:
        """Split the findings into two lists: problems, and settings that netsim does not model."""
        unmodeled = [each for each in self.findings if each.kind.group == "not_modeled"]
        return [each for each in self.findings if each.kind.group != "not_modeled"], unmodeled

    def to_yaml(self, folder: str = "", previous: str | None = None) -> tuple[str, list[str]]:
        """Format the scenario as YAML.

        Args:
            folder: The directory of the scenario file. Paths are relative to it.
            previous: The text of an earlier import. Keys that the user has edited are preserved.

        Returns:
            The YAML text and the names of the blocks with such keys.
        """
        calls = hash_calls(self.stack, self.service_calls, self.names)
        return format_import(self._format_blocks(folder), calls, previous)

    def to_plain_yaml(self, folder: str = "") -> str:
        """Format the scenario without the checksums that a later import needs."""
        return join_yaml_blocks(self._format_blocks(folder))

    def _format_blocks(self, folder: str) -> list[YamlBlock]:
        stacks = {} if self.is_standalone else self.stack.parts or {"": self.stack}
        files = {
            name: [make_relative_path(path, folder) for path in stack.files]
            for name, stack in stacks.items()
        }
        env_files = [make_relative_path(path, folder) for path in self.env_files]
        return format_draft_as_yaml_blocks(self.draft, files, env_files)

    def list_folders_to_allow(self, folder: str) -> list[str]:
        """Return the directories that need `--allow-read` if the scenario is saved in `folder`."""
        files = self.env_files if self.is_standalone else (*self.stack.files, *self.env_files)
        outside = (path for path in files if not FileScope(folder).contains(path))
        return sorted({os.path.dirname(os.path.realpath(path)) for path in outside})

    def _describe_upstream(self, call: StackCall) -> dict[str, Any]:
        """Return the pool and the settings of a call that a proxy's configuration shows."""
        upstream = get_proxy(self.stack, call.source).get_call(call.to)
        if upstream is None:
            return {}
        settings = {
            key: {"value": value, "file": each.location[0], "line": each.location[1]}
            for key, value, each in upstream.settings
        }
        return {"pool": list(upstream.servers), "settings": settings}

    def to_dict(self, render: MessageRenderer | None = None) -> dict[str, Any]:
        """Return the data that `netsim import --format json` prints.

        `render` converts the message of each finding (a problem in the stack file) to English text.
        """
        services: dict[str, Any] = {}
        for name, service in self.stack.services.items():
            calls = [
                {
                    "to": call.to,
                    "why": call.evidence,
                    "line": call.line,
                    "confidence": call.confidence,
                    **({"grpc": call.grpc_sign} if call.grpc_sign else {}),
                    **self._describe_upstream(call),
                }
                for call in self.service_calls
                if call.source == name
            ]
            services[name] = {
                "image": service.image or None,
                "replicas": service.replicas,
                "calls": calls,
            }
            if service.build:
                facts = list_container_facts(service)
                services[name]["facts"] = [each._asdict() for each in facts]
        if self.traces:
            for name in self.draft.services:
                own = next((key for key, value in self.names.items() if value == name), name)
                entry = services.setdefault(own, {"image": None, "replicas": 1, "calls": []})
                entry["routes"] = self.routes_by_service.get(name, {})
        problems, unmodeled = self.split_findings()
        return {
            "services": services,
            "replica_sets": self.draft.replica_sets,
            **({"external": self.draft.external} if self.draft.external else {}),
            **({"traces": self.traces} if self.traces else {}),
            "findings": [each.model_dump(mode="json", context=render) for each in problems],
            "not_modeled": [each.model_dump(mode="json", context=render) for each in unmodeled],
            "assumptions": [
                assumption._asdict() | {"path": format_key_path(assumption.path)}
                for assumption in self.assumptions
            ],
            **({"measured": self.measured} if self.measured else {}),
        }


def import_stack(
    *sources: str | os.PathLike[str],
    nodes: str | None = None,
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
) -> ImportedStack:
    """Read stack files and estimate the other inputs of a scenario.

    Args:
        *sources: The stack files, merged as by `docker stack deploy -c A -c B`. For several stacks
            on one swarm, write each file as `NAME=FILE`.
        nodes: The cluster size, such as "3x4" for three nodes with four CPUs each, or groups, as
            in `Overrides.nodes`. Defaults to an assumption.
        load: The total load in req/s. Defaults to an assumption.
        env_files: Files with values for the variables in the stack files.

    Returns:
        The imported stack. Its `to_yaml` method returns the scenario.

    Raises:
        ScenarioError: A file is not a stack file, or `nodes` has the wrong format.
    """
    try:
        cluster = ClusterOptions.parse(nodes)
    except ClusterOptionError as error:
        raise ScenarioError([Problem("--nodes", 0, 0, "WRONG_TYPE", "", str(error))]) from None
    files = [os.fspath(path) for path in env_files]
    stack = read_stack_with_env_files([os.fspath(path) for path in sources], files)
    return import_parsed_stack(stack, cluster, load, files)


def import_parsed_stack(
    stack: Stack,
    cluster: ClusterOptions | None = None,
    load: float | None = None,
    env_files: Sequence[str] = (),
) -> ImportedStack:
    """Check a parsed stack for problems, and build a draft scenario from it.

    `load` is the total request rate in req/s. It and the `cluster` are estimated if they are None.
    """
    graph = mark_grpc_calls(stack, infer_calls(stack))
    findings = FindingLog(stack.findings)
    translator = StackTranslator(stack, findings)
    services, networks = (
        {name: entry.value.to_python() for name, entry in part.items()}
        for part in (translator.translate_services(), translator.translate_networks())
    )
    draft = build_scenario_draft(stack, translator, graph, cluster or ClusterOptions(), load)
    findings += [each for proxy in list_proxies(stack).values() for each in proxy.findings]
    all_findings = collect_findings(stack, graph, findings)
    if cluster and cluster.groups:
        all_findings = [each for each in all_findings if each.code != "missing-node-label"]
        all_findings += draft.findings
    return ImportedStack(
        stack, graph, draft, all_findings, tuple(env_files), translator.names, services, networks
    )
