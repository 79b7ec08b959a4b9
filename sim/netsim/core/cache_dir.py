"""The folder where what is made once is kept for later starts: compiled code, compiled templates, and points of sweeps."""

from __future__ import annotations

import os
import stat


def get_cache_root() -> str:
    """``NETSIM_CACHE_DIR``, or the user's cache folder."""
    return os.path.join(
        os.environ.get("NETSIM_CACHE_DIR")
        or os.environ.get("XDG_CACHE_HOME")
        or os.path.expanduser("~/.cache"),
        "netsim",
    )


def get_cache_dir(name: str) -> str | None:
    """The folder of that name, made if it was not there; None where nothing can be written, or where somebody else could put code that
    would run."""
    return None if find_cache_problem(name) else os.path.join(get_cache_root(), name)


def find_cache_problem(name: str) -> str:
    """Why there is no folder of that name; empty if there is one."""
    whole, folder = get_cache_root(), os.path.join(get_cache_root(), name)
    try:
        for one, room in ((os.path.dirname(whole), True), (whole, False), (folder, False)):
            os.makedirs(one, mode=0o700, exist_ok=True)
            if not _is_private(one, room):
                return f"others own {one} or can write there, and what lies there would run"
    except OSError:
        return "no folder can be written"
    return "" if os.access(folder, os.W_OK) else "no folder can be written"


def _is_private(folder: str, room: bool) -> bool:
    """Whether nobody but this user and root can put something there; in ``room`` others may, where each can replace his own alone, as in /tmp."""
    found = os.stat(folder)
    if not hasattr(os, "getuid"):
        return True
    shared = stat.S_IWOTH | (0 if found.st_gid == os.getgid() else stat.S_IWGRP)
    alone = not found.st_mode & shared or (room and bool(found.st_mode & stat.S_ISVTX))
    return found.st_uid in (0, os.getuid()) and alone
