"""The wording of `netsim plan --load`, for the terminal and for the page to forward."""

from __future__ import annotations

import os
from collections.abc import Iterator

from netsim.analysis.plan.result import (
    OrderLine,
    PlanData,
    Purchase,
    PurchaseStep,
)
from netsim.core.file_patch import format_apply_command
from netsim.core.formatting import format_count, format_percent, format_rps, join_with_conjunction
from netsim.core.portability import quote_set_options
from netsim.core.stats.intervals import Estimate
from netsim.report.messages import render
from netsim.report.presentation.case_names import format_failure_condition
from netsim.report.presentation.defaults import list_default_notes
from netsim.report.presentation.matrix_figures import format_error_duration, format_failures
from netsim.report.presentation.phrases import drop_period, to_sentence
from netsim.report.text.forecast import name_tolerated_failures
from netsim.report.text.layout import format_section, wrap
from netsim.report.text.order import (
    build_order_table,
    describe_order,
    format_price,
    list_price_dates,
)
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    format_notes,
    replace_node_names,
)
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.scenario.goals import is_about_failures

PATCH_FILE = "plan.patch"
#: A step names this many of its changes, and the page this many assumptions. -v has them all.
MAX_NAMED_CHANGES, MAX_ASSUMPTIONS = 4, 2
#: The changes that the order stands for.
SIZE_CHANGES = ("change.nodes", "change.managers", "change.cores", "change.machine")
#: A lasting outage names this many of the services that it takes down.
MAX_NAMED_SERVICES = 2
_UNFINISHED_STAGES = {
    None: "The plan is not complete.",
    "calculated": "These steps are only calculated, and not verified.",
    "search": "These steps have passed the runs of the search, but are not verified.",
    "all_nodes": "These steps are verified only with all nodes up.",
}
_STAGE_TITLES = {
    "calculated": "Calculated, not yet verified",
    "search": "Candidate, not yet verified",
    "all_nodes": "Verified with all nodes up",
    "verified": "Verified",
}


class PurchaseText:
    """The sentences and tables of a plan for a load."""

    def __init__(self, plan: PlanData, purchase: Purchase) -> None:
        self.plan = plan
        self.purchase = purchase

    @property
    def goal(self) -> str:
        """The load and the failures that the plan is for."""
        goals = [name_tolerated_failures(self.plan)]
        goals.append("updates that fail no request" if self.plan.question.zero_downtime else "")
        conditions = f", with {' and '.join(filter(None, goals))}" if any(goals) else ""
        if conditions and (accepted := self.plan.question.accept):
            conditions += f", apart from an outage of {join_with_conjunction(accepted)}"
        return format_rps(self.purchase.load_rps) + conditions

    @property
    def question(self) -> str:
        """The question, for a reader who has not asked it."""
        current = format_rps(self.purchase.current_rps)
        now = "" if current == format_rps(self.purchase.load_rps) else f"The load is {current}. "
        if self.plan.question.cheapest:
            return f"{now}What is the cheapest swarm for {self.plan.scenario.name} at {self.goal}?"
        return f"{now}What does {self.plan.scenario.name} need for {self.goal}?"

    @property
    def verdict(self) -> tuple[str, str]:
        """A word such as PASS, and the answer."""
        purchase = self.purchase
        if self.plan.manifest.interrupted and self.plan.status != "pass":
            return "INTERRUPTED", _UNFINISHED_STAGES[purchase.stage]
        if self.plan.manifest.timed_out and self.plan.status != "pass":
            return (
                "INCONCLUSIVE",
                f"--max-time ended the search. {_UNFINISHED_STAGES[purchase.stage]}",
            )
        if self.plan.status == "pass":
            return "PASS", f"{self._summarize_steps()} Verified at {self.goal}."
        limit = drop_period(self._rename(render(purchase.limit))) if purchase.limit else ""
        if self.plan.status == "inconclusive":
            reason = f": {limit}" if limit else ""
            return "INCONCLUSIVE", f"The runs could not verify these steps{reason}."
        if purchase.event:
            text = (
                f"No plan helps {self._rename(format_failure_condition(purchase.event))}: {limit}."
            )
        elif self.plan.status == "fail":
            text = f"{to_sentence(limit)}"
        else:
            text = f"No plan reaches {format_rps(purchase.load_rps)}."
            text += f" No change or purchase lifts this limit: {limit}." if limit else ""
        if purchase.verified_rps:
            subject = "The steps reach" if purchase.steps else "The swarm sustains"
            reached = f"{subject} {format_rps(purchase.verified_rps)} with all nodes up."
            text = f"{reached} {text}" if purchase.event else f"{text} {reached}"
        return "FAIL", text

    def _summarize_steps(self) -> str:
        steps = self.purchase.steps
        cost = self.purchase.monthly_cost
        if cost is not None and cost < 0:
            today = self.purchase.current_monthly_cost
            share = f" ({format_percent(-cost / today, 2)})" if today else ""
            saved = f"{self._format_cost(-cost)} a month{share}"
            return f"It takes {format_count(len(steps), 'step')}, and saves {saved}."
        changes = sum(each.kind == "change" for each in steps)
        bought = sum(each.kind != "change" for each in steps)
        machines = sum(line.quantity for each in steps for line in each.order)
        others = sum(each.kind == "buy" and not each.order for each in steps)
        if not steps:
            is_saving = self.plan.question.cheapest
            return "No cheaper swarm was found." if is_saving else "Nothing has to change."
        if not bought:
            return f"It takes {format_count(changes, 'free change')}, and no purchase."
        free = f"{format_count(changes, 'free change')} and " if changes else ""
        price = (
            "at an unknown price" if cost is None else f"for {self._format_cost(cost)} more a month"
        )
        counts = {"new machine": machines, "other purchase" if machines else "purchase": others}
        purchases = " and ".join(format_count(n, noun) for noun, n in counts.items() if n)
        if canceled := sum(line.replaces.quantity for line in self._lines if line.replaces):
            purchases += f" in place of {canceled}"
        return f"It takes {free}{purchases}, {price}."

    def list_key_figures(self) -> Iterator[tuple[str, str, str]]:
        """Yield a label, a value and a detail for each tile."""
        purchase = self.purchase
        yield "Max load today", _format_max_load(purchase.max_rps), "with all nodes up"
        if purchase.steps:
            yield (
                "After the plan",
                _format_max_load(purchase.steps[-1].max_rps),
                "with all nodes up",
            )
        current = purchase.current_monthly_cost
        today = "" if current is None else f"today's nodes: {self._format_cost(current)}"
        if purchase.monthly_cost and purchase.new_monthly_cost is not None:
            today += f"; afterward: {self._format_cost(purchase.new_monthly_cost)}"
        if purchase.monthly_cost is None:
            yield "Added cost", "unknown", "the new hardware has no price"
        elif purchase.monthly_cost < 0:
            yield "Saving", f"{self._format_cost(-purchase.monthly_cost)} a month", today
        elif purchase.steps or self.plan.status == "pass":
            yield "Added cost", f"{self._format_cost(purchase.monthly_cost)} a month", today

    def list_targets(self) -> list[str]:
        """Return the thresholds that decide the max load."""
        return [each for each in self.plan.thresholds if not is_about_failures(each)]

    def describe_today(self) -> str:
        """Return today's max load, and what limits it."""
        purchase = self.purchase
        text = f"holds up to {_format_max_load(purchase.max_rps)}"
        if purchase.max_rps == Estimate(None):
            text = "has a max load that was not searched"
        if purchase.max_rps.value == 0:
            text = "fails at any load"
        elif purchase.max_rps.value:
            low, high = (format_rps(x or 0) for x in (purchase.max_rps.low, purchase.max_rps.high))
            text += f" ({low.removesuffix(' req/s')} to {high.removesuffix(' req/s')})"
            if purchase.max_rps.value < purchase.current_rps:
                text += f", which is below today's {format_rps(purchase.current_rps)}"
        cause = purchase.bottleneck
        return self._rename(f"{text}; the limit is {render(cause.message)}" if cause else text)

    def build_step_table(self, *, is_complete: bool = False) -> FormattedTable:
        """Return a row for each step."""
        rows: list[tuple[str, ...]] = []
        before: Estimate | None = self.purchase.max_rps
        for number, step in enumerate(self.purchase.steps, 1):
            old = _format_max_load(before).removesuffix(" req/s")
            load = f"{old} -> {_format_max_load(step.max_rps)}"
            action = f"{number}. {step.kind.capitalize()}"
            rows.append((action, self._describe_step(step, is_complete), load, self._price(step)))
            before = step.max_rps
        return FormattedTable(("Step", "What", "Max load, all nodes up", "Cost a month"), rows)

    def _describe_step(self, step: PurchaseStep, is_complete: bool) -> str:  # noqa: FBT001
        limit = len(step.changes) if is_complete else MAX_NAMED_CHANGES
        texts = [render(each) for each in step.changes[:limit]]
        if step.machine:
            texts[0] += f" ({step.machine})"
        if more := len(step.changes) - len(texts):
            texts.append(f"{more} more")
        text = to_sentence(join_with_conjunction(texts))
        if old := [each.replaces for each in step.order if each.replaces]:
            text += f" Then cancel the old {describe_order(old, self.plan.currency)}."
        if step.event:
            text += f" It is needed {format_failure_condition(step.event)}."
        if step.reason and step.kind == "save":
            text += f" {to_sentence(render(step.reason))}"
        elif step.reason:
            text += f" Otherwise, {render(step.reason)}."
        return self._rename(text)

    def build_order_table(self) -> FormattedTable:
        """Return a row for each kind of machine to buy."""
        return build_order_table(self._lines, self.plan.currency)

    @property
    def _lines(self) -> list[OrderLine]:
        return [each for step in self.purchase.steps for each in step.order]

    def list_order_notes(self) -> Iterator[str]:
        """Yield the totals, the date of the prices, and the alternative."""
        purchase = self.purchase
        if not self._lines:
            return
        if purchase.new_monthly_cost is not None:
            costs = purchase.current_monthly_cost or 0.0, purchase.new_monthly_cost
            yield "All nodes cost {} a month today, and {} afterward.".format(
                *map(self._format_cost, costs)
            )
        yield from list_price_dates(self._lines)
        if other := purchase.alternative:
            kind = "larger" if any(each.replaces for each in other.order) else "more"
            order = describe_order(other.order, self.plan.currency)
            cost = self._format_cost(other.monthly_cost)
            yield f"With {kind} nodes instead, {order} would add {cost} a month (calculated)."

    def _price(self, step: PurchaseStep) -> str:
        if step.kind == "change":
            return "free"
        cost = step.monthly_cost
        return "no price" if cost is None else f"{'+' * (cost >= 0)}{self._format_cost(cost)}"

    def build_failure_table(self) -> FormattedTable:
        """Return the worst loss of hardware, today and after the plan."""
        purchase = self.purchase
        stages = (
            ("Today", purchase.current_rps, purchase.worst_before),
            ("After the plan", purchase.verified_rps, purchase.worst_after),
        )
        rows: list[tuple[str, ...]] = [
            (f"{name}, at {format_rps(rps)}", *self._describe_failure(row))
            for name, rps, row in stages
            if row and rps
        ]
        return FormattedTable(("When", "Errors for", "Failed in 30 min", "Worst case"), rows)

    def _describe_failure(self, row: FailureImpact) -> tuple[str, str, str]:
        event = format_failure_condition(row).removeprefix("if ")
        if row.lost_data:
            event += f", and {join_with_conjunction(row.lost_data)} loses its data"
        elif row.is_ongoing and row.screening and row.screening.services_down:
            down = join_with_conjunction(row.screening.services_down, limit=MAX_NAMED_SERVICES)
            event += f", and nothing replaces {down}"
        figures = format_error_duration(row), format_failures(row, {})
        return figures[0].value, figures[1].value, self._rename(event)

    def list_assumptions(self) -> Iterator[str]:
        """Yield what could change the answer."""
        purchase = self.purchase
        yield "All workloads grow alike, and each request costs what it does today."
        if assumed := purchase.assumed:
            names = join_with_conjunction(assumed, limit=MAX_ASSUMPTIONS)
            yield f"netsim has assumed {names}. Measure them before you buy."
        yield from list_default_notes(Summary(assumptions=purchase.defaults))[:MAX_ASSUMPTIONS]
        if purchase.steps and not name_tolerated_failures(self.plan):
            yield "The plan leaves no room for a lost node. To add that, use --n-plus 1."
        if any(each.kind != "change" for each in purchase.steps):
            yield "The costs are for nodes only, without traffic, storage or discounts."

    def list_notes(self) -> Iterator[str]:
        """Yield the side effects of the steps, and what the patch cannot do."""
        steps = self.purchase.steps
        for number, step in enumerate(steps, 1):
            if not step.is_in_patch:
                values = list(step.set.items())
                shown = quote_set_options(dict(values[:MAX_NAMED_CHANGES]))
                more = " (plan.json has the rest)" if values[MAX_NAMED_CHANGES:] else ""
                yield (
                    f"The patch lacks step {number}. Make it by hand, and then state it in the "
                    f"scenario, or pass {shown}{more}."
                )
        notes = (note for step in steps for note in step.notes)
        yield from dict.fromkeys(self._rename(render(x)) for x in (*notes, *self.plan.notes))

    def render(self, report_path: str | None, *, verbose: bool) -> str:
        """Return the plan for the terminal."""
        steps = [wrap(self.describe_today(), "  Today      ")]
        for action, what, load, cost in self.build_step_table(is_complete=verbose).rows:
            price = cost if cost in ("free", "no price") else f"{cost} a month"
            steps += [wrap(what, f"  {action:<11}"), f"{'':13}Max load {load}; {price}"]
        order = self.build_order_table()
        failures = self.build_failure_table()
        notes = [*self.list_notes(), *self.list_assumptions()] if verbose else []
        word, sentence = self.verdict
        apply = ""
        if report_path and self.purchase.patch:
            path = os.path.join(os.path.dirname(report_path), PATCH_FILE)
            manual = [
                f"step {n}" for n, x in enumerate(self.purchase.steps, 1) if not x.is_in_patch
            ]
            lack = f", but it lacks {join_with_conjunction(manual)}" if manual else ""
            sentence += f" The patch is {path}{lack}."
            if self.purchase.patch_folder != os.curdir:
                apply = format_apply_command(path, self.purchase.patch_folder)
        elif self.purchase.patch:
            sentence += " To save the patch and a page to forward, use -o DIR."
        command = self.purchase.command
        return format_command_output(
            f"{self.plan.scenario.name}: plan for {self.goal}",
            format_section("PLAN", *steps),
            format_section("ORDER", order.format(), *map(wrap, self.list_order_notes())),
            format_section("WORST FAILURE", failures.format()),
            format_notes(notes or list(self.list_notes())),
            format_section("TO APPLY", f"  {apply}") if apply else "",
            format_section("TO VERIFY", f"  {command}") if verbose and command else "",
            verdict=(word, sentence),
            report_path=report_path,
        )

    def _format_cost(self, monthly_cost: float) -> str:
        return format_price(monthly_cost, self.plan.currency)

    def _rename(self, text: str) -> str:
        return replace_node_names(text, self.plan.hostnames)


def describe_stage(purchase: Purchase, currency: str | None) -> str:
    """Return a line for a plan that has reached a stage."""
    order = [line for step in purchase.steps for line in step.order]
    changes = (each for step in purchase.steps for each in step.changes)
    settings = [render(x) for x in changes if not (order and x.code in SIZE_CHANGES)]
    parts = [join_with_conjunction(settings, limit=MAX_NAMED_CHANGES)] if settings else []
    if order:
        cost = purchase.monthly_cost
        more = "less" if cost and cost < 0 else "more"
        price = "" if cost is None else f", for {format_price(abs(cost), currency)} {more} a month"
        parts.append(f"buy {describe_order(order, currency)}{price}")
    title = _STAGE_TITLES[purchase.stage or "calculated"]
    return f"{title}: {'; '.join(parts) or 'nothing has to change'}."


def _format_max_load(rps: Estimate | None) -> str:
    if rps is None or not (rps.value or rps.low):
        return "unknown" if rps is None or rps.value is None else format_rps(0)
    return format_rps(rps.value) if rps.value else f"over {format_rps(rps.low)}"
