"""The report of each kind of answer."""

from __future__ import annotations

from functools import singledispatch

from netsim.analysis.compare.option_result import OptionComparisonData
from netsim.analysis.fix.result import FixData
from netsim.report.html.compare_page import render_comparison
from netsim.report.html.page import render_page
from netsim.report.html.plan_page import render_plan
from netsim.report.html.run_page import render_run
from netsim.report.html.sweep_page import render_sweep
from netsim.report.html.verify_page import render_verification
from netsim.report.text import compare_options, fix


def render_options(comparison: OptionComparisonData) -> str:
    """Return the report of `netsim compare --try`."""
    return render_page(
        "compare_options.html.j2", {}, comparison=comparison, wording=compare_options
    )


def render_fix(data: FixData) -> str:
    """Return the report of `netsim fix`."""
    return render_page("fix.html.j2", {}, fix=data, wording=fix)


@singledispatch
def render_document(document: object) -> str:
    """Return the report of a run or of any other answer, by its type."""
    raise TypeError(f"a {type(document).__name__} has no report")


render_document.register(render_run)
render_document.register(render_comparison)
render_document.register(render_options)
render_document.register(render_fix)
render_document.register(render_plan)
render_document.register(render_sweep)
render_document.register(render_verification)
