"""Reads and merges stack files as `docker stack deploy -c A -c B` does.

Each file is parsed (`scalars`), interpolated (`interpolation`), validated (`compose_schema`),
normalized (`normalize`) and merged with the earlier ones (`merge`). What Docker rejects or ignores
becomes a finding, and reading continues.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.core.messages import message
from netsim.importers.repository.files import Repository
from netsim.importers.stack.compose_schema import check_schema
from netsim.importers.stack.containers import inspect_services
from netsim.importers.stack.finding_log import FINDING_IGNORED_SETTING, FindingLog
from netsim.importers.stack.interpolation import VariableInterpolator, load_compose_schema
from netsim.importers.stack.merge import merge_services
from netsim.importers.stack.normalize import (
    ServiceSyntaxNormalizer,
    get_list_items,
    get_mapping_entries,
)
from netsim.importers.stack.scalars import DOCKER_YAML_DIALECT
from netsim.importers.stack.service import StackService
from netsim.scenario.findings import Finding
from netsim.scenario.ignore_rules import IgnoreRule, read_ignore_rules
from netsim.scenario.problems import PathTuple, Problem
from netsim.scenario.text_files import decode_text, raise_scenario_error
from netsim.scenario.validation.file_kind import reject_non_scenario_file
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, YamlValue, parse_yaml

TOP_LEVEL_RESOURCE_SECTIONS = ("networks", "volumes", "configs", "secrets")
#: Networks that exist on every node. A stack refers to them as external networks.
NODE_LOCAL_NETWORKS = ("host", "bridge", "none")
_SERVICES_KEY_PATTERN = re.compile(r"""\bservices["']?\s*:""")


@dataclass(slots=True)
class Stack:
    """The merged contents of one or more stack files.

    Attributes:
        files: The paths of the files.
        services: The services by name.
        resources_by_section: The top-level networks, volumes, configs and secrets by name.
        findings: What Docker rejects or ignores in the files.
        ignore_rules: The `x-netsim` rules of all files.
        unread_settings: The other top-level keys, and the `profiles` of skipped services.
        misspelled_keys: The paths, without list indexes, of keys that Docker rejects as unknown
            and that are close to a valid key.
        parts: If this combines several stacks on one swarm, those stacks by name.
        origins: The one of those stacks that each service comes from.
        repository: The files around the stack file. Each of `parts` has its own.
        variables: The values that the files got from the environment, and those that they lack.
        env_files: The files that gave variables, of which later ones override earlier ones.
    """

    files: tuple[str, ...]
    services: dict[str, StackService]
    resources_by_section: dict[str, dict[str, YamlEntry]]
    findings: tuple[Finding, ...]
    ignore_rules: Sequence[IgnoreRule] = ()
    unread_settings: Sequence[tuple[str, YamlNode]] = ()
    misspelled_keys: Sequence[PathTuple] = ()
    parts: Mapping[str, Stack] = field(default_factory=dict)
    origins: Mapping[str, Stack] = field(default_factory=dict)
    #: Holds the result of `list_proxies`, which parses files.
    proxy_cache: dict[str, Any] | None = field(default=None, init=False, compare=False)
    #: The services with each image and cluster seed, once `classify_storage` has needed them.
    services_by_seed: dict[tuple[str, str], list[str]] = field(
        default_factory=dict, init=False, compare=False
    )
    repository: Repository = field(default_factory=Repository)
    variables: VariableInterpolator = field(default_factory=VariableInterpolator)
    env_files: list[str] = field(default_factory=list)

    @property
    def folder(self) -> str:
        """The directory of the first file. Relative paths in all files start there."""
        return os.path.dirname(self.files[0])

    def list_services_to_check(self, code: str) -> list[StackService]:
        """Return the services that run, and have no `ignore` rule for the warning `code`."""
        silent = {rule.service for rule in self.ignore_rules if rule.code == code}
        return [x for name, x in self.services.items() if x.has_tasks and name not in silent]

    def get_resource_setting(self, section: str, name: str, *path: str) -> YamlValue:
        """Return a setting of a network, volume, config or secret, or None if it is not set."""
        entry = self.resources_by_section[section].get(name)
        return None if entry is None else entry.value.get_value(*path)

    def is_external(self, section: str, name: str) -> bool:
        """Return whether a network, volume, config or secret is declared as external."""
        return self.get_resource_setting(section, name, "external") not in (None, False)

    def get_external_name(self, section: str, name: str) -> str:
        """Return the real Docker name of a network, volume, config or secret of the stack.

        `section` is a top-level key such as "networks", and `name` is a key in that section. The
        result is the entry's `name` setting if it has one, and otherwise the key itself.
        """
        return str(
            self.get_resource_setting(section, name, "name")
            or self.get_resource_setting(section, name, "external", "name")
            or name
        )

    def is_node_local(self, network: str) -> bool:
        """Return whether a network is one of `NODE_LOCAL_NETWORKS`, under any name."""
        is_external = self.is_external("networks", network)
        return is_external and self.get_external_name("networks", network) in NODE_LOCAL_NETWORKS

    def list_shared_networks(self, first: str, other: str) -> list[str]:
        """Return the networks on which two services can find each other by name."""
        shared = self.services[first].networks.keys() & self.services[other].networks.keys()
        return sorted(each for each in shared if not self.is_node_local(each))


def parse_stack(
    texts: Sequence[tuple[str, str]], variables: Mapping[str, str] | None = None
) -> Stack:
    """Parse and merge stack files.

    Args:
        texts: The name and text of each file, in the order of the `-c` options.
        variables: The variables to substitute. Defaults to the environment.

    Raises:
        ScenarioError: A text is not a stack file.
    """
    findings = FindingLog()
    interpolator = VariableInterpolator(
        dict(os.environ) if variables is None else variables, findings
    )
    normalizer = ServiceSyntaxNormalizer(
        os.path.dirname(os.path.abspath(texts[0][0])), interpolator.values, findings
    )
    services: dict[str, YamlEntry] = {}
    sections: dict[str, dict[str, YamlEntry]] = {
        section: {} for section in TOP_LEVEL_RESOURCE_SECTIONS
    }
    version = None
    ignore_rules: list[IgnoreRule] = []
    unread: list[tuple[str, YamlNode]] = []
    misspelled: list[PathTuple] = []
    for file, text in texts:
        tree = _parse_yaml(file, text, findings)
        declared = _get_compose_version(tree)
        if version not in (None, declared):
            findings.add_docker_rejection(
                tree, f"version mismatched between two composefiles : {version} and {declared}"
            )
        version = version or declared
        _log_forbidden_keys(tree, findings)
        tree = interpolator.interpolate(tree)
        misspelled += check_schema(tree, version, findings)
        _log_ignored_keys(tree, findings)
        rules, invalid_rules = read_ignore_rules(tree)
        ignore_rules += rules
        findings += invalid_rules
        own = {
            name: replace(entry, value=normalizer.normalize_service(entry.value))
            for name, entry in get_mapping_entries(tree.get_child("services")).items()
            if isinstance(entry.value.value, dict)
            and not get_list_items(entry.value.get_child("profiles"))
        }
        unread += [("profiles", node) for _, node in tree.find_all("services", "*", "profiles")]
        unread += [
            (key, entry.value)
            for key, entry in get_mapping_entries(tree).items()
            if key not in ("services", *TOP_LEVEL_RESOURCE_SECTIONS)
        ]
        services = merge_services(services, own) if services else own
        for section in TOP_LEVEL_RESOURCE_SECTIONS:
            sections[section] |= get_mapping_entries(tree.get_child(section))
    _join_networks_of_one_name(services, sections["networks"])
    by_name = {name: StackService(name, entry) for name, entry in services.items()}
    # A running swarm or a set of traces has a name instead of a path, and no files around it.
    first = texts[0][0]
    is_on_disk = os.path.dirname(first) or os.path.isfile(first)
    repository = Repository(os.path.dirname(first) if is_on_disk else None)
    return Stack(
        tuple(file for file, _ in texts),
        inspect_services(repository, by_name, sections["configs"], interpolator.values),
        sections,
        tuple(dict.fromkeys(findings)),
        ignore_rules,
        unread,
        misspelled,
        repository=repository,
        variables=interpolator,
    )


def _join_networks_of_one_name(
    services: Mapping[str, YamlEntry], networks: Mapping[str, YamlEntry]
) -> None:
    """Attach services by the first of several keys that stand for the same network."""
    first_by_name: dict[str, str] = {}
    first_by_key = {}
    for key, entry in networks.items():
        is_external = entry.value.get_value("external") not in (None, False)
        name = entry.value.get_value("name") or entry.value.get_value("external", "name")
        if name or is_external:
            first_by_key[key] = first_by_name.setdefault(str(name or key), key)
    for service in services.values():
        attached = get_mapping_entries(service.value.get_child("networks"))
        if not attached and first_by_key.get("default", "default") != "default":
            assert isinstance(service.value.value, dict)
            attached = {"default": service.with_value(None)}
            service.value.value["networks"] = service.with_value(attached)
        for key in [each for each in attached if first_by_key.get(each, each) != each]:
            attached.setdefault(first_by_key[key], attached.pop(key))


def _parse_yaml(file: str, text: str, findings: FindingLog) -> YamlNode:
    if not _SERVICES_KEY_PATTERN.search(text):
        reject_non_scenario_file(text, file)
    problems: list[Problem] = []
    tree = parse_yaml(
        decode_text(text.encode("utf-8", "surrogatepass"), file),
        file,
        problems,
        dialect=DOCKER_YAML_DIALECT,
    )
    for problem in problems:
        detail = message("stack.invalid_yaml", problem=problem.message)
        findings.add_docker_rejection((problem.file, problem.line), detail)
    if not isinstance(tree.value, dict):
        reason = 'this is not a stack file: it needs a top-level "services" mapping'
        raise_scenario_error(file, "WRONG_TYPE", reason, (1, 1))
    return tree


def _get_compose_version(tree: YamlNode) -> str:
    """Return the Compose file version. A missing version or "3" means the latest."""
    version = tree.get_value("version")
    is_latest = version is None or str(version) in ("", "3")
    return load_compose_schema()["versions"][-1] if is_latest else str(version)


def _iter_service_keys(tree: YamlNode, kind: str) -> Iterator[tuple[str, str, YamlEntry]]:
    """Yield the service, key and entry for each use of a "forbidden" or an "ignored" key."""
    for name, service in get_mapping_entries(tree.get_child("services")).items():
        entries = get_mapping_entries(service.value)
        yield from ((name, x, entries[x]) for x in load_compose_schema()[kind] if x in entries)


def _log_forbidden_keys(tree: YamlNode, findings: FindingLog) -> None:
    for name, key, entry in _iter_service_keys(tree, "forbidden"):
        text = f"services.{name}.{key}: Configuration contains forbidden properties"
        fix = message("stack_fix.forbidden_key", key=key)
        findings.add_docker_rejection(entry.location, text, fix)


def _log_ignored_keys(tree: YamlNode, findings: FindingLog) -> None:
    """Log the settings that `docker stack` accepts but ignores."""
    for name, key, entry in _iter_service_keys(tree, "ignored"):
        if entry.value.value not in (None, False):
            detail = message("stack.ignored_key", key=key, service=name)
            fix = message("stack_fix.ignored_key", key=key)
            findings.add(FINDING_IGNORED_SETTING, entry.location, detail, fix)
