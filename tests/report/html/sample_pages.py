"""One rendered page of each command."""

from __future__ import annotations

from collections.abc import Callable

from netsim.analysis.compare.diff import compare_results
from netsim.report.html.compare_page import render_comparison
from netsim.report.html.plan_page import render_plan
from netsim.report.html.sweep_page import render_sweep
from netsim.report.html.verify_page import render_verification
from tests.analysis.sample_results import make_plan, make_sweep, make_verification
from tests.report.simulated_results import simulate

ANALYSIS_PAGES: dict[str, Callable[[], str]] = {
    "plan": lambda: render_plan(make_plan()),
    "sweep": lambda: render_sweep(make_sweep()),
    "compare": lambda: render_comparison(
        compare_results(simulate("steady"), simulate("fault"), ("before", "after"))
    ),
    "verify": lambda: render_verification(make_verification()),
}
