"""Writes files atomically, so that a killed process never leaves a partial file.

Only caches use this directly. Files in the user's folders go through `output_files`.
"""

from __future__ import annotations

import glob
import os
import shutil
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from netsim.core.portability import IS_WINDOWS

#: A temporary file older than this was left behind by a killed process.
STALE_TEMP_FILE_AGE_S = 600
#: A path such as /dev/stdout is written directly, because a rename would replace the device.
DEVICE_FOLDERS = ("/dev", "/dev/fd")
#: How long to wait on Windows for a brief reader of a file, such as a virus scanner.
OPEN_FILE_TIMEOUT_S = 2.0


class Replacement(NamedTuple):
    """How a new file takes the place of an old one.

    Attributes:
        like: The file whose permissions and owner it gets.
        backup: The name under which the old file is kept.
    """

    like: str | None = None
    backup: str | None = None


def is_device(path: str) -> bool:
    """Return whether a path is a stream or a device, which can be written but not replaced."""
    is_special = os.path.exists(path) and not (os.path.isfile(path) or os.path.isdir(path))
    is_null = os.path.normcase(path) == os.devnull
    return is_special or is_null or os.path.dirname(path) in DEVICE_FOLDERS


def write_files_atomically(
    contents: Mapping[str, bytes],
    replacements: Mapping[str, Replacement] | None = None,
    *,
    fsync: bool = True,
) -> None:
    """Write several files under temporary names, then rename them all.

    Readers see either the old set or the new set, except during the renames themselves.

    Args:
        contents: The new contents, by path.
        replacements: What to keep of the old files, by path. By default, nothing.
        fsync: Flush to disk before renaming, so that the files also survive a power failure.

    Raises:
        OSError: A file cannot be written. The old files are then unchanged.
    """
    temp_paths: dict[str, str] = {}
    replacements = replacements or {}
    try:
        for path, content in contents.items():
            folder, name = os.path.split(path)
            if is_device(path):
                with open(path, "ab") as device:
                    device.write(content)
                continue
            _remove_stale_temp_files(folder, name)
            # Containers that share a folder can have the same process ID.
            temp_paths[path] = os.path.join(folder, f".{name}.{os.urandom(6).hex()}.tmp")
            with open(temp_paths[path], "xb") as file:
                if like := replacements.get(path, Replacement()).like:
                    _copy_access_rights(like, temp_paths[path])
                file.write(content)
                if fsync:
                    file.flush()
                    os.fsync(file.fileno())
        if IS_WINDOWS:
            for path in filter(os.path.isfile, (*temp_paths, *temp_paths.values())):
                _wait_until_closed(path)
        for path in list(temp_paths):
            if backup := replacements.get(path, Replacement()).backup:
                os.rename(path, backup)
            os.replace(temp_paths[path], path)
            del temp_paths[path]
    finally:
        for temp_path in temp_paths.values():
            if os.path.exists(temp_path):
                os.unlink(temp_path)


def _copy_access_rights(source: str, target: str) -> None:
    shutil.copymode(source, target)
    if not IS_WINDOWS:
        status = os.stat(source)
        with suppress(OSError):  # Only root may give a file away.
            os.chown(target, status.st_uid, status.st_gid)


def _wait_until_closed(path: str) -> None:
    """Wait until no program has a file open, because Windows cannot replace or rename it before."""
    deadline_s = time.monotonic() + OPEN_FILE_TIMEOUT_S
    while True:
        try:
            return os.rename(path, path)
        except PermissionError as error:
            if time.monotonic() > deadline_s:
                reason = f"{os.path.basename(path)} is protected, or open in another program"
                raise PermissionError(error.errno, reason, path) from None
            time.sleep(OPEN_FILE_TIMEOUT_S / 40)


def _remove_stale_temp_files(folder: str, name: str) -> None:
    for path in glob.glob(os.path.join(glob.escape(folder), f".{glob.escape(name)}.*.tmp")):
        try:
            if time.time() - os.stat(path).st_mtime > STALE_TEMP_FILE_AGE_S:
                os.unlink(path)
        except OSError:
            continue  # Another process removed the file, or another user owns it.
