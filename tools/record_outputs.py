"""Replaces the output that the documentation quotes with what the commands print.

Usage, from the root of the repository: `python -m tools.record_outputs [PAGE ...]`

A page is a path inside `docs`, such as `tutorial.md`, or `README`, which includes `reports/`.
Default: all pages that quote output. Review the diff, because the text around it is not updated.
"""

from __future__ import annotations

import re
import sys
import tempfile
from difflib import SequenceMatcher
from itertools import islice
from pathlib import Path

from tools.pages import DOCS, PAGES, follow_page, read_page
from tools.record_reports import record_reports

MARKER = "<!-- output -->"


def _find_similar_line(line: str, lines: list[str], start: int) -> int:
    def rate_similarity(index: int) -> float:
        words = (re.sub(r"(?<![\w-])\d[\d,.]*", "0", x).split() for x in (line, lines[index]))
        return SequenceMatcher(None, *words).ratio()

    return max(range(start, len(lines)), key=rate_similarity)


def update_excerpts(quoted: str, output: str) -> str:
    """Replace each excerpt with the output between the lines most like its first and last line."""
    lines = output.splitlines(keepends=True)
    excerpts = []
    for excerpt in quoted.split("...\n"):
        if excerpt.rstrip() not in output:
            old = excerpt.strip().splitlines()
            first = _find_similar_line(old[0], lines, 0)
            excerpt = "".join(lines[first : _find_similar_line(old[-1], lines, first) + 1])
        excerpts.append(excerpt)
    return "...\n".join(excerpts)


def record_page(page: str) -> None:
    """Run a page up to its last quoted output, and update each one as soon as it is known."""
    parts = read_page(page).split(MARKER)
    with tempfile.TemporaryDirectory() as directory:
        outputs = islice(follow_page(page, Path(directory)), len(parts) - 1)
        for index, (block, output) in enumerate(outputs, 1):
            parts[index] = parts[index].replace(block.text, update_excerpts(block.text, output), 1)
            (DOCS / page).write_text(MARKER.join(parts), encoding="utf-8")


def main() -> int:
    """Record the pages, and return 1 if a command on one of them failed."""
    exit_code = 0
    for page in sys.argv[1:] or [*(x for x in PAGES if MARKER in read_page(x)), "README"]:
        print(page, flush=True)
        try:
            record_reports() if page == "README" else record_page(page)
        except RuntimeError as error:
            print(error, file=sys.stderr)
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
