"""The one place that writes and removes files in the user's folders.

An input is never written. Only a file that netsim wrote is removed, which its start shows. Any
other file that is in the way of an output is kept under another name.
"""

from __future__ import annotations

import errno
import glob
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from itertools import combinations, count
from pathlib import Path
from typing import NamedTuple

from netsim.core.atomic_write import Replacement, is_device, write_files_atomically
from netsim.core.errors import NetsimError

#: Ends the name of an earlier result while a command runs, and after it has failed.
PREVIOUS_SUFFIX = ".previous"
#: Ends the name of a file that netsim did not write, and that was in the way of an output.
BACKUP_SUFFIX = ".bak"
_SIGNATURE_BYTES = 2048
#: How each kind of output starts. That includes the files of earlier releases.
_SIGNATURE_BY_KIND = {
    "junit": rb'<\?xml.*<testcase classname="netsim\.',
    "report": rb'<!doctype html>.*<meta name="generator" content="netsim',
    "document": rb'\{\s*"(schema": \d+,|a": .*"paired": |scenario": .*"against": )',
    "recording": rb'\{\s*"netsim-recording"',
    "table": rb"t_s,workload,|resource,kind,node,|point,status,",
    "traces": rb'\{"resourceSpans".*"scope":\{"name":"netsim"',
    "metrics": rb"# HELP netsim_",
    "summary": rb"## netsim",
    "sarif": rb'\{\s*"\$schema": "[^"]*sarif.*"name": "netsim"',
    "patch": rb"--- a/[^\t\n]+\n\+\+\+ b/|# netsim wrote",
    "profile": rb"base: .*source: netsim calibrate",
}

_active_outputs: ContextVar[CommandOutputs | None] = ContextVar("outputs", default=None)


class OutputConflictError(NetsimError):
    """A command would write to one of its inputs, or twice to one file."""


class Output(NamedTuple):
    """A file that a command is going to write.

    Attributes:
        path: The file.
        kind: The kind of result that must not outlast a failed command. None if it may.
    """

    path: Path
    kind: str | None = None


class CommandOutputs:
    """The files that one command writes.

    Attributes:
        moved: Where each earlier result is now.
        backups: Where each foreign file that was in the way is now.
        is_rewritten: Whether the command has written a result.
    """

    def __init__(self, outputs: Iterable[Output], inputs: Iterable[Path]) -> None:
        self._outputs = [each for each in outputs if not is_device(os.fspath(each.path))]
        self._inputs = list(inputs)
        self.moved: dict[Path, str] = {}
        self.backups: dict[str, str] = {}
        self.is_rewritten = False

    @contextmanager
    def protect_inputs(self) -> Iterator[None]:
        """Refuse the outputs that are inputs, also those that are only read inside the block.

        Raises:
            OutputConflictError: An output is an input, or another output.
        """
        for path in self._inputs:
            self.refuse_if_written(path)
        for first, second in combinations(self._outputs, 2):
            if _is_same_file(first.path, second.path):
                raise OutputConflictError(f"two outputs would go to {first.path}; rename one")
        token = _active_outputs.set(self)
        try:
            yield
        finally:
            _active_outputs.reset(token)

    def refuse_if_written(self, input_path: str | Path) -> None:
        """Raise `OutputConflictError` if an input is one of the outputs, by any name."""
        for output in self._outputs:
            if os.path.isfile(input_path) and _is_same_file(input_path, output.path):
                raise OutputConflictError(
                    f"cannot write to {output.path}, because that is the input {input_path}; "
                    "choose another place for the output"
                )

    def set_earlier_results_aside(self) -> None:
        """Rename the results of an earlier command, so that no gate takes them for new ones."""
        for path, kind in self._outputs:
            if kind and _read_kind(path) == kind and not self._is_input(path):
                real_path = os.path.realpath(path)  # A link stays, and gets a new target later.
                new_path = _find_free_name(real_path + PREVIOUS_SUFFIX)
                with suppress(OSError):  # Writing the new file will fail too, and say why.
                    os.rename(real_path, new_path)
                    self.moved[path] = new_path

    def restore_earlier_results(self) -> None:
        """Undo that for a command that never began."""
        for path, moved_path in list(self.moved.items()):
            if not os.path.exists(path):
                with suppress(OSError):
                    os.rename(moved_path, os.path.realpath(path))
                    del self.moved[path]

    def remove_earlier_results(self) -> None:
        """Remove what this command or a failed one has set aside. The new result is complete."""
        for path, kind in self._outputs:
            start = os.path.realpath(path) + PREVIOUS_SUFFIX
            for earlier in glob.glob(f"{glob.escape(start)}*"):
                is_numbered = re.fullmatch(r"(\.\d+)?", earlier.removeprefix(start))
                is_own = kind and is_numbered and _read_kind(earlier) == kind
                if is_own and not self._is_input(earlier):
                    with suppress(OSError):
                        os.unlink(earlier)

    def _is_input(self, path: str | Path) -> bool:
        return any(_is_same_file(path, each) for each in self._inputs)


def note_input(path: str | Path) -> None:
    """Raise `OutputConflictError` if the running command is going to write a file that it reads."""
    if outputs := _active_outputs.get():
        outputs.refuse_if_written(path)


def create_directory(directory: Path) -> None:
    """Create a directory for outputs if needed, or raise `OSError` if it cannot be written."""
    directory.mkdir(parents=True, exist_ok=True)
    if not os.access(directory, os.W_OK | os.X_OK):
        raise PermissionError(errno.EACCES, "permission denied")


def write_files(contents: Mapping[str, bytes], *, is_edit: bool = False) -> None:
    """Write all of some files or none. Links, owners and permissions stay as they are.

    Args:
        contents: The new contents, by path.
        is_edit: Whether they are edited versions of the old ones, which then need no backup.

    Raises:
        OSError: A file cannot be written. No file is replaced then.
    """
    by_target = {}
    replacements = {}
    for path, content in contents.items():
        target = path if is_device(path) else os.path.realpath(path)
        by_target[target] = content
        needs_backup = not is_edit and _is_foreign(target, _find_kind(content))
        replacements[target] = Replacement(
            like=next(filter(os.path.isfile, (target, target + PREVIOUS_SUFFIX)), None),
            backup=_find_free_name(target + BACKUP_SUFFIX) if needs_backup else None,
        )
    write_files_atomically(by_target, replacements)
    if outputs := _active_outputs.get():
        outputs.is_rewritten = True
        outputs.backups |= {path: each.backup for path, each in replacements.items() if each.backup}


def write_text_files(
    directory: str | os.PathLike[str], text_by_name: Mapping[str, str]
) -> list[str]:
    """Write related UTF-8 files into a directory, which is created if needed.

    Returns:
        The paths of the files, in the given order.

    Raises:
        OSError: A file cannot be written. No file is replaced then.
    """
    folder = Path(directory)
    folder.mkdir(parents=True, exist_ok=True)
    contents = {str(folder / name): text.encode() for name, text in text_by_name.items()}
    write_files(contents)
    return list(contents)


def write_if_vacant(path: Path, text: str) -> None:
    """Write a file, unless one with any content is there. Raises `OSError` if that fails."""
    if not _has_content(path):
        write_files({os.fspath(path): text.encode()})


def _is_foreign(path: str, new_kind: str | None) -> bool:
    """Return whether a file is something else than an earlier version of an output."""
    if not _has_content(path):
        return False
    # Plain text has no signature. It replaces a file as the shell's `>` does, but no YAML.
    return _read_kind(path) != new_kind or (new_kind is None and path.endswith((".yml", ".yaml")))


def _has_content(path: str | Path) -> bool:
    return not is_device(os.fspath(path)) and os.path.isfile(path) and os.path.getsize(path) > 0


def _read_kind(path: str | Path) -> str | None:
    if _has_content(path):
        with suppress(OSError), open(path, "rb") as file:
            return _find_kind(file.read(_SIGNATURE_BYTES))
    return None


def _find_kind(content: bytes) -> str | None:
    start = content[:_SIGNATURE_BYTES]
    kinds = (k for k, each in _SIGNATURE_BY_KIND.items() if re.match(each, start, re.DOTALL))
    return next(kinds, None)


def _find_free_name(path: str) -> str:
    names = (f"{path}.{number}" if number > 1 else path for number in count(1))
    return next(name for name in names if not os.path.lexists(name))


def _is_same_file(first: str | Path, second: str | Path) -> bool:
    try:
        return os.path.samefile(first, second)
    except OSError:
        return os.path.realpath(first) == os.path.realpath(second)
