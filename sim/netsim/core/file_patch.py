"""New contents for some YAML files, which can be shown as a diff or written in place."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from difflib import unified_diff
from itertools import pairwise
from pathlib import Path
from textwrap import indent

from netsim.core.binary_patch import format_binary_patch
from netsim.core.errors import InputFileError
from netsim.core.output_files import write_files
from netsim.core.portability import make_relative_path, quote_arguments
from netsim.core.secrets import mask_secrets
from netsim.core.text import get_editing_encoding
from netsim.core.yaml_edit import parse_spans

BINARY_PATCH_HEADING = "# netsim wrote this change as a binary patch, to keep a secret out of it:\n"
_UTF16_PATCH_HEADING = "# netsim wrote this change as a binary patch, because of the encoding:\n"
_VARIABLE_PATTERN = re.compile(r"""\b[A-Z][A-Z\d_]+["']?[=:]""")
#: A variable, and its value unless that is a number.
_ASSIGNMENT_PATTERN = re.compile(
    r"""(\b[A-Z][A-Z\d_]+(?:=|["']?: +))(?!["']?\d{1,3}\b)("[^"]*"|'[^']*'|[^\s,"'\]}]+)"""
)
_LEADING_CONTEXT_PATTERN = (
    r"(?m)^@@ -(\d+)(?:,(\d+))? \+(\d+)(?:,(\d+))? @@\n( .*\n)(?=-|(?:\+.*\n)+ )"
)


@dataclass(frozen=True)
class FilePatch:
    """The old and the new text of some files, by their absolute path without symbolic links.

    The `env_files` among them are not YAML, and any of their lines can hold a secret.
    """

    old: Mapping[str, str]
    new: Mapping[str, str]
    env_files: Collection[str] = ()

    @property
    def files(self) -> list[str]:
        """The files that change."""
        return [path for path, text in self.new.items() if text != self.old[path]]

    @property
    def folder(self) -> str:
        """The directory in which the diff applies: the current one, if it contains the files."""
        here = os.path.realpath(os.getcwd())
        common = os.path.commonpath([os.path.dirname(path) for path in self.files] or [here])
        return here if (common + os.sep).startswith(here.rstrip(os.sep) + os.sep) else common

    def format_diff(self) -> str:
        """Return a patch without secrets for `git apply`. It is empty if nothing changes."""
        return "".join(map(self._format_file_diff, self.files))

    def _format_file_diff(self, path: str) -> str:
        """Quote fewer unchanged lines if one may have a secret, or else none of the file."""
        raw = Path(path).read_bytes() if os.path.isfile(path) else b""
        encoding = get_editing_encoding(raw)
        if encoding != "utf-8":
            is_unchanged = decode_exactly(raw) == self.old[path]
            old = raw if is_unchanged else self.old[path].encode(encoding)
            binary = self._format_binary(path, old, self.new[path].encode(encoding))
            return _UTF16_PATCH_HEADING + indent(self._format_file_excerpt(path), "# ") + binary
        for context in (3, 2, 1):
            diff = "".join(self._iter_lines(path, context))
            diff = re.sub(_LEADING_CONTEXT_PATTERN, _drop_private_context, diff)
            # At the least, Git needs the lines that change, and the one after each.
            if not any(self._may_leak(path, line) for line in diff.split("\n")[2:]):
                return diff
        comment = BINARY_PATCH_HEADING + indent(self._format_file_excerpt(path), "# ")
        binary = self._format_binary(path, self.old[path].encode(), self.new[path].encode())
        return comment + self._format_anchor(path) + binary

    def _may_leak(self, path: str, line: str) -> bool:
        if line.startswith(" "):
            return path in self.env_files or _is_private(line)
        return self._mask(path, line) != line

    def _mask(self, path: str, line: str) -> str:
        """Hide the likely secrets in a changed line, and the variables that stay as they are."""

        def hide(assignment: re.Match[str]) -> str:
            is_kept = assignment[0] in self.old[path] and assignment[0] in self.new[path]
            return f"{assignment[1]}***" if is_kept else assignment[0]

        return mask_secrets(_ASSIGNMENT_PATTERN.sub(hide, line))

    def _format_binary(self, path: str, old: bytes, new: bytes) -> str:
        # Git silently skips a binary patch whose path does not start at the top of the repository.
        folder = Path(self.folder)
        top = next((x for x in (folder, *folder.parents) if (x / ".git").exists()), folder)
        return format_binary_patch(Path(path).relative_to(top).as_posix(), old, new)

    def _format_anchor(self, path: str) -> str:
        """Return a text patch that replaces a harmless line by itself, to precede a binary one.

        Git then fails in the wrong directory, where it would skip the binary patch. And a line with
        CRLF makes it take the file as it is, whatever `core.autocrlf` says.
        """
        lines = re.findall(r"[^\n]*\n", self.old[path])
        pairs = [
            ("\r" not in line, len(line + following), number, line, following)
            for number, (line, following) in enumerate(pairwise(lines), 1)
            if not (_is_private(line) or _is_private(following))
        ]
        if not pairs or path in self.env_files:
            return ""
        *_, number, line, following = min(pairs)
        name = make_relative_path(path, self.folder)
        hunk = f"@@ -{number},2 +{number},2 @@\n-{line}+{line} {following}"
        return f"--- a/{name}\n+++ b/{name}\n{hunk}"

    def format_excerpt(self) -> str:
        """Return the changed lines, for reports that others may read.

        Each hunk names its key instead of quoting the lines around it, and likely secrets in the
        changed lines are masked.
        """
        return "".join(map(self._format_file_excerpt, self.files))

    def _format_file_excerpt(self, path: str) -> str:
        lines = []
        for line in self._iter_lines(path, context=0):
            hunk = re.match(r"@@ \S+ \+(\d+)", line)
            if hunk and path not in self.env_files:
                line = f"{line.rstrip()} {_find_parent_key(self.new[path], int(hunk[1]))}"
            elif not line.startswith(("--- a/", "+++ b/")):
                line = self._mask(path, line)
            lines.append(line.rstrip() + "\n")
        return "".join(lines)

    def write(self) -> None:
        """Replace the files atomically, and keep their permissions.

        Raises:
            InputFileError: A file no longer has its old text. Nothing is written then.
            OSError: A file cannot be written.
        """
        for path, text in self.old.items():
            if not os.path.isfile(path) or decode_exactly(Path(path).read_bytes()) != text:
                raise InputFileError(
                    f"{path} has changed since it was read, so no file was written; "
                    "run the command again"
                )
        contents = {
            path: self.new[path].encode(get_editing_encoding(Path(path).read_bytes()))
            for path in self.files
        }
        write_files(contents, is_edit=True)

    def _iter_lines(self, path: str, context: int) -> Iterator[str]:
        name = make_relative_path(path, self.folder)
        old, new = (re.findall(r"[^\n]*\n|[^\n]+", each[path]) for each in (self.old, self.new))
        for line in unified_diff(old, new, f"a/{name}", f"b/{name}", n=context):
            yield line if line.endswith("\n") else f"{line}\n\\ No newline at end of file\n"


def format_apply_command(patch_file: str, folder: str) -> str:
    """Return the command that applies a patch from here. Its paths start at `folder`."""
    if folder == os.curdir:
        return quote_arguments("git", "apply", patch_file)
    return quote_arguments("git", "-C", folder, "apply", os.path.abspath(patch_file))


def _is_private(line: str) -> bool:
    """Return whether a line is better not quoted. Any variable can hold a secret."""
    return mask_secrets(line) != line or bool(_VARIABLE_PATTERN.search(line))


def _drop_private_context(hunk: re.Match[str]) -> str:
    """Return the start of a hunk without the unchanged line before it, if that is private."""
    *numbers, line = hunk.groups()
    if not _is_private(line):
        return hunk[0]
    old_start, old_count, new_start, new_count = (int(each or 1) for each in numbers)
    return f"@@ -{old_start + 1},{old_count - 1} +{new_start + 1},{new_count - 1} @@\n"


def decode_exactly(raw: bytes) -> str:
    """Return the text of a file to patch, with its own line endings and any UTF-8 mark."""
    return raw.decode(get_editing_encoding(raw), "replace")


def _find_parent_key(text: str, line: int) -> str:
    """Return the dotted path of the innermost block that contains a line, counted from 1."""
    *earlier, own = text.split("\n")[: max(1, line)]
    offset = sum(len(each) + 1 for each in earlier) + len(own) - len(own.lstrip())
    node = parse_spans(text)
    keys = []
    while inner := [
        (key, child)
        for key, child in node.list_own_children().items()
        if child.items and child.kind != "alias" and child.start <= offset < child.end
    ]:
        key, node = inner[0]
        keys.append(str(key))
    return ".".join(keys)
