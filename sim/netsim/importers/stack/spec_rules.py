"""Finds what Docker rejects after it has loaded a stack file.

The client rejects some settings when it converts them to service specs (cli/compose/convert), and
the managers reject others (SwarmKit's manager/controlapi).
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from netsim.importers.stack.finding_log import make_docker_rejection
from netsim.importers.stack.loader import TOP_LEVEL_RESOURCE_SECTIONS, Stack
from netsim.importers.stack.normalize import get_list_items
from netsim.importers.stack.service import StackService, VolumeMount
from netsim.scenario.findings import Finding
from netsim.scenario.yaml_tree import YamlNode

_Rejection = tuple[YamlNode, str]
_RESTART_PATTERN = re.compile(r"(|no|always|unless-stopped|on-failure)(:\d*)?")
_MOUNT_TYPES = ("volume", "bind", "tmpfs", "npipe", "cluster", "image", "")
#: A Go template that calls a function which the daemon does not define.
_UNKNOWN_FUNCTION_PATTERN = re.compile(
    r"\{\{-?\s*(?!(?:if|else|end|range|with|join|index|len|print\w*|and|or|not|eq|ne|slice"
    r"|true|false)\b)[A-Za-z_]"
)


def find_rejected_specs(stack: Stack) -> Iterator[Finding]:
    """Yield a finding for each setting from which Docker cannot create a service."""
    rejections = list(_check_resources(stack))
    for service in stack.services.values():
        rejections += _check_service(service)
        rejections += _check_references(stack, service)
    return (make_docker_rejection(node, text) for node, text in rejections)


def _check_resources(stack: Stack) -> Iterator[_Rejection]:
    for section in TOP_LEVEL_RESOURCE_SECTIONS:
        for name, entry in stack.resources_by_section[section].items():
            node = entry.value
            if not stack.is_external(section, name):
                continue
            if node.get_value("name") and node.get_value("external", "name"):
                yield node, f"{name}: external.name and name conflict; only use name"
            keys = ("driver", "driver_opts", "labels") if section == "volumes" else ()
            for key in filter(node.get_value, keys):
                yield node, f'conflicting parameters "external" and "{key}" for volume "{name}"'


def _check_service(service: StackService) -> Iterator[_Rejection]:
    node = service.node
    path = re.sub(r"^([^/]*[.:][^/]*|[^/]*[A-Z][^/]*)/|[:@].*", "", service.image)
    if path != path.lower() and "{{" not in service.image:
        yield node.get_child("image") or node, "the repository name must be lowercase"
    check = node.get_child("healthcheck")
    if check and check.get_value("disable") and check.get_value("test"):
        yield check, "test and disable can't be set at the same time"
    restart = node.get_child("restart")
    is_used = restart and node.get_value("deploy", "restart_policy") is None
    if restart and is_used and not _RESTART_PATTERN.fullmatch(str(restart.value)):
        yield restart, f"unknown restart policy: {restart.value}"
    update = node.find(("deploy", "update_config"))
    if update and service.mode.endswith("-job"):
        yield update, "Jobs may not have an update config"
    for name, value in service.get_mapping_at_path("environment").items():
        if _UNKNOWN_FUNCTION_PATTERN.search(str(value.value)):
            yield value, f"expanding env failed: the template in {name} does not parse"


def _check_references(stack: Stack, service: StackService) -> Iterator[_Rejection]:
    for section in ("secrets", "configs"):
        for item in get_list_items(service.node.get_child(section)):
            if (name := item.get_value("source")) not in stack.resources_by_section[section]:
                yield item, f'undefined {section[:-1]} "{name}"'
    for name, entry in service.networks.items():
        if (
            stack.is_external("networks", name)
            and stack.get_external_name("networks", name) == "ingress"
        ):
            yield entry.value, "a service cannot be explicitly attached to the ingress network"
    targets = set()
    for mount in service.mounts:
        if text := _check_mount(stack, mount):
            yield mount.node, text
        if mount.target in targets:
            yield mount.node, f"duplicate mount point: {mount.target}"
        targets.add(mount.target)


def _check_mount(stack: Stack, mount: VolumeMount) -> str | None:
    if mount.kind not in _MOUNT_TYPES:
        return "volume type must be volume, bind, tmpfs, npipe, or cluster"
    if mount.kind == "volume" and mount.source not in ("", *stack.resources_by_section["volumes"]):
        return f'undefined volume "{mount.source}"'
    if (mount.kind, bool(mount.source)) in (("bind", False), ("tmpfs", True)):
        return (
            f"invalid {mount.kind} source, source {'must' if mount.source else 'cannot'} be empty"
        )
    options = (
        x for x in ("bind", "volume", "tmpfs") if x != mount.kind and mount.node.get_child(x)
    )
    other = next(options, None)
    return other and f"{other} options are incompatible with type {mount.kind}"
