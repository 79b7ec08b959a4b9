"""The wording of `netsim plan --growth`, for the terminal and the HTML report."""

from __future__ import annotations

import math
from collections.abc import Iterator
from datetime import date, timedelta

from netsim.analysis.plan.forecast import MAX_MONTHS
from netsim.analysis.plan.result import Forecast, ForecastStep, PlanData, Runway, add_months
from netsim.core.formatting import format_count, format_percent, format_rps, join_with_conjunction
from netsim.core.prices import format_money
from netsim.report.messages import render
from netsim.report.presentation.defaults import list_default_notes
from netsim.report.presentation.limits import format_factor, label_limit
from netsim.report.presentation.phrases import drop_period, format_max_load, to_sentence
from netsim.report.presentation.view import Verdict
from netsim.report.text.layout import format_section, format_table, wrap
from netsim.report.text.order import build_order_table, list_price_dates
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    format_notes,
    replace_node_names,
)
from netsim.results.schema.summary import Summary

MAX_LIMITS_SHOWN = 3
DAYS_PER_MONTH = 365.25 / 12
#: `strftime` would follow the locale.
_MONTH_NAMES = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec"


def name_tolerated_failures(plan: PlanData) -> str:
    """Return what may be down in a plan, such as "any 2 nodes down", or "" if nothing may."""
    count = plan.question.n_plus
    parts = []
    if count:
        parts.append(f"any {format_count(count, 'node')}")
    if plan.question.zone_down:
        parts.append("a zone")
    if plan.question.spine_down:
        parts.append("a spine")
    return f"{' or '.join(parts)} down" if parts else ""


class ForecastText:
    """The sentences and tables of a plan's forecast."""

    def __init__(self, plan: PlanData, forecast: Forecast) -> None:
        self.plan, self.forecast = plan, forecast
        self._today = forecast.today
        self._final = forecast.stages[-1]
        self.condition = name_tolerated_failures(plan) or "all nodes up"

    def render(self, report_path: str | None, *, verbose: bool) -> str:
        """Return the terminal output. `verbose` adds all limits, and each step's plain run."""
        figures = [
            (label, f"{value} ({detail})") for label, value, detail, _ in self.list_key_figures()
        ]
        steps = []
        for step in self.forecast.stages:
            when, change, cost, load, lasts, limit = self._format_step(step)
            price = f", {cost} per month" if step.monthly_cost is not None else ""
            details = f"Max load {load}{price}. Verified until: {lasts}. Next limit: {limit}."
            steps += [
                wrap(f"{when}: {change}"),
                wrap(details, "    "),
                f"    {step.command}" if verbose else "",
            ]
        limits: list[tuple[str, ...]] = [
            (
                label_limit(each),
                self._format_full(each.factor),
                self._format_full(each.node_down_factor),
            )
            for each in self.forecast.limits[: None if verbose else MAX_LIMITS_SHOWN]
        ]
        table = FormattedTable(("Resource", "All nodes up", "Worst node down"), limits)
        return format_command_output(
            self.header,
            format_section("FORECAST", format_table(figures)),
            format_section("WHAT RUNS OUT (calculated, without changes)", table.format()),
            format_section("STEPS (simulated)", *steps),
            format_section("ORDER", self.build_order_table().format()),
            format_notes(self.list_notes()),
            verdict=self.verdict[:2],
            report_path=report_path,
        )

    @property
    def header(self) -> str:
        """The scenario and the question."""
        rate = format_percent(self.forecast.growth.per_month)
        months = format_count(self.forecast.months, "month")
        growth = f"all workloads grow by {rate} a month for {months}"
        return f"{self.plan.scenario.name}: {growth} from {self.format_date(0)}"

    @property
    def verdict(self) -> Verdict:
        """The verdict, which agrees with the exit code."""
        today = self._today
        final = self._final
        steps = self.forecast.steps
        if today.status != "pass":
            text = f"The thresholds {'fail' if today.status == 'fail' else 'are undecided'} today."
        elif today.last_month == self.forecast.months:
            text = f"Without a change, the swarm lasts through {self._name_month(today.end_month)}."
        else:
            last = self._name_month(today.end_month)
            text = f"Without a change, the thresholds hold through {last}."
        if steps:
            count = format_count(len(steps), "step")
            text += f" With {count}, they hold through {self._name_month(final.end_month)}."
        if self.plan.manifest.interrupted:
            return Verdict("INTERRUPTED", text, "warning")
        if self.plan.manifest.timed_out:
            return Verdict("INCONCLUSIVE", f"{text} --max-time ended the plan there.", "warning")
        if final.end_month < self.forecast.months:
            text += f" No change was found for {self._name_month(final.end_month + 1)}."
        if is_fragile := today.single_points or (
            today.node_down and today.node_down.months.value == 0
        ):
            text += " Warning: one node crash can break them today."
        if self.plan.status == "found":
            return Verdict("PASS", text, "warning" if is_fragile else "good")
        return Verdict(
            self.plan.status.upper(), text, "bad" if self.plan.status == "fail" else "warning"
        )

    def list_key_figures(self) -> Iterator[tuple[str, str, str, str]]:
        """Yield the label, value, detail and status of each key figure."""
        forecast = self.forecast
        today = self._today
        end = forecast.load_rps * forecast.growth.compute_factor(forecast.months)
        yield (
            "Peak load today",
            format_rps(forecast.load_rps),
            f"{format_rps(end)} on {self.format_date(forecast.months)}",
            "",
        )
        for label, each in (
            ("Thresholds fail", today.capacity),
            (f"Fail with {self.name_node_down()}", today.node_down),
        ):
            if each:
                condition = (
                    self._rename(f"without {each.node}") if each.node else f"with {self.condition}"
                )
                after, by = self._describe_failure_time(each)
                detail = f"{by}max load {self._format_load(each)} {condition}"
                status = "fail" if each.months.value == 0 else ""
                yield label, after, detail, status
        if self._final.monthly_cost is not None:
            detail = f"{self._format_cost(today)} today" if forecast.steps else "unchanged"
            detail += ", with traffic" if self.plan.counts_traffic else ", nodes only"
            label = "Monthly cost after all steps" if forecast.steps else "Monthly cost"
            yield label, self._format_cost(self._final), detail, ""

    def build_step_table(self) -> FormattedTable:
        """Return a row for the current swarm and for each step."""
        columns = ("When", "Change", "Cost per month", "Max load", "Verified until", "Next limit")
        return FormattedTable(columns, [*map(self._format_step, self.forecast.stages)])

    def build_order_table(self) -> FormattedTable:
        """Return the machines of each step, with its date and its sum."""
        tables = [build_order_table(x.order, self.plan.currency) for x in self.forecast.stages]
        rows = [
            (self._format_step(step)[0], *row)
            for step, table in zip(self.forecast.stages, tables, strict=True)
            for row in table.rows
        ]
        return FormattedTable(("When", *tables[0].columns), rows)

    def name_node_down(self) -> str:
        """Name the crashes behind `node_down`, which leaves out those that fail at any load."""
        fatal = join_with_conjunction(self.forecast.today.single_points, "or", limit=2)
        return self._rename(f"a node other than {fatal} down") if fatal else "a node down"

    def list_notes(self) -> Iterator[str]:
        """Yield the risks that the steps leave, and the caveats."""
        if nodes := self._final.single_points:
            names = self._rename(join_with_conjunction(nodes, "or", limit=3))
            yield f"If {names} crashes, requests fail at any load, because nothing can replace it."
        last = self.forecast.months
        left = self._final.capacity.months.value
        if self.plan.status == "found" and left is not None and left < last + 1:
            yield f"Month {last} leaves almost no headroom. Use --months to plan beyond it."
        if self.forecast.steps and not name_tolerated_failures(self.plan):
            yield "The steps are for all nodes up. With --n-plus 1, they also allow for a crash."
        if self._today.status == "fail" and self._today.limit:
            yield self._rename(f"Today, {render(self._today.limit).removesuffix('.')}.")
        if self.forecast.steps and self._final.monthly_cost is None:
            yield (
                'The cost is unknown. It needs a "machine" or "price" for each node group.'
                if self._today.monthly_cost is None
                else "The final cost is unknown, because the new hardware has no price."
            )
        yield from list_price_dates([x for step in self.forecast.steps for x in step.order])
        yield from list_default_notes(Summary(assumptions=self.forecast.defaults))
        notes = (note for step in self.forecast.steps for note in step.notes)
        yield from dict.fromkeys(map(render, (*notes, *self.plan.notes)))

    def format_date(self, month: int) -> str:
        """Return the date of a month of the plan, such as `2 Aug 2030`."""
        day = add_months(self.forecast.start, month)
        return f"{day.day} {_format_month(day)}"

    def _name_month(self, month: int) -> str:
        return f"{self.format_date(month)} (month {month})"

    def _describe_failure_time(self, runway: Runway) -> tuple[str, str]:
        """Return the last date on which a max load is enough, and the one by which it is not."""
        if runway.months.high == 0:
            return "today", ""
        passing = min(math.floor(runway.months.low or 0), MAX_MONTHS)
        if runway is self._today.capacity and self._today.end_month < self.forecast.months:
            passing = max(0, self._today.end_month)  # The plain runs decide, as in the verdict.
        after = f"after {self.format_date(passing)}" if passing else "possibly today"
        if runway.months.low and not passing:
            after = "after today"
        if runway.months.high is None or runway.months.high > MAX_MONTHS:
            return after, ""
        return after, f"by {self.format_date(max(passing + 1, math.ceil(runway.months.high)))}; "

    def _format_step(self, step: ForecastStep) -> tuple[str, ...]:
        limit = step.bottleneck.message if step.bottleneck else step.limit
        if step is self._today:
            when = "Today"
        elif step.month:
            when = f"By {self.format_date(step.month)}"
        else:
            when = "Now"
        return (
            when,
            to_sentence(join_with_conjunction(map(render, step.changes)) or "no change"),
            self._format_cost(step),
            self._format_load(step.capacity),
            "-" if step.last_month is None else self.format_date(step.last_month),
            drop_period(self._rename(render(limit))) if limit else "none found",
        )

    def _format_load(self, runway: Runway) -> str:
        return format_max_load(runway.factor.map_increasing(lambda x: x * self.forecast.load_rps))

    def _format_cost(self, step: ForecastStep) -> str:
        return format_money(step.monthly_cost, self.plan.currency)

    def _format_full(self, factor: float | None) -> str:
        if not factor:
            return "-" if factor is None else "outage"
        months = self.forecast.growth.count_months(factor) or 0
        if months > MAX_MONTHS:
            return f"after {format_count(MAX_MONTHS // 12, 'year')} ({format_factor(factor)})"
        day = self.forecast.start + timedelta(days=months * DAYS_PER_MONTH)
        return f"{_format_month(day) if months else 'today'} ({format_factor(factor)})"

    def _rename(self, text: str) -> str:
        return replace_node_names(text, self.plan.hostnames)


def _format_month(day: date) -> str:
    return f"{_MONTH_NAMES.split()[day.month - 1]} {day.year}"
