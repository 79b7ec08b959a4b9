"""Reads HAProxy configuration, as specified in https://docs.haproxy.org/3.2/configuration.html."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence

from netsim.importers.proxies.config import (
    Directive,
    ProxyConfig,
    Server,
    Upstream,
    inherit,
    select,
)
from netsim.importers.proxies.source import ProxySource

#: shlex takes quadratic time for a long word.
_MAX_LINE_CHARS = 10_000
#: The position of the address among the arguments of the directives that define servers.
_ADDRESS_INDEX = {"address": 1, "server-template": 2}


def read_haproxy(source: ProxySource) -> ProxyConfig:
    """Return an upstream for each `listen` section, and each `backend` that a frontend uses."""
    config = ProxyConfig()
    sections = list(_apply_defaults(_parse_sections(source)))
    lines = [each for section in sections for each in section.block]
    config.addresses += select(lines, "bind")
    conditions = {each.value: each.text for each in select(lines, "use_backend")}
    conditions |= {each.value: "" for each in select(lines, "default_backend")}
    is_any_reachable = not conditions or any("%" in name for name in conditions)
    resolvers = {each.value: each.block for each in select(sections, "resolvers")}
    for section in select(sections, "global", "frontend", "backend", "listen"):
        config.directives += section.block
        if all(word != "-dr" for word, _ in source.arguments):  # It ignores failed lookups.
            config.start_names += _iter_start_names(source, section)
        if section.name == "listen" or section.value in conditions or is_any_reachable:
            servers, backups, directives = _read_servers(source, section)
            for name in {each.value for each in select(directives, "server resolvers")}:
                directives += resolvers.get(name, ())
            if servers:
                condition = conditions.get(section.value, "")
                upstream = Upstream(servers, directives, condition, names=[section.value])
                config.upstreams.append(upstream._replace(backups=backups))
    return config


def _parse_sections(source: ProxySource) -> list[Directive]:
    sections: list[Directive] = []
    block: list[Directive] = []
    for path, text in source.read(source.find_main_files() or source.find_other_files()[:1]):
        for number, line in enumerate(text.split("\n"), 1):
            try:
                words = shlex.split(line[:_MAX_LINE_CHARS], comments=True)
            except ValueError:
                source.report_syntax((path, number))
                continue
            if not words:
                continue
            words = [*words[1:], "off"] if words[0] == "no" else words
            # The name "server" is left to the options, such as "server check".
            words[0] = "address" if words[0] == "server" else words[0]
            size = 2 if words[0] in source.table["two_word_keywords"] else 1
            each = Directive(" ".join(words[:size]), words[size:], (path, number))
            if each.name in source.table["sections"]:
                block = []
                sections.append(each._replace(block=block))
            elif sections:
                block.append(each)
            else:
                source.report_syntax(each.location)
    return sections


def _apply_defaults(sections: Sequence[Directive]) -> Iterator[Directive]:
    """Give each proxy the directives of the last `defaults`, or of the one named after `from`."""
    defaults: dict[str, Sequence[Directive]] = {}
    last: Sequence[Directive] = ()
    for section in sections:
        outer = last if section.name in ("frontend", "backend", "listen") else ()
        if "from" in section.args:
            outer = defaults.get(section.args[-1], ())
        # Several `default-server` lines add up.
        block = inherit(outer, [*select(outer, "default-server"), *section.block])
        if section.name == "defaults":
            last = defaults[section.value] = block
        yield section._replace(block=block)


def _read_servers(
    source: ProxySource, section: Directive
) -> tuple[list[Server], list[Server], list[Directive]]:
    """Return a section's servers, its usable backups, and its directives with their options."""
    servers = []
    backups = []
    directives = [section.derive("backend"), *section.block]
    for server, options in _iter_servers(source, section):
        if unused := select(options, "server backup", "server disabled"):
            directives += unused
            if not select(options, "server disabled"):
                backups.append(server)
        else:
            servers.append(server)
            directives += options
    checks = select(directives, "server check")
    if any(not each.args for each in checks):  # A call has one check, which others do not turn off.
        directives = [
            x.derive("server no-check") if x in checks and x.args else x for x in directives
        ]
    if not checks:  # Only a check marks the other servers as down.
        return servers, [], directives
    return servers, backups if select(directives, "option allbackups") else backups[:1], directives


def _iter_start_names(source: ProxySource, section: Directive) -> Iterator[Server]:
    """Yield the servers without a resolver, whose first address can come only from a lookup."""
    for server, options in _iter_servers(source, section):
        methods = {x for each in select(options, "server init-addr") for x in each.value.split(",")}
        if methods <= {"last", "libc"} and not select(options, "server resolvers"):
            yield server


def _iter_servers(
    source: ProxySource, section: Directive
) -> Iterator[tuple[Server, list[Directive]]]:
    """Yield each server of a section with its options, including those of `default-server`."""
    defaults: list[Directive] = []
    for each in section.block:
        index = _ADDRESS_INDEX.get(each.name)
        if each.name == "default-server":
            defaults = inherit(defaults, list(_iter_server_options(source, each, 0)))
        elif index and len(each.args) > index:
            options = inherit(defaults, list(_iter_server_options(source, each, index + 1)))
            yield Server.parse(each.args[index], each.derive("server")), options


def _iter_server_options(source: ProxySource, line: Directive, start: int) -> Iterator[Directive]:
    words = iter(line.args[start:])
    for word in words:
        if word.startswith("no-"):
            yield line.derive(f"server {word[3:]}", "off")
        elif word in source.table["server_flags"] or word.startswith(("send-proxy", "force-")):
            yield line.derive(f"server {word}")
        else:
            yield line.derive(f"server {word}", next(words, ""))
