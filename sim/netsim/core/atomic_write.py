"""Files that are whole whenever a process ends: written under temporary names, then renamed."""

from __future__ import annotations

import glob
import os
import time
from collections.abc import Mapping

#: Temporary files of this age (s) are those of a killed process: no file takes so long to write.
STALE_TEMP_FILE_AGE_S = 600


def replace_files(contents: Mapping[str, bytes], lasting: bool = True) -> None:
    """Write files that belong together: readers see all old ones or all new ones, but for the microseconds in which they are renamed.

    ``lasting``: the disk has them before they take the place of the old ones, so that a power cut leaves one or the other, too. Raises
    ``OSError``, and leaves everything as it was.
    """
    drafts: dict[str, str] = {}
    try:
        for path, content in contents.items():
            folder, name = os.path.split(path)
            _remove_stale_temp_files(folder, name)
            drafts[path] = os.path.join(folder, f".{name}.{os.getpid()}.tmp")
            with open(drafts[path], "wb") as file:
                file.write(content)
                if lasting:
                    file.flush()
                    os.fsync(file.fileno())
        for path in list(drafts):
            os.replace(drafts[path], path)
            del drafts[path]
    finally:
        for draft in drafts.values():
            if os.path.exists(draft):
                os.unlink(draft)


def _remove_stale_temp_files(folder: str, name: str) -> None:
    for path in glob.glob(os.path.join(glob.escape(folder), f".{glob.escape(name)}.*.tmp")):
        try:
            if time.time() - os.stat(path).st_mtime > STALE_TEMP_FILE_AGE_S:
                os.unlink(path)
        except OSError:
            continue  # somebody else removed it, or it is theirs
