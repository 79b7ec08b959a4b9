"""The cache directory for compiled code, compiled templates and finished runs."""

from __future__ import annotations

import os
import stat

from platformdirs import user_cache_dir


def get_cache_root() -> str:
    """Return the path of the directory in which netsim keeps all its cached files.

    It is `$NETSIM_CACHE_DIR/netsim` if that variable is set, and otherwise where the platform
    expects a user's caches.
    """
    if parent := os.environ.get("NETSIM_CACHE_DIR"):
        return os.path.join(parent, "netsim")
    return user_cache_dir("netsim", appauthor=False)


def get_or_create_cache_dir(name: str) -> str | None:
    """Return a subdirectory of the cache, creating it if needed.

    Returns:
        The path, or None if it is not writable or if other users could put code into it.
    """
    return None if explain_unusable_cache_dir(name) else os.path.join(get_cache_root(), name)


def find_readable_cache_dir(name: str) -> str | None:
    """Return an existing subdirectory of the cache, unless other users could put code into it."""
    directory = os.path.join(get_cache_root(), name)
    try:
        return None if _find_shared_directory(directory) else directory
    except OSError:
        return None


def explain_unusable_cache_dir(name: str) -> str:
    """Return why a subdirectory of the cache cannot be used, or "" if it can."""
    directory = os.path.join(get_cache_root(), name)
    try:
        if path := _find_shared_directory(directory, create=True):
            return f"other users can write to {path}, so code in it cannot be trusted"
    except OSError:
        return f"{directory} cannot be created"
    return "" if os.access(directory, os.W_OK) else f"{directory} is not writable"


def _find_shared_directory(directory: str, *, create: bool = False) -> str | None:
    """Return the first directory on the way to one in the cache that others can write to."""
    root = get_cache_root()
    parent = os.path.dirname(root)
    for path in (parent, root, directory):
        if create:
            os.makedirs(path, mode=0o700, exist_ok=True)
        if not _is_private_directory(path, allow_sticky=path == parent):
            return path
    return None


def _is_private_directory(directory: str, *, allow_sticky: bool) -> bool:
    """Return whether only this user and root can replace files in a directory.

    With `allow_sticky`, a shared directory with the sticky bit, such as /tmp, also qualifies.
    """
    if not hasattr(os, "getuid"):
        return True
    status = os.stat(directory)
    shared_bits = stat.S_IWOTH | (0 if status.st_gid == os.getgid() else stat.S_IWGRP)
    is_sticky = allow_sticky and bool(status.st_mode & stat.S_ISVTX)
    return status.st_uid in (0, os.getuid()) and (is_sticky or not status.st_mode & shared_bits)
