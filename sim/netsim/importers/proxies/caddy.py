"""Reads a Caddyfile, as specified in https://caddyserver.com/docs/caddyfile/concepts."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence

from netsim.importers.proxies.config import Directive, ProxyConfig, Server, Upstream, select
from netsim.importers.proxies.source import MAX_BLOCK_DEPTH, ProxySource
from netsim.importers.repository.files import SourceFile

_TOKEN_PATTERN = re.compile(
    r'(?P<skip>#[^\n]*|\\\n)|"(?P<quoted>(?:\\.|[^"\\])*+)"|`(?P<raw>[^`]*+)`'
    r"|(?P<heredoc><<(\w+)\n.*?(?:^[ \t]*+\5\b|\Z))|(?P<word>\n|\S+)",
    re.DOTALL | re.MULTILINE,
)
_ARGUMENT_PATTERN = re.compile(r"\{args(?:\[(\d{1,3})\]|\.(\d{1,3}))\}")
_SCOPES = ("handle", "handle_path", "route")


def read_caddy(source: ProxySource) -> ProxyConfig:
    """Return an upstream for each `reverse_proxy` and `php_fastcgi` directive."""
    config = ProxyConfig()
    paths = source.find_main_files() or source.find_other_files()[:1]
    top = list(_Importer(source).read([p for p in paths if not p.endswith(".json")], (), 0))
    for index, site in enumerate(top):
        config.addresses += _list_site_addresses(site)
        if not site.name and _is_site(site):  # A variable without a value is its address.
            config.addresses.append(site.derive("site", ""))
            _visit(config, site.block, "")
        elif not site.name:  # The global options.
            servers = [each for group in select(site.block, "servers") for each in group.block]
            config.directives += [*site.block, *servers]
        elif site.block:
            _visit(config, site.block, "")
        elif not site.text.endswith(","):  # The only site needs no braces.
            _visit(config, top[index + 1 :], "")
            break
    return config


def _is_site(block: Directive) -> bool:
    return any(each.name in (*_SCOPES, "reverse_proxy", "php_fastcgi") for each in block.block)


def _list_site_addresses(site: Directive) -> Iterator[Directive]:
    """Yield a site's addresses. One with a host name is unreadable, as it can open more ports."""
    for word in site.text.replace(",", " ").split():
        port = re.fullmatch(r"(?:http://)?(:\d+)", word)
        yield site.derive("site", port[1] if port else "")


def _parse(source: ProxySource, file: SourceFile) -> list[Directive]:
    """Parse a file into a directive for each line, with the block that the line opens."""
    blocks: list[list[Directive]] = [[]]
    words: list[str] = []
    line = start = 1
    for match in _TOKEN_PATTERN.finditer(file.text + "\n"):
        word = match["word"] or ""
        start = start if words else line
        is_unbalanced = word.startswith(('"', "`")) or (word == "}" and len(blocks) == 1)
        if is_unbalanced or len(blocks) > MAX_BLOCK_DEPTH:
            source.report_syntax((file.path, line))
            return []
        if word in ("\n", "{", "}"):
            inner: list[Directive] = []
            if words or word == "{":
                name, *args = words or [""]
                blocks[-1].append(Directive(name, args, (file.path, start), inner))
            blocks = {"{": [*blocks, inner], "}": blocks[:-1]}.get(word, blocks)
            words = []
        elif match.lastgroup and match.lastgroup != "skip":
            words.append(match[match.lastgroup])
        line += match[0].count("\n")
    if blocks[1:]:
        source.report_syntax(blocks[-2][-1].location)
    return [] if blocks[1:] else blocks[0]


class _Importer:
    """Replaces `import` with the snippet or the files that it names."""

    def __init__(self, source: ProxySource) -> None:
        self.source = source
        self.snippets: dict[str, Sequence[Directive]] = {}

    def read(self, paths: Sequence[str], args: Sequence[str], depth: int) -> Iterator[Directive]:
        """Yield the directives of files that are imported with the arguments `args`."""
        for path in paths:
            for file in self.source.read([path]):
                yield from self._expand(_parse(self.source, file), path, args, depth)

    def _expand(
        self, block: Sequence[Directive], path: str, args: Sequence[str], depth: int
    ) -> Iterator[Directive]:
        for each in block:
            if each.name.startswith("("):
                self.snippets[each.name.strip("()")] = each.block
                continue
            words = []
            for word in (word for arg in each.args for word in _fill_in(arg, args)):
                if not self.source.allows_text(len(word) + 1, each.location):
                    return
                words.append(word)
            each = each._replace(args=words)
            if not self.source.allows_text(len(each.name) + 1, each.location):
                return
            if each.name != "import":
                yield each._replace(block=tuple(self._expand(each.block, path, args, depth)))
            elif self.source.allows_include(each, depth):
                yield from self._import(each, path, depth + 1)

    def _import(self, each: Directive, path: str, depth: int) -> Iterator[Directive]:
        if each.value in self.snippets:
            yield from self._expand(self.snippets[each.value], path, each.args[1:], depth)
        elif paths := self.source.files.glob(posixpath.join(posixpath.dirname(path), each.value)):
            yield from self.read(paths, each.args[1:], depth)
        elif "*" not in each.value:
            self.source.report_syntax(each.location)


def _fill_in(word: str, args: Sequence[str]) -> Sequence[str]:
    """Replace placeholders such as `{args[0]}` and `{args[1:]}` with an import's arguments."""
    if match := re.fullmatch(r"\{args\[(\d{0,3}):(\d{0,3})\]\}", word):
        return args[int(match[1] or 0) : int(match[2] or len(args))]
    return [_ARGUMENT_PATTERN.sub(lambda m: "".join(args[int(m[1] or m[2]) :][:1]), word, 9)]


def _visit(
    config: ProxyConfig,
    block: Sequence[Directive],
    condition: str,
    limits: Sequence[Directive] = (),
) -> None:
    # A limit for only some requests is not that of the route's traffic.
    bodies = (each for each in select(block, "request_body") if each.value in ("", "*", "/*"))
    limits = select((inner for each in bodies for inner in each.block), "max_size") or limits
    for each in block:
        matcher = each.value if each.value.startswith(("/", "@", "*")) else ""
        if each.name in _SCOPES:
            _visit(config, each.block, condition + matcher, limits)
        elif each.name in ("reverse_proxy", "php_fastcgi"):
            proxy = each._replace(args=each.args[bool(matcher) :])
            proxy = proxy._replace(block=(*proxy.block, *limits))
            config.upstreams.append(_build_upstream(proxy, condition + matcher))
            config.directives += config.upstreams[-1].directives
        elif each.name == "handle_errors":  # An error page is harmless, but a fallback is not.
            fallback = ProxyConfig()
            _visit(fallback, each.block, condition)
            config.directives += [each] if fallback.upstreams else []
        else:
            config.directives.append(each)


def _build_upstream(proxy: Directive, condition: str) -> Upstream:
    lists = [proxy, *select(proxy.block, "to")]
    servers = [Server.parse(address, each) for each in lists for address in each.args]
    for each in select(proxy.block, "dynamic"):
        values = dict(zip(("name", "port"), each.args[1:], strict=False))
        values |= {inner.name: inner.value for inner in each.block}
        servers = [Server.parse(f"{values.get('name', '')}:{values.get('port')}", each)]
    nested = [inner for each in select(proxy.block, "transport", "dynamic") for inner in each.block]
    return Upstream(servers, [proxy, *proxy.block, *nested], condition)
