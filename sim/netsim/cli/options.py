"""Options that several commands have, and the parsing of their values."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TypeVar

import typer

from netsim.cli.errors import UsageError, print_stderr
from netsim.core.metrics import MAX_SPARES

if TYPE_CHECKING:
    from netsim.analysis.experiment.runner import Execution
    from netsim.scenario.goals import Goals
    from netsim.scenario.overrides import Overrides

# Titles of the option groups in the help.
SCENARIO_HELP_HEADING = "Scenario options"
GOAL_HELP_HEADING = "Goal options"
SIMULATION_HELP_HEADING = "Simulation options"
ANALYSIS_HELP_HEADING = "Analysis options"
OUTPUT_HELP_HEADING = "Output options"

MAX_RUNS = 10_000
QuantityT = TypeVar("QuantityT")


class OutputFormat(StrEnum):
    """The format of standard output."""

    TEXT = "text"
    JSON = "json"


def declare_option(usage: str, help: str, panel: str | None = None, **settings: Any) -> Any:
    """Declare a Typer option.

    Args:
        usage: The option's names and, if it takes a value, a placeholder: `-o --out DIR`.
        help: The description, which states the default if there is one.
        panel: The group in which the help lists the option.
        **settings: Further arguments of `typer.Option`.
    """
    names = usage.split()
    metavar = None if names[-1].startswith("-") else names.pop()
    return typer.Option(*names, metavar=metavar, help=help, rich_help_panel=panel, **settings)


def declare_out_directory_option(files: str) -> Any:
    """Declare `--out DIR` for a command that writes the given files."""
    return declare_option("-o --out DIR", f"Write {files} to this directory.", OUTPUT_HELP_HEADING)


JobsOption = Annotated[
    int,
    declare_option(
        "--jobs N",
        "Number of simulations that run in parallel. Default: one per CPU.",
        SIMULATION_HELP_HEADING,
        min=0,
    ),
]
NoCacheOption = Annotated[
    bool,
    declare_option("--no-cache", "Neither reuse nor store runs on disk.", SIMULATION_HELP_HEADING),
]
ScenarioArgument = Annotated[
    list[Path],
    typer.Argument(
        metavar="FILE...",
        help="A scenario file, or Docker stack files to merge as docker stack deploy does. For "
        "several stacks on one swarm, write each as NAME=FILE.",
    ),
]
SetOverrideOption = Annotated[
    list[str] | None,
    declare_option(
        "--set PATH=VALUE",
        "Override a scenario value, such as services.web.replicas=20. Repeatable.",
        SCENARIO_HELP_HEADING,
    ),
]
AddOverrideOption = Annotated[
    list[str] | None,
    declare_option(
        "--add PATH=VALUE",
        "Add a new entry to the scenario, such as networks.backend={}. Repeatable.",
        SCENARIO_HELP_HEADING,
    ),
]
LoadOption = Annotated[
    list[str] | None,
    declare_option(
        "--load LOAD",
        "Total request rate, such as 120/s, or a factor for all workloads, such as 3x. "
        "Pass both for a multiple of a rate. SERVICE=RATE, such as api=30/s, states the load of "
        "one service, and is repeatable.",
        SCENARIO_HELP_HEADING,
    ),
]
NodesOption = Annotated[
    list[str] | None,
    declare_option(
        "--nodes NODES",
        "The nodes for a stack file: COUNTxCPUS, such as 3x4, or GROUP=COUNTxMACHINE, such as "
        "app=45xaws/c5.xlarge or db=3x16@90EUR/month. Repeat it for each group. Default: a small "
        "cluster that fits the stack.",
        SCENARIO_HELP_HEADING,
    ),
]
ManagersOption = Annotated[
    int | None,
    declare_option(
        "--managers N",
        "The number of managers. Default: the group named manager, or else three.",
        SCENARIO_HELP_HEADING,
        min=1,
        max=99,
    ),
]
ZonesOption = Annotated[
    int | None,
    declare_option(
        "--zones N",
        "Spread the --nodes over this many zones.",
        SCENARIO_HELP_HEADING,
        min=1,
        max=26,
    ),
]
LabelOption = Annotated[
    list[str] | None,
    declare_option(
        "--label WHERE:KEY=VALUE",
        "Give a group or node of --nodes a label or hostname, such as app:disk=ssd or "
        "db-1:hostname=pg01. Repeatable.",
        SCENARIO_HELP_HEADING,
    ),
]
CpuOption = Annotated[
    list[str] | None,
    declare_option(
        "--cpu SERVICE=TIME",
        "Mean CPU time per request of a service, such as web=25ms. Repeatable.",
        SCENARIO_HELP_HEADING,
    ),
]
ThresholdOption = Annotated[
    list[str] | None,
    declare_option(
        "--threshold CONDITION",
        'A condition to meet, such as "p99 < 300ms". Repeatable. Replaces the thresholds in the '
        "scenario.",
        GOAL_HELP_HEADING,
    ),
]
ZeroDowntimeOption = Annotated[
    bool,
    declare_option(
        "--zero-downtime",
        "Require rolling updates without failed requests. Short for the threshold "
        '"failure_matrix.update.failed_requests <= 0".',
        GOAL_HELP_HEADING,
    ),
]
NPlusOption = Annotated[
    int,
    declare_option(
        "--n-plus N",
        "Require the thresholds to be met with any N nodes down. Short for the threshold "
        '"redundancy.nodes >= N".',
        GOAL_HELP_HEADING,
        min=0,
        max=MAX_SPARES["nodes"],
    ),
]
SpineDownOption = Annotated[
    bool,
    declare_option(
        "--spine-down",
        'The same with one spine switch down: "redundancy.spines >= 1".',
        GOAL_HELP_HEADING,
    ),
]
ZoneDownOption = Annotated[
    bool,
    declare_option(
        "--zone-down",
        'The same with any one zone, site or rack down: "redundancy.zones >= 1".',
        GOAL_HELP_HEADING,
    ),
]
AcceptOption = Annotated[
    list[str] | None,
    declare_option(
        "--accept SERVICE",
        "Accept outages of this service, such as a database without a standby. Adds "
        '"except SERVICE" to these thresholds. Repeatable.',
        GOAL_HELP_HEADING,
    ),
]
SeedOption = Annotated[
    int | None,
    declare_option(
        "--seed N",
        "Random seed. Default: the scenario's seed.",
        SIMULATION_HELP_HEADING,
        min=0,
        max=2**63 - 1,
    ),
]
EffortOption = Annotated[
    str | None,
    declare_option(
        "--effort LEVEL",
        "How much to simulate. verdict only decides the thresholds. quick (default) adds the max "
        "load, the failure matrix and a recommendation, in bounded time. full confirms more, and "
        "can take many minutes.",
        ANALYSIS_HELP_HEADING,
    ),
]
RunsOption = Annotated[
    int | None,
    declare_option(
        "--runs N",
        "Number of independent runs. More runs give narrower confidence intervals. "
        "Default: the scenario's setting.",
        SIMULATION_HELP_HEADING,
        min=1,
        max=MAX_RUNS,
    ),
]
EngineOption = Annotated[
    str,
    declare_option(
        "--engine NAME",
        "Simulation engine: auto (default), fast (compiled) or flow (approximate, only for large "
        "file transfers). The slower engines 'checked' and 'reference' are for debugging.",
        hidden=True,
    ),
]
DaskOption = Annotated[
    str | None,
    declare_option(
        "--dask ADDRESS",
        'Simulate on the Dask cluster with this scheduler address. Requires the "dask" extra.',
        SIMULATION_HELP_HEADING,
    ),
]
OutFileOption = Annotated[
    Path | None,
    declare_option(
        "-o --out FILE",
        "Write to this file instead of standard output.",
        OUTPUT_HELP_HEADING,
        callback=lambda value: None if str(value) == "-" else value,
    ),
]
SummaryOption = Annotated[
    Path | None,
    declare_option("--summary FILE", "Write a Markdown summary to this file.", OUTPUT_HELP_HEADING),
]
FormatOption = Annotated[
    OutputFormat,
    declare_option(
        "--format FORMAT", "Output format: text or json. Default: text.", OUTPUT_HELP_HEADING
    ),
]
VerboseOption = Annotated[
    bool, declare_option("-v --verbose", "Show more details.", OUTPUT_HELP_HEADING)
]
QuietOption = Annotated[
    bool, declare_option("-q --quiet", "Print only errors and warnings.", OUTPUT_HELP_HEADING)
]


def parse_overrides(
    set_values: Sequence[str] | None,
    add_values: Sequence[str] | None = None,
    loads: Sequence[str] | None = None,
    nodes: str | Sequence[str] | None = None,
    cpu_times: Sequence[str] | None = None,
    managers: int | None = None,
    zones: int | None = None,
    labels: Sequence[str] | None = None,
) -> Overrides:
    """Parse `--set`, `--add`, `--load`, `--cpu` and the options for the nodes into changes.

    Raises:
        UsageError: A value is malformed.
    """
    from netsim.scenario.cluster_options import ClusterOptions
    from netsim.scenario.overrides import Overrides

    values = {}
    for service, time in _parse_assignments("--cpu", cpu_times, "SERVICE=TIME", "web=25ms").items():
        parse_seconds("--cpu", time)
        values[f"services.{service}.work.cpu"] = f"{{exponential: {{mean: {time}}}}}"
    values |= _parse_assignments("--set", set_values)
    groups = [nodes] if isinstance(nodes, str) else nodes or ()
    return Overrides(
        values,
        _parse_assignments("--add", add_values),
        *_combine_loads([text for text in loads or () if "=" not in text]),
        ClusterOptions.from_arguments(groups, managers, zones, labels or ()).format(),
        service_rps=_parse_service_loads([text for text in loads or () if "=" in text]),
    )


def _parse_service_loads(texts: Sequence[str]) -> dict[str, float]:
    rates = {}
    for service, text in _parse_assignments("--load", texts, "SERVICE=RATE", "api=30/s").items():
        _, rps = parse_load(text)
        if rps is None:
            raise UsageError(f"invalid --load {service}={text}: expected a rate, such as 30/s")
        rates[service] = rps
    return rates


def note_merged_stacks(files: Sequence[Path]) -> None:
    """Print how to pass several stacks, if files are about to be merged that look like such."""
    from netsim.analysis.inputs.loading import find_complete_later_file

    if file := find_complete_later_file(files):
        print_stderr(
            f"note: {file} is merged into {files[0]}, as by docker stack deploy -c. For separate "
            "stacks, write each file as NAME=FILE."
        )


def override_thresholds(
    files: Sequence[Path],
    overrides: Overrides,
    texts: Sequence[str] | None,
    goals: Goals | None = None,
) -> Overrides:
    """Add `--threshold` and the goal options to the changes to a scenario.

    Raises:
        ScenarioError: The scenario is invalid.
        EngineError: A threshold is invalid.
    """
    added = goals.list_thresholds() if goals else []
    if not (texts or added):
        return overrides
    from netsim.analysis.inputs.loading import load_as_written
    from netsim.analysis.plan.thresholds import parse_threshold_option

    scenario = load_as_written(files, overrides)
    given = [parse_threshold_option(scenario, text).text for text in texts or ()]
    thresholds = dict.fromkeys([*(given or scenario.thresholds), *added])
    return overrides.with_values({"thresholds": list(thresholds)})


def _combine_loads(texts: Sequence[str]) -> tuple[float, float | None]:
    """Return the last factor and the last rate among the values of `--load`."""
    last_factor = 1.0
    last_rps = None
    for factor, rps in map(parse_load, texts):
        if rps is None:
            last_factor = factor
        else:
            last_rps = rps
    return last_factor, last_rps


def parse_load(text: str | None) -> tuple[float, float | None]:
    """Parse `--load` to (factor, req/s): `3x` is `(3, None)`, and `120/s` is `(1, 120)`.

    Raises:
        UsageError: The value is neither a factor nor a rate, or is zero.
    """
    from netsim.scenario.overrides import parse_load_option

    if scaling := parse_load_option("1" if text is None else text):
        return scaling
    raise UsageError(
        f"invalid --load {text}: expected a rate or a factor above zero, such as 120/s or 3x"
    )


def _parse_assignments(
    option: str,
    assignments: Sequence[str] | None,
    form: str = "PATH=VALUE",
    example: str = "services.web.replicas=20",
) -> dict[str, str]:
    values = {}
    for assignment in assignments or ():
        from netsim.scenario.key_paths import split_assignment

        path, equals, value = split_assignment(assignment)
        if not equals or not path.strip():
            raise UsageError(f"invalid {option} {assignment}: expected {form}, such as {example}")
        values[path.strip()] = value
    return values


def parse_quantity(option: str, text: str, parse: Callable[[str], QuantityT]) -> QuantityT:
    """Parse an option's value with a parser from `netsim.core.units`.

    Raises:
        UsageError: The parser rejects the value.
    """
    from netsim.core.units import UnitError

    try:
        return parse(text)
    except UnitError as error:
        raise UsageError(f"invalid {option} {text}: expected {error.expected}") from None


def parse_seconds(option: str, text: str) -> float:
    """Parse a positive duration, such as `10m`, to seconds, or raise `UsageError`."""
    from netsim.core.time_units import PS_PER_S
    from netsim.core.units import parse_duration

    return parse_quantity(option, text, lambda x: parse_duration(x, positive=True)) / PS_PER_S


def choose_execution(jobs: int, dask: str | None, *, no_cache: bool, quiet: bool) -> Execution:
    """Return where to simulate. Unless `quiet`, standard error says when runs are reused."""
    from netsim.analysis.experiment.runner import Execution

    def report(reused: int, total: int) -> None:
        print_stderr(f"Reused {reused} of {total} runs from the cache; --no-cache simulates them.")

    return Execution(
        jobs=jobs, dask_address=dask, cache=not no_cache, on_reuse=None if quiet else report
    )
