"""``netsim check``: read and check a scenario, without simulating."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

import typer

from netsim.cli.common import (
    Additions,
    Code,
    Factor,
    Format,
    Output,
    Overrides,
    Quiet,
    ScenarioFile,
    guarded,
    parse_overrides,
    say,
)


@guarded
def command(
    file: ScenarioFile,
    overrides: Overrides = None,
    additions: Additions = None,
    load_factor: Factor = None,
    output: Output = Format.TEXT,
    quiet: Quiet = False,
) -> None:
    """Read and check a scenario and its limits, without simulating. All problems are told at once.

    Exit code 3: the scenario is invalid, or docker stack deploy refuses its stack files; 4: a hard limit is exceeded.
    """
    from netsim.analysis.check import check
    from netsim.scenario.problems import ScenarioError

    checked = check(file, parse_overrides(overrides, additions, load_factor))
    if output is Format.JSON:
        typer.echo(json.dumps(checked.to_dict(), indent=1, ensure_ascii=False))
    elif checked.problems:
        raise ScenarioError(checked.problems)
    elif not quiet:
        told = ", ".join(
            f"{n} {what if n != 1 else what[:-1]}" for what, n in checked.counts.items()
        )
        typer.echo(f"{file}: {checked.refused or f'valid: {told}'}")
        if checked.findings:
            typer.echo(
                f"\n{findings_text([one for one in checked.findings if one['text'] != checked.refused])}\n"
            )
        typer.echo(limits_text(checked.limits))
    exceeded = tell_exceeded(str(file), checked.limits)
    raise typer.Exit(exceeded if checked.valid else Code.INVALID)


def findings_text(findings: Sequence[Mapping[str, Any]]) -> str:
    """What is found in stack files, each with its place."""
    return "\n".join(
        f"{one['file']}:{one['line']}: {one['code']} {one['text']}" for one in findings
    )


def limits_text(limits: Sequence[Mapping[str, Any]]) -> str:
    """The limits as a table, the worst first."""
    from netsim.report.text.terminal import table

    rows: list[tuple[str, ...]] = [
        ("limit", "where", "used", "max", "status", "line", "what counts")
    ]
    for limit in limits:
        most = "-" if limit["max"] is None else f"{limit['max']:,}"
        line = str(limit["line"] or "-")
        numbers = (f"{limit['used']:,}", most)
        rows.append(
            (limit["id"], limit["where"], *numbers, limit["status"], line, limit["detail"]["code"])
        )
    return table(rows, right=(2, 3, 5))


def tell_exceeded(file: str, limits: Sequence[Mapping[str, Any]]) -> Code:
    """The exceeded hard limits on standard error, each with its place; the exit code."""
    exceeded = [limit for limit in limits if limit["status"] == "exceeded"]
    for limit in exceeded:
        place = f"{file}:{limit['line']}" if limit["line"] else file
        numbers = f"expected at most {limit['max']:,}, got {limit['used']:,}"
        say(
            f"{place}: LIMIT {limit['path']}: {limit['id']} of {limit['where']}: {numbers} ({limit['detail']})"
        )
        if limit["fix"]:
            say(f"  help: {limit['fix']}")
    if not exceeded:
        return Code.DONE
    count = len(exceeded)
    say(f"{count} hard limit{' is' if count == 1 else 's are'} exceeded: this cannot work")
    return Code.LIMIT
