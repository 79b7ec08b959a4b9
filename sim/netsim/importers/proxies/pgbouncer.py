"""Reads pgbouncer.ini, or the variables from which the common images generate it.

PgBouncer takes quotes and a trailing comment for a part of a value, and rejects the file if that is
a number or a mode: validation/behavior/pgbouncer-rejects-quoted-values.sh.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence

from netsim.importers.proxies.config import Directive, ProxyConfig, Server, Upstream, inherit
from netsim.importers.proxies.source import ProxySource

_PARAMETER_PATTERN = re.compile(r"\b(\w++)\s*=\s*(?:'((?:[^']|'')*+)'|(\S+))")


def read_pgbouncer(source: ProxySource) -> ProxyConfig:
    """Return an upstream for each database."""
    settings: dict[str, Directive] = {}
    databases = []
    config = ProxyConfig()
    section = ""
    for each in _iter_lines(source, source.find_main_files() or source.find_other_files()[:1], 0):
        if each.name.startswith("["):
            section = each.name
        elif section == "[pgbouncer]":
            settings[each.name] = each
            is_typed = re.fullmatch(source.table["environment"]["setting"], each.name.upper())
            if is_typed and re.search(r"[\"';#]", each.value):
                config.rejected.append(each)
        elif section == "[databases]":
            databases.append(_split_parameters(each, each.value))
            if each.value.startswith(("'", '"')):
                config.rejected.append(each.derive("a database"))
        elif section == "[users]":
            config.directives.append(each.derive("users"))
    if not source.has_read_file:
        settings, databases = _read_environment(source)
    config.directives[:0] = settings.values()
    for parameters in databases:
        if host := parameters.get("host"):
            port = parameters["port"].value if "port" in parameters else ""
            servers = [Server.parse(f"{n.strip()}:{port}", host) for n in host.value.split(",")]
            directives = inherit(settings.values(), list(parameters.values()))
            config.upstreams.append(Upstream(servers, directives))
    return config


def _iter_lines(source: ProxySource, paths: Sequence[str], depth: int) -> Iterator[Directive]:
    """Yield section headers and settings. `configparser` has neither lines nor `%include`."""
    for path, text in source.read(paths):
        for number, line in enumerate(map(str.strip, text.split("\n")), 1):
            name, equals, value = line.partition("=")
            each = Directive(name.strip().lower(), (value.strip(),), (path, number))
            if not line or line.startswith(("#", ";")):
                continue
            if line.startswith("%include") and source.allows_include(each, depth):
                name = line.removeprefix("%include").strip()
                if found := source.files.glob(posixpath.join(posixpath.dirname(paths[0]), name)):
                    yield from _iter_lines(source, found, depth + 1)
                    continue
            if equals or re.fullmatch(r"\[\w+\]", line):
                yield each
            else:
                source.report_syntax(each.location)


def _split_parameters(line: Directive, text: str) -> dict[str, Directive]:
    """Split a connection string such as `host=db pool_size=5`."""
    found = _PARAMETER_PATTERN.findall(text)
    return {name: line.derive(name, quoted or plain) for name, quoted, plain in found}


def _read_environment(
    source: ProxySource,
) -> tuple[dict[str, Directive], list[dict[str, Directive]]]:
    """Return the settings, and the parameters of each database."""
    patterns = source.table["environment"]
    settings = {}
    databases = []
    for name, each in source.environment.items():
        if not each.value:
            continue
        if re.fullmatch(patterns["host"], name):
            databases.append({"host": each.derive("host", each.value)})
        elif re.fullmatch(patterns["urls"], name):
            databases += [{"host": each.derive("host", url)} for url in each.value.split(",")]
        elif re.fullmatch(patterns["databases"], name):
            entries = re.split(r",(?=\s*[\w*]+\s*=)", each.value)
            databases += [_split_parameters(each, entry.partition("=")[2]) for entry in entries]
        elif match := re.fullmatch(patterns["setting"], name):
            settings[match[1].lower()] = each.derive(match[1].lower(), each.value)
    if not databases and settings:
        first = next(iter(settings.values()))
        databases.append({"host": first.derive("host", patterns["default_host"])})
    return settings, databases
