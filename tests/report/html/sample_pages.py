"""One rendered page of each command."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import netsim
from benchmarks.realistic_swarms import generate_yaml
from netsim.analysis.compare.diff import compare_results
from netsim.analysis.inputs.loading import loads
from netsim.report.html.compare_page import render_comparison
from netsim.report.html.plan_page import render_plan
from netsim.report.html.run_page import render_run
from netsim.report.html.sweep_page import render_sweep
from netsim.report.html.verify_page import render_verification
from tests.analysis.sample_results import make_plan, make_sweep, make_verification
from tests.answers import get_default_answer
from tests.report.simulated_results import simulate

ANALYSIS_PAGES: dict[str, Callable[[], str]] = {
    "plan": lambda: render_plan(make_plan()),
    "sweep": lambda: render_sweep(make_sweep()),
    "compare": lambda: render_comparison(
        compare_results(simulate("steady"), simulate("fault"), ("before", "after"))
    ),
    "verify": lambda: render_verification(make_verification()),
}

_ROOT = Path(__file__).parents[3]
_STACKS = _ROOT / "tests/data/slowdowns"


def _render_large_swarm() -> str:
    """Render 400 services and 10,000 tasks, from a run that is only long enough to fill a page."""
    return render_run(
        netsim.run(loads(generate_yaml("large") + "duration: 200ms\nwarmup: 0s\n"), runs=1)
    )


REALISTIC_PAGES: dict[str, Callable[[], str]] = {
    "quickstart": lambda: render_run(get_default_answer("quickstart")),
    "market": lambda: render_run(netsim.run(_STACKS / "market/swarm.yaml", effort="quick")),
    "forecast": lambda: render_plan(
        netsim.plan(_ROOT / "scenarios/capacity/growth.yaml", growth=(0.08, "month"))
    ),
    "large-swarm": _render_large_swarm,
    "video-sweep": lambda: render_sweep(
        netsim.sweep(_STACKS / "video/sweep.yaml", overrides={"duration": "4s"}, cache=False)
    ),
}
