"""Reads the pages of the documentation and their code blocks."""

from __future__ import annotations

import re
from typing import NamedTuple

from tests.helpers import REPO_ROOT

DOCS = REPO_ROOT / "docs"
PAGES = sorted(path.relative_to(DOCS).as_posix() for path in DOCS.rglob("*.md"))

_CODE_BLOCK = re.compile(
    r"^(?:<!-- (?P<directive>[^\n]*) -->\n)?"
    r'```(?P<language>\w*)(?: title="(?P<file_name>[^"]+)")?\n(?P<text>.*?)^```$',
    re.DOTALL | re.MULTILINE,
)


class CodeBlock(NamedTuple):
    """A fenced code block. CONTRIBUTING.md describes the directives."""

    directive: str
    language: str
    file_name: str
    text: str

    @property
    def is_executable(self) -> bool:
        is_code = self.language in ("sh", "python") and not self.file_name
        return is_code and not self.directive.startswith("not run: ")

    @property
    def exit_code(self) -> int:
        return int(self.directive.removeprefix("exit: ")) if "exit: " in self.directive else 0


def read_page(page: str) -> str:
    return (DOCS / page).read_text(encoding="utf-8")


def read_code_blocks(page: str) -> list[CodeBlock]:
    return [CodeBlock(**match.groupdict("")) for match in _CODE_BLOCK.finditer(read_page(page))]


def find_inline_code(page: str) -> set[str]:
    """Return the text of every span in single backticks."""
    return set(re.findall(r"`([^`\n]+)`", read_page(page)))
