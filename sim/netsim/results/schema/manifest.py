"""The `scenario` and `manifest` sections: how a result was produced and how to reproduce it."""

from __future__ import annotations

from decimal import Decimal
from typing import Any, Literal

from netsim.core.messages import Message
from netsim.core.portability import quote_arguments
from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel
from netsim.scenario.cluster_options import ClusterOptions


class ScenarioIdentity(ResultModel):
    """The scenario that was simulated."""

    name: str
    """The name of the scenario."""
    sha256: str
    """SHA-256 hash of the scenario's text, including overrides, in hexadecimal."""


class RunCommand(ResultModel):
    """The arguments of `netsim run` that reproduce the result exactly."""

    file: str | None
    """The scenario file, as it was given. Null if the scenario did not come from a file."""
    merged_files: tuple[str, ...] = ()
    """The further stack files that were given after `file`."""
    set: dict[str, Any]
    """The `--set` overrides: YAML values by key path."""
    add: dict[str, Any]
    """The `--add` overrides: YAML values by key path."""
    load: str | None
    """The `--load` factor, such as `3x`. Null if the load was not scaled."""
    load_rps: float | None = None
    """The same load as a rate, if `--load` gave one in place of an assumed load."""
    nodes: str | None = None
    """The value of `--nodes`, such as `3x4`. Null if it was not given."""
    seed: int
    """The value of `--seed`."""
    runs: int | None
    """The value of `--runs`. Null if the simulation stopped early, which `--runs` would prevent."""
    first_run: int = 1
    """The value of `--first-run`."""
    engine: str
    """The value of `--engine`."""
    effort: str
    """The value of `--effort`."""
    failure_matrix: bool | None = None
    """True for `--failure-matrix`, false for `--no-failure-matrix`, and null for neither."""
    events: tuple[str, ...] = ()
    """The values of `--event`."""
    ignore_limits: bool
    """Whether `--ignore-limits` was given."""

    @property
    def has_failure_matrix(self) -> bool:
        """Whether the command asks for the failure matrix, explicitly or by default."""
        return self.effort != "verdict" if self.failure_matrix is None else self.failure_matrix

    def list_input_arguments(self) -> list[str]:
        """Return the files and the options that describe the system and its load."""
        args = [self.file or "FILE", *self.merged_files]
        for flag, overrides in (("--add", self.add), ("--set", self.set)):
            for path, value in overrides.items():
                args += [flag, f"{path}={value}"]
        args += ClusterOptions.parse(self.nodes).list_arguments()
        if load := self._format_load():
            args += ["--load", load]
        return args

    def format_for_shell(self) -> str:
        """Return the complete command line, quoted for the user's shell."""
        args = ["netsim", "run", *self.list_input_arguments()]
        for option in ("seed", "runs", "engine", "effort"):
            if (setting := getattr(self, option)) is not None:
                args += [f"--{option}", str(setting)]
        if self.first_run > 1:
            args += ["--first-run", str(self.first_run)]
        if self.failure_matrix is False:
            args.append("--no-failure-matrix")
        elif self.failure_matrix and not self.events:
            args.append("--failure-matrix")
        for event in self.events:
            args += ["--event", event]
        if self.ignore_limits:
            args.append("--ignore-limits")
        return quote_arguments(*args)

    def _format_load(self) -> str | None:
        """Return the value of `--load`. With a factor, an assumed load would stay assumed."""
        # A rate would undo the overrides that hold a workload at its peak, or leave it out.
        if self.load_rps is None or any(path.startswith("load") for path in self.set):
            return self.load
        return f"{Decimal(repr(self.load_rps)).normalize():f}/s"


class PrecisionReport(ResultModel):
    """The outcome of adding runs until the confidence intervals were narrow enough."""

    target: float
    """The requested half-width of the confidence intervals, as a fraction of the value."""
    achieved: RoundedFloat | None
    """The relative half-width of the least precise metric. Null if nothing was measured."""
    metric: str | None
    """The path of the least precise metric, such as `workloads.users.latency_s.p99`."""
    stopped_by: Literal["precision", "max_runs", "max_time", "no_data", "decided"]
    """The reason why no more runs were added. `decided` means that a large scenario got fewer or
    shorter runs than it specifies, because these decided all thresholds."""
    runs_at_checks: list[int]
    """The number of completed runs each time the precision was checked."""


class Totals(ResultModel):
    """All runs that the answer depends on, whether they were simulated or came from the cache."""

    runs: int
    """Their number."""
    events: int
    """The number of times that a packet or job used a resource in them."""


class Manifest(ResultModel):
    """How the result was produced."""

    seed: int
    """The random seed."""
    runs: int
    """The number of completed runs."""
    engine: str
    """The engine: `fast`, `checked`, `reference`, `flow`, or `swarm` if there is no load."""
    versions: dict[str, str]
    """The versions of netsim, Python and the libraries that affect the numbers."""
    build: str | None = None
    """Differs whenever netsim's code or data differs. Null in results of earlier releases."""
    finding_codes: str = ""
    """The findings that this build can report, separated by spaces."""
    wall_s: RoundedFloat
    """The wall-clock time of the runs. This is the only value that differs on a repeat."""
    simulated_s: RoundedFloat
    """The simulated time, summed over all runs."""
    events: int
    """The number of times that a packet or job used a resource, summed over all runs."""
    confidence_level: float
    """The level of all confidence intervals, from 0 to 1."""
    interval_method: Literal["t_interval", "batch_means"]
    """A t interval across several runs, or batch means within a single run."""
    totals: Totals | None = None
    """The scenario's own runs and those of the analysis. Null for a run from user code."""
    work_s: RoundedFloat | None = None
    """The CPU time of the answer on a reference machine, computed from counts of what it did."""
    budget_s: RoundedFloat | None = None
    """The limit on `work_s`. It grows with the swarm, and by what the verdict takes beyond half of
    it. Null for `--effort verdict`."""
    open_work_s: RoundedFloat = 0.0
    """About how much more work `--effort full` would take."""
    interrupted: bool = False
    """Whether the simulation was stopped before its last run."""
    timed_out: bool = False
    """Whether `--max-time` ended the answer. `summary.skipped_steps` has what is missing."""
    long_runs_reason: Message | None = None
    """Why the runs of a large scenario kept their full length."""
    command: RunCommand | None = None
    """The command that reproduces the result."""
    precision: PrecisionReport | None = None
    """Null unless a target precision was requested or the simulation stopped early."""
