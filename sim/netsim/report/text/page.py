"""The layout that the output of check, plan, sweep, compare, verify and import shares."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from netsim.report.text.layout import format_section, format_titled_table, join_sections, wrap

_NODE_NAME_PATTERN = re.compile(r"(?<![\w-])[\w-]+-\d+(?![\w-])")


class FormattedTable(NamedTuple):
    """The column titles and the formatted cells of a table."""

    columns: tuple[str, ...]
    rows: list[tuple[str, ...]]

    def format(self, right: Collection[int] = ()) -> str:
        """Return the table as aligned text, or an empty string if it has no rows.

        `right` holds the indexes of the right-aligned columns.
        """
        return format_titled_table(self.columns, self.rows, right) if self.rows else ""


def format_command_output(
    header: str, *sections: str, verdict: tuple[str, str], report_path: str | None = None
) -> str:
    """Join the parts of a command's output. The verdict is always the last line.

    Args:
        header: The first line.
        *sections: The body. Empty sections are left out.
        verdict: A word such as PASS, and a sentence.
        report_path: The HTML report, if one was written.
    """
    report = f"Report: {report_path}" if report_path else ""
    return join_sections(header, *sections, report, "  ".join(verdict))


def format_notes(notes: Iterable[str], title: str = "NOTES") -> str:
    """Format sentences as a section with a bulleted list."""
    return format_section(title, *(wrap(note, "  - ") for note in notes))


def replace_node_names(text: str, hostnames: Mapping[str, str]) -> str:
    """Replace generated node names, such as `worker-1`, with the user's hostnames."""
    return _NODE_NAME_PATTERN.sub(lambda name: hostnames.get(name[0], name[0]), text)


def shorten_value(text: str, max_length: int = 40) -> str:
    """Cut a YAML value to a length that fits a table cell."""
    return text if len(text) <= max_length else f"{text[: max_length - 3]}..."
