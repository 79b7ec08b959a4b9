"""The wording of `netsim compare --try`, for the terminal, Markdown and the HTML report."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from netsim.analysis.compare.option_result import OptionComparisonData, OptionEffect
from netsim.core.formatting import (
    format_bit_rate,
    format_count,
    format_duration,
    format_number,
    format_percent,
    join_with_conjunction,
)
from netsim.core.prices import format_money
from netsim.core.stats.intervals import Estimate
from netsim.report.messages import render
from netsim.report.presentation.failure_matrix import describe_client_impact
from netsim.report.presentation.parts import INCOMPLETE, describe_missing_parts
from netsim.report.presentation.phrases import format_max_load
from netsim.report.presentation.unknowns import name_assumed
from netsim.report.text.layout import format_section, join_sections, wrap
from netsim.report.text.markdown import escape_markdown, format_markdown_list, format_markdown_table
from netsim.report.text.page import FormattedTable, format_command_output, format_notes
from netsim.report.text.sweep_answer import name_metric
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.scenario.findings import get_finding_kind

#: The table of stages leaves out smaller shares of today's network CPU.
_MIN_STAGE_SHARE = 0.005
#: Fewer CPUs would get an exponent.
_MIN_CPUS = 0.001
#: An interval that is more lopsided is given by its ends.
_MAX_ASYMMETRY = 2


def render_options_text(
    comparison: OptionComparisonData, report_path: str | None = None, *, verbose: bool = False
) -> str:
    """Render a comparison of options for the terminal. `verbose` adds the stages and settings."""
    return format_command_output(
        describe_header(comparison),
        format_section("OPTIONS", build_table(comparison).format(), wrap(explain(comparison))),
        format_section(
            "COST", build_cost_table(comparison).format(), wrap(explain_cost(comparison))
        ),
        format_section("WHAT TO DO", *(wrap(each, "  - ") for each in list_steps(comparison))),
        format_section("IF A NODE CRASHES", build_failover_table(comparison).format()),
        format_section("STAGES", build_stage_table(comparison).format()) if verbose else "",
        format_section("SETTINGS", build_settings_table(comparison).format()) if verbose else "",
        format_notes(list_notes(comparison)),
        verdict=describe_verdict(comparison),
        report_path=report_path,
    )


def render_options_markdown(comparison: OptionComparisonData) -> str:
    """Render the table and the notes for the summary page of a CI job."""
    notes = [*list_steps(comparison), *list_notes(comparison)]
    paragraphs = [
        f"## netsim compare: {escape_markdown(describe_header(comparison))}",
        format_markdown_table(*build_table(comparison)),
        escape_markdown(explain(comparison)),
        format_markdown_table(*build_cost_table(comparison)),
        escape_markdown(explain_cost(comparison)),
        format_markdown_list(notes),
    ]
    return join_sections(*paragraphs) + "\n"


def describe_header(comparison: OptionComparisonData) -> str:
    """Return the scenario's name and the number of runs."""
    options = format_count(len(comparison.options), "option")
    return f"{comparison.scenario}: {options}, {format_count(comparison.runs, 'paired run')} each"


def describe_verdict(comparison: OptionComparisonData) -> tuple[str, str]:
    """Return DONE, and the decision on each option with its cost."""
    if comparison.missing_parts:
        return INCOMPLETE, describe_missing_parts(comparison.missing_parts)
    sentences = [_decide(comparison, option) for option in _list_applied(comparison)]
    if comparison.failures:
        failures = join_with_conjunction(comparison.failures, limit=2)
        sentences.insert(0, f"Today's swarm already fails {failures}.")
    if refused := [option.name for option in comparison.options if option.reason]:
        sentences.append(f"{join_with_conjunction(refused)} cannot apply.")
    return "DONE", " ".join(sentences)


def _decide(comparison: OptionComparisonData, option: OptionEffect) -> str:
    if option.new_failures:
        failures = join_with_conjunction(option.new_failures, limit=2)
        return f"Do not use {option.name}: it fails {failures}."
    effects = ["makes no threshold fail", _state_cost(comparison, option)]
    text = " and ".join(filter(None, effects))
    if not option.findings:
        return f"You can use {option.name}: it {text}."
    findings = join_with_conjunction(option.findings, limit=2)
    return f"Resolve {findings} before you use {option.name}. It {text}."


def _state_cost(comparison: OptionComparisonData, option: OptionEffect) -> str:
    """Return a clause on the CPUs that an option costs or saves, or "" if that is in doubt."""
    change = option.cpus_change
    if change.value is None or (change.low or 0) * (change.high or 0) <= 0:
        return ""
    verb = "costs" if change.value > 0 else "saves"
    cpus = f"{_format_cpus(abs(change.value))} of {format_number(comparison.cpus)} CPUs"
    cost = option.monthly_cost_change and option.monthly_cost_change.value
    if not cost:
        return f"{verb} {cpus}"
    money = format_money(abs(cost), comparison.currency)
    return f"{verb} {cpus} ({'-' if cost < 0 else '+'}{money} a month)"


def _format_cpus(cpus: float) -> str:
    return format_number(cpus, 2) if cpus >= _MIN_CPUS else f"{cpus:.6f}".rstrip("0").rstrip(".")


def build_cost_table(comparison: OptionComparisonData) -> FormattedTable:
    """Build a table of each option's CPUs, money and findings. Stored results may lack them."""
    if comparison.cpus is None or not _list_applied(comparison):
        return FormattedTable((), [])
    format_cost = partial(format_money, currency=comparison.currency)
    options = _list_applied(comparison)
    busy = f"{format_number(comparison.busy_cpus.value)} of {format_number(comparison.cpus)}"
    cells = {"Busy CPUs": [busy, *(_format_change(x.cpus_change, _format_cpus) for x in options)]}
    if comparison.monthly_cost is not None:
        costs = (_format_change(x.monthly_cost_change or Estimate(), format_cost) for x in options)
        cells["Per month"] = [format_cost(comparison.monthly_cost), *costs]
    cells["New findings"] = ["", *(str(len(x.findings) or "none") for x in options)]
    names = ["today", *(option.name for option in options)]
    return FormattedTable(("Option", *cells), list(zip(names, *cells.values(), strict=True)))


def explain_cost(comparison: OptionComparisonData) -> str:
    """Return what the money stands for, or how to get it."""
    if not build_cost_table(comparison).rows:
        return ""
    if comparison.monthly_cost is None:
        return "For the cost in money, give each node group a price."
    return "CPU time counts at its share of a node's price. The bill changes only with the nodes."


def list_steps(comparison: OptionComparisonData) -> list[str]:
    """Say what the operator must do for each option."""
    return [f"{x.name}: {render(step)}" for x in comparison.options for step in x.steps]


def _list_applied(comparison: OptionComparisonData) -> list[OptionEffect]:
    return [option for option in comparison.options if option.reason is None]


def build_table(comparison: OptionComparisonData) -> FormattedTable:
    """Build the table with a row for today, and one for the changes of each option."""
    cells = {}
    options = _list_applied(comparison)
    if comparison.network_cpu_s.value:
        cells["Network CPU per request"] = [
            format_duration(comparison.network_cpu_s.value),
            *(_format_change(x.network_cpu_change_s, format_duration) for x in options),
        ]
    for metric, latency_s in comparison.latencies_s.items():
        cells[name_metric(metric).replace(" latency of", " of")] = [
            format_duration(latency_s.value),
            *(_format_change(x.latency_changes_s[metric], format_duration) for x in options),
        ]
    ratios = [_format_ratio(option.max_load_ratio) for option in options]
    if comparison.max_load_rps:
        cells["Max load"] = [format_max_load(comparison.max_load_rps), *ratios]
    elif comparison.goodput_bps:
        cells["Throughput"] = [format_bit_rate(comparison.goodput_bps.value), *ratios]
    names = ["today", *(option.name for option in options)]
    return FormattedTable(("Option", *cells), list(zip(names, *cells.values(), strict=True)))


def _format_ratio(ratio: Estimate) -> str:
    change = ratio.map_increasing(lambda each: each - 1)
    return _format_change(change, lambda share: format_percent(share, 2))


def _format_change(change: Estimate, format_size: Callable[[float], str]) -> str:
    """Format a change as `+245 µs (±4 µs)`, or as `no change` with the largest possible one."""

    def format_signed(value: float) -> str:
        return f"{'-' if value < 0 else '+'}{format_size(abs(value))}"

    value, low, high = change.value, change.low, change.high
    if value is None:
        if low is not None:
            return f"{format_signed(low)} or more"
        return "unknown" if high is None else f"{format_signed(high)} or less"
    if low is None or high is None:
        return format_signed(value)
    if low == high == 0:
        return "no change"
    if low <= 0 <= high:
        return f"no change (±{format_size(max(-low, high))})"
    near, far = sorted((value - low, high - value))
    if far > _MAX_ASYMMETRY * near:
        ends = (format_signed(end).removeprefix("+") for end in (low, high))
        return f"{format_signed(value)} ({' to '.join(ends)})"
    return f"{format_signed(value)} (±{format_size(far)})"


def explain(comparison: OptionComparisonData) -> str:
    """Return what the table's figures mean."""
    sentences = ['"No change" has the largest that is possible. Intervals cover the noise (95%).']
    if comparison.cpus is not None:
        sentences.append("For CPU time, they also cover faster and slower hosts.")
    if comparison.network_cpu_s.value:
        sentences.append(f"Network CPU is the mean along the path of {comparison.workload}.")
    if calculated := [option.name for option in comparison.options if option.is_calculated]:
        names = join_with_conjunction(calculated)
        sentences.append(f"For {names}, the max load is calculated from the utilizations.")
    return " ".join(sentences)


def list_notes(comparison: OptionComparisonData) -> list[str]:
    """Say why an option cannot apply or does harm, and which stages it adds and removes."""
    notes = []
    for option in comparison.options:
        if option.reason:
            notes.append(f"{option.name} cannot apply: {render(option.reason).rstrip('.')}.")
        notes += _explain_harm(option)
        changes = {"adds": option.added_stages, "removes": option.removed_stages}
        clauses = [f"{verb} {join_with_conjunction(x)}" for verb, x in changes.items() if x]
        if clauses:
            notes.append(f"{option.name} {', and '.join(clauses)}.")
    if comparison.unknowns:
        notes.append(f"This depends on {name_assumed(Summary(unknowns=comparison.unknowns))}.")
    return notes


def _explain_harm(option: OptionEffect) -> list[str]:
    sentences = []
    if option.lost_vips:
        services = join_with_conjunction(option.lost_vips, limit=3)
        sentences.append(f"no VIP balances the calls to {services}, so each client picks a task.")
    sentences += [
        f"netsim check reports {code}: {get_finding_kind(code).title}." for code in option.findings
    ]
    if option.failure_cause:
        sentences.append(f"requests fail because {render(option.failure_cause.message)}.")
    if option.bottleneck:
        sentences.append(f"the bottleneck is: {render(option.bottleneck.message)}.")
    return [f"With {option.name}, {each}" for each in sentences]


def build_stage_table(comparison: OptionComparisonData) -> FormattedTable:
    """Build a table of the CPU time that each option adds to a request, by stage."""
    least_s = _MIN_STAGE_SHARE * (comparison.network_cpu_s.value or 0.0)
    rows: list[tuple[str, ...]] = []
    for option in comparison.options:
        kinds = dict.fromkeys(option.added_stages, "added")
        kinds |= dict.fromkeys(option.removed_stages, "removed")
        for stage, change_s in sorted(option.stage_changes_s.items(), key=lambda x: -abs(x[1])):
            if stage in kinds or abs(change_s) > least_s:
                change = _format_change(Estimate(change_s), format_duration)
                rows.append((option.name, stage, change, kinds.get(stage, "")))
    return FormattedTable(("Option", "Stage", "CPU per request", "Path"), rows)


def build_failover_table(comparison: OptionComparisonData) -> FormattedTable:
    """Build a table of what a node's crash does to clients, today and with each option."""
    rows: list[tuple[str, ...]] = [
        (option.name, change.before.target, *map(_describe_crash, (change.before, change.after)))
        for option in comparison.options
        if (change := option.failover)
    ]
    return FormattedTable(("Option", "Node", "Today", "With the option"), rows)


def _describe_crash(row: FailureImpact) -> str:
    failed = row.failed
    if failed.value is None:
        return "not simulated"
    if not row.errors_for_s.value:
        return describe_client_impact(row)
    spread = f" (±{failed.high - failed.value:,.0f})" if failed.high is not None else ""
    return f"{describe_client_impact(row)}, {failed.value:,.0f} failed{spread}"


def build_settings_table(comparison: OptionComparisonData) -> FormattedTable:
    """Build a table of the arguments with which other commands simulate each option."""
    rows: list[tuple[str, ...]] = [
        (option.name, flag, f"{path}={value}")
        for option in comparison.options
        for flag, values in (("--add", option.additions), ("--set", option.changes))
        for path, value in values.items()
    ]
    return FormattedTable(("Option", "Argument", "Value"), rows)
