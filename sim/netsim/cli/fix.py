"""`netsim fix`: find and verify a patch for a stack file or scenario."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli import options
from netsim.cli.errors import ExitCode, UsageError, get_exit_code
from netsim.cli.options import OUTPUT_HELP_HEADING, OutputFormat, declare_option
from netsim.cli.output import (
    convert_write_errors_to_usage_errors,
    create_output_directory,
    print_result,
    save_report,
)
from netsim.cli.progress import CompileProgress, show_steps
from netsim.core.file_patch import format_apply_command
from netsim.core.output_files import write_files
from netsim.core.portability import make_relative_path

if TYPE_CHECKING:
    from netsim.api.fix import Fix


def fix_scenario(
    files: options.ScenarioArgument,
    *,
    thresholds: options.ThresholdOption = None,
    zero_downtime: options.ZeroDowntimeOption = False,
    n_plus: options.NPlusOption = 0,
    zone_down: options.ZoneDownOption = False,
    spine_down: options.SpineDownOption = False,
    accept: options.AcceptOption = None,
    set_values: options.SetOverrideOption = None,
    add_values: options.AddOverrideOption = None,
    loads: options.LoadOption = None,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    cpu_times: options.CpuOption = None,
    max_time: Annotated[
        str | None,
        declare_option(
            "--max-time DURATION",
            "End after this time, such as 2m, with the unverified patch so far. "
            "--write then changes nothing.",
            options.SIMULATION_HELP_HEADING,
        ),
    ] = None,
    seed: options.SeedOption = None,
    jobs: options.JobsOption = 0,
    no_cache: options.NoCacheOption = False,
    dask: options.DaskOption = None,
    patch_file: Annotated[
        Path | None,
        declare_option("--patch FILE", "Save the changes for `git apply`.", OUTPUT_HELP_HEADING),
    ] = None,
    write: Annotated[
        bool, declare_option("--write", "Apply the changes to your files.", OUTPUT_HELP_HEADING)
    ] = False,
    out: Annotated[
        Path | None, options.declare_out_directory_option("report.html, fix.json and fix.patch")
    ] = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Find a patch that meets your goals, and verify it by simulation.

    The thresholds are always a goal. Without other goals or another load, the patch also removes
    the failures in updates and crashes that it can remove without new hardware. No file changes
    without --write. Exits with code 0 if all goals are met after the change, 99 if not, and 98 if
    that is undecided.

    Examples:
        netsim fix docker-stack.yml --load 120/s --zero-downtime --accept db --patch fix.patch
        netsim fix scenario.yaml --load 3x --n-plus 1 --accept db --write
    """
    from netsim.analysis.progress import ProgressCallbacks
    from netsim.api.fix import fix
    from netsim.report.text.fix import render_fix_text

    if write and patch_file:
        raise UsageError("--patch and --write cannot be used together")
    is_writable = patch_file and any(os.access(x, os.W_OK) for x in (patch_file, patch_file.parent))
    if patch_file and (patch_file.is_dir() or not is_writable):
        raise UsageError(f"cannot write {patch_file}: name a file in a writable directory")
    overrides = options.parse_overrides(
        set_values, add_values, loads, nodes, cpu_times, managers, zones, labels
    )
    create_output_directory(out)
    with show_steps(quiet=quiet) as show_step:
        result = fix(
            files,
            zero_downtime=zero_downtime,
            n_plus=n_plus,
            zone_down=zone_down,
            spine_down=spine_down,
            accept=accept or (),
            overrides=options.override_thresholds(files, overrides, thresholds),
            seed=seed,
            execution=options.choose_execution(jobs, dask, no_cache=no_cache, quiet=quiet),
            progress=ProgressCallbacks(on_compile=None if quiet else CompileProgress()),
            on_step=show_step,
            max_time_s=None if max_time is None else options.parse_seconds("--max-time", max_time),
        )
    is_interrupted = result.manifest.interrupted
    write &= not result.manifest.timed_out
    next_step = "" if is_interrupted else _save_changes(result, patch_file, write=write)
    report_path = save_report(result, out)
    print_result(
        result.to_json,
        lambda: render_fix_text(result, next_step, report_path, verbose=verbose),
        output_format,
        quiet=quiet,
    )
    raise typer.Exit(ExitCode.INTERRUPTED if is_interrupted else get_exit_code(result.status))


def _save_changes(result: Fix, patch_file: Path | None, *, write: bool) -> str:
    """Write the patch or apply it, and return a sentence on what to do next."""
    if patch_file:  # An empty patch replaces that of an earlier run.
        with convert_write_errors_to_usage_errors(patch_file):
            write_files({os.fspath(patch_file): result.patch.encode()})
    if not result.patch:
        return ""
    if write:
        with convert_write_errors_to_usage_errors(Path(result.patch_folder)):
            return f"Changed {', '.join(map(make_relative_path, result.write()))}."
    if patch_file is None:
        return "Apply it with --write, or save it with --patch FILE."
    return f"Apply it with: {format_apply_command(os.fspath(patch_file), result.patch_folder)}"
