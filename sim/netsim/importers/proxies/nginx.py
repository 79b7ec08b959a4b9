"""Reads nginx configuration, with its includes and the official image's templates.

nginx looks up every server at its start, unless the address has a variable or the server has
`resolve`: see validation/behavior/proxies-exit-without-a-name.sh, and for Docker's DNS
validation/swarm_lab/names_and_channels.sh.
"""

from __future__ import annotations

import math
import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Any

from netsim.importers.proxies.config import (
    Directive,
    ProxyConfig,
    Server,
    Upstream,
    inherit,
    select,
)
from netsim.importers.proxies.source import MAX_BLOCK_DEPTH, ProxySource

_SCOPES = ("http", "stream", "server", "location", "if", "limit_except")
_PROTOCOLS = ("proxy", "fastcgi", "uwsgi", "scgi", "grpc", "memcached")
_REQUEST_VARIABLES = ("request_uri", "uri", "args", "is_args", "1", "2")
_VARIABLE_PATTERN = re.compile(r"\$\{?(\w+)\}?")
#: A value that a template engine fills in. Its braces would be taken for blocks.
_PLACEHOLDER_PATTERN = re.compile(r"\{\{[^{}\n]*\}\}")
_MAX_VARIABLES_PER_ADDRESS, _MAX_ADDRESSES = 4, 50


def read_nginx(source: ProxySource) -> ProxyConfig:
    """Return an upstream for each `proxy_pass` or similar directive."""
    main = source.find_main_files() or _glob(source, source.table["files"][0])
    folder = posixpath.dirname((main or source.table["files"])[0])
    paths = main or [path for each in source.table["includes"] for path in _glob(source, each)]
    reader = _Reader(source, folder)
    reader.visit(list(reader.parse(paths)), [], "")
    if not reader.config.upstreams and not select(reader.config.directives, "listen"):
        reader.visit(list(reader.parse(source.find_other_files(paths))), [], "")
    # A variable can also select a pool, or a server that another directive names.
    known = {*reader.pools, *(each.host for each in reader.config.start_names)}
    reader.config.unresolved = [x for x in reader.config.unresolved if x.host not in known]
    return reader.config


def _glob(source: ProxySource, pattern: str) -> list[str]:
    """Find files by the paths that they have once the image's entrypoint has run envsubst."""
    folder, suffix, output = (
        source.environment[name].value.rstrip("/") if name in source.environment else default
        for name, default in source.table["templates"].items()
    )
    paths = {path: path for path in source.files.glob(pattern)}
    if pattern.startswith(f"{output}/"):
        for path in source.files.glob(folder + pattern.removeprefix(output) + suffix):
            paths[output + path.removeprefix(folder).removesuffix(suffix)] = path
    return [paths[name] for name in sorted(paths)]


class _Reader:
    """Parses files and collects their upstreams. Relative includes start at `folder`."""

    def __init__(self, source: ProxySource, folder: str) -> None:
        self.source = source
        self.folder = folder
        self.config = ProxyConfig()
        self.pools: dict[str, Directive] = {}
        self.zones: dict[str, Directive] = {}
        #: The values of each variable, by the input of its `map`.
        self.variables: dict[str, dict[str, str]] = {}

    def parse(self, paths: Sequence[str], depth: int = 0, level: int = 0) -> Iterator[Directive]:
        """Yield the directives of files that are `depth` includes and `level` blocks deep."""
        for path, text in self.source.read(paths):
            import crossplane

            text = _PLACEHOLDER_PATTERN.sub("$unknown", text)
            # With `single`, the library opens no files itself.
            parsed = crossplane.parse_string(text, single=True, check_ctx=False, check_args=False)
            for error in parsed["errors"]:
                self.source.report_syntax((path, error["line"] or len(text.splitlines())))
            yield from self._convert(parsed["config"][0]["parsed"], path, depth, level)

    def _convert(self, items: Any, path: str, depth: int, level: int) -> Iterator[Directive]:
        for item in items:
            each = Directive(item["directive"], tuple(item["args"]), (path, item["line"]))
            if level > MAX_BLOCK_DEPTH:
                self.source.report_syntax(each.location)
            elif each.name != "include":
                block = self._convert(item.get("block", ()), path, depth, level + 1)
                yield each._replace(block=tuple(block))
            elif self.source.allows_include(each, depth):
                paths = _glob(self.source, posixpath.join(self.folder, each.value))
                yield from self.parse(paths, depth + 1, level) if paths else [each]

    def visit(self, block: Sequence[Directive], outer: Sequence[Directive], path: str) -> None:
        """Collect the upstreams of a block, which inherits the directives `outer`."""
        own = [each for each in block if each.name not in _SCOPES and not self._define(each)]
        own = [self._complete(each) for each in own]
        passes = select(own, *(f"{protocol}_pass" for protocol in _PROTOCOLS))
        scope = inherit(outer, [each for each in own if each not in passes])
        self.config.directives += own
        for each in passes:
            for address in self._expand(each.value):
                upstream = self._build_upstream(each, address, scope, path)
                if not self.source.allows_text(len(upstream.directives), each.location):
                    return
                self.config.upstreams.append(upstream)
        for each in select(block, *_SCOPES):
            if not self.source.allows_text(len(scope), each.location):  # Each block copies them.
                return
            if each.name == "server":
                self.config.addresses += select(each.block, "listen") or [
                    each.derive("listen", "80")
                ]
            inner = [*scope, each.derive("stream")] if each.name == "stream" else scope
            # A named location and a handler for scripts get what `try_files` does not find.
            is_fallback = each.value.startswith("@") or r"\.php" in each.text[:22]
            variables = dict(self.variables)
            self.visit(each.block, inner, path + ("/*" if is_fallback else " ".join(each.args)))
            if each.name in ("server", "location"):  # What they `set` holds only there.
                self.variables = variables

    def _define(self, each: Directive) -> bool:
        """Record a pool, zone or variable. Return False if the directive defines none."""
        if each.name == "upstream":
            self.pools[each.value.lower()] = each
            fixed = (x for x in select(each.block, "server") if "resolve" not in x.args[1:])
            self.config.start_names += (Server.parse(x.value, x) for x in fixed)
        elif each.name in ("limit_req_zone", "limit_conn_zone"):
            self.zones[each.parameters.get("zone", "").partition(":")[0]] = each
        elif each.name == "set" and each.args:
            self.variables[each.value[1:]] = {"default": each.args[-1]}
        elif each.name == "map" and each.args:
            self.variables[each.args[-1][1:]] = {e.name: e.value for e in each.block if e.args}
        else:
            return False
        return True

    def _complete(self, each: Directive) -> Directive:
        """Add the key and the rate of its zone to a limit."""
        zone = self.zones.get(each.parameters.get("zone", each.value))
        if each.name not in ("limit_req", "limit_conn") or zone is None:
            return each
        rate = [arg for arg in zone.args if arg.startswith("rate=")]
        return each.derive(each.name, f"key={zone.value}", *rate, *each.args)

    def _expand(self, address: str) -> list[str]:
        """Return the addresses that the variables of `set` and `map` can produce."""
        texts = [address]
        for _ in range(_MAX_VARIABLES_PER_ADDRESS):
            texts = [each for text in texts for each in self._expand_first(text)][:_MAX_ADDRESSES]
        return list(dict.fromkeys(texts))

    def _expand_first(self, text: str) -> list[str]:
        for match in _VARIABLE_PATTERN.finditer(text):
            if values := self.variables.get(match[1]):
                return [text.replace(match[0], value, 1) for value in values.values()]
        return [text]

    def _has_own_variable(self, address: str) -> bool:
        """Return whether nginx evaluates a variable of an address. A script fills in the others."""
        names = _VARIABLE_PATTERN.findall(address)
        return any(name in self.variables or name in _REQUEST_VARIABLES for name in names)

    def _build_upstream(
        self, target: Directive, address: str, scope: Sequence[Directive], path: str
    ) -> Upstream:
        others = tuple(f"{each}_" for each in _PROTOCOLS if not target.name.startswith(each))
        directives = [target, *(each for each in scope if not each.name.startswith(others))]
        directives.sort(key=_get_limit, reverse=True)  # The last of several limits is simulated.
        for each in select(directives, "proxy_set_header"):
            if each.value.lower() == "connection":
                values = self.variables.get(each.args[-1][1:], {"": each.args[-1]})
                header = values.get("", values.get("default", ""))
                directives.append(each.derive("connection_header", header.lower()))
        server = Server.parse(address, target)
        if (pool := self.pools.get(server.host)) is None:
            if "$" not in target.value:
                self.config.start_names.append(server)
                return Upstream([server], directives, path)
            if not select(scope, "resolver") and self._has_own_variable(target.value):
                self.config.unresolved.append(server)
            return Upstream([server], [*directives, target.derive("variable_address")], path)
        # Outside an upstream block, `keepalive_timeout` and the like concern the clients.
        own = [e._replace(name=re.sub("^(?=keepalive_)", "upstream_", e.name)) for e in pool.block]
        directives = inherit(directives, [pool.derive("upstream"), *own])
        servers = []
        backups = []
        for each in select(pool.block, "server"):
            if "down" in each.args[1:]:
                directives.append(each.derive("down_server"))
            elif "backup" in each.args[1:]:
                backups.append(Server.parse(each.value, each))
            else:
                servers.append(Server.parse(each.value, each))
                directives += [each.derive(*arg.split("=", 1)) for arg in each.args[1:]]
        return Upstream(servers, directives, path, names=[server.host], backups=backups)


def _get_limit(directive: Directive) -> float:
    """Return the requests per second or the connections that a directive allows."""
    match = re.match(r"limit_(?:req .*rate=|conn \S+ \S+ )(\d{1,9})(r/m)?", directive.text)
    return int(match[1]) / (60 if match[2] else 1) if match else math.inf
