"""`netsim import`: generate a scenario from stack files or a running swarm."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from netsim.cli import live, options
from netsim.cli.errors import UsageError, print_stderr
from netsim.cli.options import SCENARIO_HELP_HEADING, OutputFormat, declare_option
from netsim.cli.output import print_result, write_output

if TYPE_CHECKING:
    from netsim.importers.stack.importer import ImportedStack
    from netsim.scenario.overrides import Overrides


def import_scenario(
    sources: Annotated[
        list[Path] | None,
        typer.Argument(
            metavar="[SOURCE]...",
            help="Stack files, directories written by netsim record, or saved docker inspect "
            "output. List stack files in the same order as for docker stack deploy -c. For several "
            "stacks on one swarm, write each file as NAME=FILE. Optional with --live or --traces.",
        ),
    ] = None,
    *,
    nodes: options.NodesOption = None,
    managers: options.ManagersOption = None,
    zones: options.ZonesOption = None,
    labels: options.LabelOption = None,
    load: Annotated[
        list[str] | None,
        declare_option(
            "--load LOAD",
            "Total request rate, such as 50/s, or a multiple of the default rate, such as 2x. "
            "Or repeat SERVICE=RATE, such as api=40/s, for one workload to each service that "
            "users call. Default: the rate in --requests, if given; otherwise, netsim assumes a "
            "rate.",
            SCENARIO_HELP_HEADING,
        ),
    ] = None,
    sessions: Annotated[
        list[str] | None,
        declare_option(
            "--sessions SERVICE=COUNT",
            "Websockets that users keep open to a service, such as chat=400. Repeatable.",
            SCENARIO_HELP_HEADING,
        ),
    ] = None,
    cpu_times: options.CpuOption = None,
    env_files: Annotated[
        list[Path] | None,
        declare_option(
            "--env-file FILE",
            "Read variables for the stack files from this file, in addition to the environment. "
            "Repeatable.",
            SCENARIO_HELP_HEADING,
        ),
    ] = None,
    is_daemon_active_in_swarm: Annotated[
        bool,
        declare_option(
            "--live", "Measure a running swarm. The swarm is not modified.", live.SWARM_HELP_HEADING
        ),
    ] = False,
    hosts: live.HostsOption = None,
    duration: live.DurationOption = "60s",
    prometheus_url: live.PrometheusOption = None,
    requests: live.RequestsOption = None,
    log_format: live.LogFormatOption = None,
    traces: Annotated[
        list[Path] | None,
        declare_option(
            "--traces FILE",
            "Read routes, calls and service times from traces: OTLP (JSON or protobuf), Jaeger "
            "JSON or Zipkin v2. Takes several files, or a directory.",
            live.TRAFFIC_HELP_HEADING,
        ),
    ] = None,
    out: options.OutFileOption = None,
    output_format: options.FormatOption = OutputFormat.TEXT,
    verbose: options.VerboseOption = False,
    quiet: options.QuietOption = False,
) -> None:
    """Generate a scenario from stack files, traces, a recording or a running swarm.

    Values that the sources do not provide, such as the CPU time per request, are assumed and
    listed in `assumed`. Importing into the same file again keeps your edits.

    Examples:
        netsim import docker-stack.yml --nodes 3x4 --load 200/s -o scenario.yaml
        netsim import shop=shop.yml blog=blog.yml --nodes app=9xaws/c5.xlarge --zones 3 -o s.yaml
        netsim import stack.yml --load web=20/s --load api=40/s --sessions chat=400 -o s.yaml
        netsim import --live --host ssh://manager-1 --requests access.log -o swarm.yaml
        netsim import docker-stack.yml --traces traces.jsonl -o scenario.yaml
    """
    from netsim.analysis.inputs.guessed_calls import remove_invalid_calls
    from netsim.analysis.inputs.loading import loads
    from netsim.importers.live.importer import import_swarm
    from netsim.importers.live.inspect_files import import_inspect_files, is_inspect_file
    from netsim.importers.live.load import apply_traffic
    from netsim.importers.live.recording import read_recording
    from netsim.importers.stack.given_loads import set_service_loads
    from netsim.importers.stack.importer import import_stack
    from netsim.importers.traces.files import is_trace_file
    from netsim.importers.traces.importer import import_traces
    from netsim.report.messages import render
    from netsim.report.text.imports import render_import

    recordings = [path for path in sources or () if path.is_dir()]
    # An option takes one value, so the further files after --traces arrive as sources.
    traces = [*(traces or ()), *filter(is_trace_file, sources or ())]
    inspected = list(filter(is_inspect_file, sources or ()))
    files = [path for path in sources or () if path not in (*recordings, *traces, *inspected)]
    swarm_count = len(recordings) + is_daemon_active_in_swarm
    _check_sources(has_swarm=swarm_count > 0, files=[*files, *traces], inspected=inspected)
    if not is_daemon_active_in_swarm and (hosts or prometheus_url):
        raise UsageError("--host and --prometheus require --live")
    _check_recordings(
        recordings, is_live=is_daemon_active_in_swarm, has_requests=requests is not None
    )
    if swarm_count and nodes:
        raise UsageError("--nodes cannot be used with --live or a recording, which list the nodes")
    if managers and not files:
        raise UsageError("--managers needs stack files")
    given = options.parse_overrides(None, None, load, nodes, cpu_times, managers, zones, labels)
    load_rps = given.load_rps
    counts = dict(map(_parse_sessions, sessions or ()))
    _check_service_loads(given, is_measured=bool(swarm_count or traces or requests))

    source = live.TrafficSource(requests, log_format, prometheus_url)
    if swarm_count:
        from netsim.analysis.import_runs import simulate_imported_scenario

        imported: ImportedStack | None = import_swarm(
            [live.measure_swarm(hosts, duration, source, quiet=quiet)]
            if is_daemon_active_in_swarm
            else [source.replace_traffic(read_recording(path), quiet=quiet) for path in recordings],
            *files,
            load=load_rps,
            env_files=env_files or (),
            simulate=simulate_imported_scenario,
        )
    else:
        traffic = source.read(quiet=quiet)
        peak_rps = load_rps
        if traffic is not None and not load_rps:
            peak_rps = traffic.compute_rates().sustained_rps or None
        import_files = partial(import_inspect_files, inspected) if inspected else import_stack
        imported = None
        if files or inspected:
            imported = import_files(
                *files, nodes=given.nodes, load=peak_rps, env_files=env_files or ()
            )
            if not inspected:
                remove_invalid_calls(imported, loads)
            if traffic is not None:
                from netsim.analysis.import_runs import fit_imported_scenario

                _set_cpu_times(imported, given.set)  # The waits are fitted to them.
                apply_traffic(
                    imported, traffic, load_rps, None if traces else fit_imported_scenario
                )
        load_rps = peak_rps
    if traces:
        imported = import_traces(
            traces, imported, nodes=given.nodes, load_rps=load_rps, render=render
        )
        if not quiet:
            _print_trace_notes(imported)
    assert imported is not None

    _set_cpu_times(imported, given.set)
    if given.load != 1:
        imported.draft.scale_load(given.load)
    set_service_loads(imported, given.service_rps, counts)
    edited = [] if out is None else _write_scenario(imported, out)
    print_result(
        lambda: json.dumps(imported.to_dict(render), indent=1, ensure_ascii=False),
        lambda: (
            imported.to_yaml(os.getcwd())[0]
            if out is None
            else render_import(imported, str(out), edited, verbose=verbose)
        ),
        output_format,
        quiet=quiet and out is not None,
    )


def _check_service_loads(given: Overrides, *, is_measured: bool) -> None:
    """Raise `UsageError` if `--load SERVICE=RATE` is not the only source of the request rates."""
    if given.service_rps and (is_measured or given.load_rps or given.load != 1):
        raise UsageError(
            "--load SERVICE=RATE gives the whole load, so leave out the total, and any "
            "--requests, --traces or measured swarm"
        )


def _parse_sessions(text: str) -> tuple[str, int]:
    name, _, count = text.partition("=")
    if not re.fullmatch(r"[1-9][0-9]{0,6}", count):
        raise UsageError(f'--sessions {text} needs a service and a count, such as "{name}=400"')
    return name, int(count)


def _set_cpu_times(imported: ImportedStack, values: Mapping[str, object]) -> None:
    """Replace estimates by the values of `--cpu`, given as the paths and values for `--set`."""
    import yaml

    from netsim.analysis.result_base import require_known_name

    draft = imported.draft
    for path, value in values.items():
        name = path.removeprefix("services.").removesuffix(".work.cpu")
        require_known_name("service", name, draft.services)
        draft.services[name].setdefault("work", {})["cpu"] = yaml.safe_load(str(value))
        draft.remove_assumptions(path)


def _check_sources(*, has_swarm: bool, files: list[Path], inspected: list[Path]) -> None:
    """Raise `UsageError` if there is nothing to import, or if two sources describe the swarm."""
    if not (files or has_swarm or inspected):
        raise UsageError("nothing to import: pass stack files, a recording, --traces or --live")
    if has_swarm and inspected:
        raise UsageError("the output of docker inspect cannot be used with --live or a recording")


def _check_recordings(recordings: list[Path], *, is_live: bool, has_requests: bool) -> None:
    """Raise `UsageError` if the other options conflict with the recordings."""
    if recordings and is_live:
        raise UsageError("only one swarm can be imported: pass either --live or recordings")
    if len(recordings) > 1 and has_requests:
        raise UsageError("--requests cannot be used with several recordings, which have their own")


def _print_trace_notes(imported: ImportedStack) -> None:
    for note in imported.traces["notes"]:
        print_stderr(f"note: {note}")


def _write_scenario(imported: ImportedStack, file: Path) -> list[str]:
    """Write the scenario and return the parts of the previous file that the user had edited."""
    from netsim.importers.stack.reimport import CHECKSUM_PREFIX
    from netsim.scenario.file_scope import COMMAND_LINE
    from netsim.scenario.text_files import read_text

    previous = read_text(os.fspath(file), COMMAND_LINE) if file.exists() else None
    if previous is not None and CHECKSUM_PREFIX not in previous:
        raise UsageError(f"{file} exists and was not written by netsim import; choose another name")
    text, edited = imported.to_yaml(os.path.dirname(os.path.abspath(file)), previous)
    write_output(text, file, is_edit=True)
    return edited
