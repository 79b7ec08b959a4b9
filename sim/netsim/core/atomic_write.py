"""Writes files atomically, so that a killed process never leaves a partial file."""

from __future__ import annotations

import glob
import os
import shutil
import time
from collections.abc import Mapping

from netsim.core.portability import IS_WINDOWS

#: A temporary file older than this was left behind by a killed process.
STALE_TEMP_FILE_AGE_S = 600
#: A path such as /dev/stdout is written directly, because a rename would replace the device.
DEVICE_FOLDERS = ("/dev", "/dev/fd")
#: How long to wait on Windows for a brief reader of a file, such as a virus scanner.
OPEN_FILE_TIMEOUT_S = 2.0


def write_files_atomically(
    contents: Mapping[str, bytes], *, fsync: bool = True, keep_mode: bool = False
) -> None:
    """Write several files under temporary names, then rename them all.

    Readers see either the old set or the new set, except during the renames themselves.

    Args:
        contents: The new contents, by path.
        fsync: Flush to disk before renaming, so that the files also survive a power failure.
        keep_mode: Copy the permissions of the old files, which must exist.

    Raises:
        OSError: A file cannot be written. The old files are then unchanged.
    """
    temp_paths: dict[str, str] = {}
    try:
        for path, content in contents.items():
            folder, name = os.path.split(path)
            if folder in DEVICE_FOLDERS or os.path.normcase(path) == os.devnull:
                with open(path, "ab") as device:
                    device.write(content)
                continue
            _remove_stale_temp_files(folder, name)
            # Containers that share a folder can have the same process ID.
            temp_paths[path] = os.path.join(folder, f".{name}.{os.urandom(6).hex()}.tmp")
            with open(temp_paths[path], "xb") as file:
                if keep_mode:
                    shutil.copymode(path, temp_paths[path])
                file.write(content)
                if fsync:
                    file.flush()
                    os.fsync(file.fileno())
        if IS_WINDOWS:
            for path in filter(os.path.isfile, (*temp_paths, *temp_paths.values())):
                _wait_until_closed(path)
        for path in list(temp_paths):
            os.replace(temp_paths[path], path)
            del temp_paths[path]
    finally:
        for temp_path in temp_paths.values():
            if os.path.exists(temp_path):
                os.unlink(temp_path)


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
