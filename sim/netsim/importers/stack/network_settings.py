"""Translates the subnets and driver options of a stack's networks to scenario keys.

`docker stack deploy` accepts any of them. A bad value shows only later, when no task starts.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from ipaddress import ip_network

from netsim.core.messages import message
from netsim.importers.stack.finding_log import FINDING_NO_TASK_STARTS, FindingLog
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import get_list_items, get_mapping_entries, make_entry
from netsim.importers.stack.overlay_options import (
    DSR_OPTION,
    MTU_OPTION,
    VNI_OPTION,
    to_container_mtu_bytes,
)
from netsim.importers.stack.scalars import format_scalar
from netsim.scenario.findings import make_finding
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

INTERFACE_NAME_OPTION = "com.docker.network.endpoint.ifname"
#: What Linux accepts as the name of an interface (`dev_valid_name`).
_INTERFACE_NAME_PATTERN = re.compile(r"(?!\.\.?$)[^/:\s]{0,15}")
#: A longer prefix leaves no address for a task.
_MAX_PREFIX_LENGTH = 30


def translate_driver_options(
    stack: Stack, name: str, node: YamlNode, findings: FindingLog
) -> Iterator[tuple[str, YamlEntry]]:
    """Yield the keys for a network's `driver_opts`, and report the values that mislead."""
    options = get_mapping_entries(node.get_child("driver_opts"))
    if encrypted := options.get("encrypted"):
        value = format_scalar(encrypted.value.value)
        if value.lower() in ("false", "0", "no", "off"):
            detail = message("stack.encrypted_false", network=name, value=value)
            findings.add("encrypted-false", encrypted.value, detail)
        yield "encrypted", encrypted.with_value(value=True)
    if mtu := options.get(MTU_OPTION):
        text = format_scalar(mtu.value.value)
        if re.fullmatch(r"\+?[0-9]+", text):
            if int(text):  # 0 selects the default.
                yield "mtu", mtu.with_value(to_container_mtu_bytes(node, int(text)))
        elif text and not stack.is_external("networks", name):  # An unset variable has a finding.
            detail = message("stack.mtu_not_a_number", network=name, value=text)
            finding = make_finding(
                FINDING_NO_TASK_STARTS, mtu.value, detail, message("stack_fix.plain_mtu")
            )
            users = tuple(key for key, each in stack.services.items() if name in each.networks)
            findings.append(finding.model_copy(update={"subjects": users}))
    kept = {
        key: entry.with_value(format_scalar(entry.value.value))
        for key, entry in options.items()
        if key in (DSR_OPTION, VNI_OPTION)
    }
    if kept:
        yield "options", next(iter(kept.values())).with_value(kept)


def check_interface_name(service: str, attachment: YamlNode, findings: FindingLog) -> None:
    """Report the name that a service asks for on a network, if no interface can have it."""
    node = attachment.find(("driver_opts", INTERFACE_NAME_OPTION))
    text = format_scalar(node.value) if node else ""
    if node and not _INTERFACE_NAME_PATTERN.fullmatch(text):
        detail = message("stack.invalid_interface_name", service=service, value=text)
        findings.add(FINDING_NO_TASK_STARTS, node, detail, message("stack_fix.interface_name"))


def translate_subnets(node: YamlNode, *, is_external: bool) -> Iterator[tuple[str, YamlEntry]]:
    """Yield the keys for a network's subnets. A stack file has IP ranges only under `x-netsim`."""
    by_version: dict[int, list[YamlNode]] = {4: [], 6: []}
    for _, given in node.find_all("ipam", "config", "*", "subnet"):
        text = format_scalar(given.value)
        with suppress(ValueError):
            subnet = ip_network(text, strict=False)
            if "/" in text and (subnet.version == 6 or subnet.prefixlen <= _MAX_PREFIX_LENGTH):
                by_version[subnet.version].append(given.with_value(str(subnet)))
    if by_version[6] and not is_external:
        yield "ipv6_subnet", by_version[6][0].to_entry(by_version[6][0].value)
    if not by_version[4]:
        return
    first, *others = by_version[4]
    yield "subnet", first.to_entry(first.value)
    if others:
        yield "extra_subnets", others[0].to_entry(others)
    if ranges := get_list_items(node.find((NETSIM_EXTENSION_KEY, "ip_ranges"))):
        yield "ip_ranges", make_entry(ranges[0], [each.value for each in ranges])
