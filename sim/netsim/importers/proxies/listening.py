"""Finds the addresses on which a proxy listens, if its image and its files show all of them."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence

from netsim.importers.proxies.config import Directive, ProxyConfig
from netsim.importers.proxies.source import ProxySource


def list_addresses(source: ProxySource, config: ProxyConfig, image: str) -> list[Directive]:
    """Return a directive with `HOST:PORT` or `PORT` for each address, or none if any is unknown.

    The image's own addresses are among them unless its configuration is certain to be replaced.
    """
    rules = source.table.get("listen")
    if not (rules and source.is_complete):
        return []
    if not re.fullmatch(rf"(?:docker\.io/)?(?:library/)?{source.program}(?:[:@].*)?", image):
        return []  # Another image can have further configuration.
    serves_own_site = "own_files" in rules and not source.has_read_file
    if _has_unread_configuration(source) or not (config.addresses or serves_own_site):
        return []
    if "own_port" not in rules or _is_replaced(source, rules.get("own_files", ())):
        return config.addresses
    return [*config.addresses, Directive("listen", (str(rules["own_port"]),), ("", 0))]


def _has_unread_configuration(source: ProxySource) -> bool:
    table = source.table
    files = source.files
    command = " ".join(word for word, _ in source.arguments)
    if not all(map(files.glob, re.findall(table["file_argument"], command))):
        return True
    for layer in files.layers:
        # A file that cannot be read as text, such as an encrypted one, proves nothing.
        is_known = files.repository.is_folder(layer.source) or files.repository.read(layer.source)
        has_main_file = layer.locate(table["files"][0]) is not None
        if not is_known and (has_main_file or re.search(table["mounts"], layer.target)):
            return True
        if re.search(table["listen"].get("scripts", "(?!)"), layer.target):
            return True
    return False


def _is_replaced(source: ProxySource, paths: Sequence[str]) -> bool:
    """Return whether the image's own site, which is in the first of `paths`, is gone."""
    if not paths:
        return False
    files = source.files
    is_hidden = any(each.is_mount and each.locate(paths[0]) for each in files.layers)
    if is_hidden or any(map(files.read, paths)):
        return True
    folder = posixpath.basename(posixpath.dirname(paths[0]))
    main_files = filter(None, map(files.read, source.find_main_files()))
    return any(folder not in file.text for file in main_files)
