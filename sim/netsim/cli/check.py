"""`netsim check`: validate a scenario without simulating it."""

from __future__ import annotations

import typer

from netsim.cli import options
from netsim.cli.ci import print_annotations
from netsim.cli.errors import ExitCode, is_github_actions, print_stderr, require_complete
from netsim.cli.options import OutputFormat
from netsim.cli.output import print_result


def check_scenario(
    files: options.ScenarioArgument,
    *,
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    out: options.OutFileOption = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Find errors and exceeded limits in a file, without simulating.

    Reports all errors, not just the first. Limits include subnet addresses, conntrack entries,
    ports and MTU. Exits with code 3 if the file is invalid or docker stack deploy would reject it,
    and with code 4 if a limit is exceeded.

    Examples:
        netsim check docker-stack.yml
        netsim check base.yml production.yml
        netsim check scenario.yaml --set services.web.replicas=300 -v
    """
    from netsim.api.check import check
    from netsim.report.text.check import render_check, render_check_errors
    from netsim.scenario.problems import ScenarioError

    options.note_merged_stacks(files)
    report = check(
        files,
        options.parse_overrides(
            set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
        ),
    )
    is_text = output_format is OutputFormat.TEXT
    if report.problems and is_text:
        raise ScenarioError(report.problems)
    print_result(
        report.to_json,
        lambda: render_check(report, " + ".join(map(str, files)), verbose=verbose),
        output_format,
        quiet=quiet,
        file=out,
    )
    if quiet or out or not is_text:
        errors = render_check_errors(report)
        if errors:
            print_stderr(errors)
    if is_github_actions():
        from netsim.report.ci.annotations import annotate_findings
        from netsim.report.ci.ending import annotate_problem

        print_annotations(map(annotate_problem, report.problems))
        print_annotations(annotate_findings(report.findings))
    require_complete(report.missing_parts)
    if not report.valid:
        raise typer.Exit(ExitCode.INVALID_INPUT)
    raise typer.Exit(ExitCode.LIMIT_EXCEEDED if report.exceeded else ExitCode.OK)
