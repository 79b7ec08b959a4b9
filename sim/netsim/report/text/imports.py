"""The terminal output of `netsim import`."""

from __future__ import annotations

import os
from collections.abc import Sequence

from netsim.core.formatting import format_count, join_with_conjunction
from netsim.core.portability import quote_arguments
from netsim.importers.stack.assumed_entries import format_assumed_key
from netsim.importers.stack.importer import ImportedStack
from netsim.report.messages import render
from netsim.report.text.check import render_findings, render_not_modeled
from netsim.report.text.layout import format_section, wrap
from netsim.report.text.page import FormattedTable, format_command_output, shorten_value
from netsim.scenario.findings import Finding

MAX_ASSUMPTIONS_SHOWN = 10


def render_import(
    imported: ImportedStack, file: str, edited: Sequence[str], *, verbose: bool = False
) -> str:
    """Render the terminal output of `netsim import`, which summarizes the generated scenario.

    Args:
        imported: The result of the import.
        file: The path of the scenario file.
        edited: The parts of the file's previous version that the user edited and that were kept.
        verbose: Whether to list all assumptions and findings.
    """
    assumptions = sorted(imported.assumptions, key=lambda each: each.low == each.high)
    shown = assumptions if verbose else assumptions[:MAX_ASSUMPTIONS_SHOWN]
    hidden_count = len(assumptions) - len(shown)
    table = FormattedTable(
        ("Input", "Assumed", "Plausible range"),
        [
            (
                format_assumed_key(imported.draft, item.path),
                shorten_value(item.value),
                "-" if item.low == item.high else f"{item.low} to {item.high}",
            )
            for item in shown
        ],
    )
    folders = imported.list_folders_to_allow(os.path.dirname(file))
    program = " ".join(["netsim", *(f"--allow-read {quote_arguments(x)}" for x in folders)])
    is_measured = any("measured" in each for each in imported.draft.load.values())
    problems, not_modeled = imported.split_findings()
    problems = [each for each in problems if each not in imported.draft.findings]
    # `netsim check` can repeat the findings only if the scenario refers to stack files.
    if verbose or imported.is_standalone or not problems:
        findings = render_findings(problems, {})
    else:
        command = f"{program} check {quote_arguments(file)}"
        findings = f"  {format_count(len(problems), 'finding')}; see {command}"
    services = format_count(len(imported.stack.services), "service")
    count = format_count(len(assumptions), "assumed input")
    return format_command_output(
        f"{file}: {services}, {format_count(len(imported.service_calls), 'call')} between services",
        format_section(
            "ASSUMPTIONS (replace them with your own values in the scenario)",
            table.format(),
            f"  {hidden_count} more; -v lists them" if hidden_count else "",
        ),
        format_section(
            "NOTES",
            *(
                wrap(f"{each}.", "  ")
                for each in imported.draft.header_comment_sentences
                if is_measured
            ),
        ),
        format_section("GUESSED NODES", *(_describe_guess(x) for x in imported.draft.findings)),
        format_section("FINDINGS", findings),
        render_not_modeled(not_modeled, verbose=verbose),
        wrap(f"Kept your edits to {join_with_conjunction(edited)}.", "") if edited else "",
        f"Next: simulate the scenario.\n  {program} run {quote_arguments(file)}",
        verdict=("DONE", f"Wrote {file} with {count}."),
    )


def _describe_guess(finding: Finding) -> str:
    sentences = [wrap(render(finding.detail), "  ")]
    if finding.remedy:  # An option must stay on one line, to be copied.
        sentences.append(f"    {render(finding.remedy)}")
    return "\n".join(sentences)
