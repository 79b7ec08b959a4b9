"""Sizes the nodes that `fix` or a recommendation adds: today's machines, upward."""

from __future__ import annotations

from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.goals.goal import Goal
from netsim.analysis.goals.spares import NPlus
from netsim.analysis.hardware.offers import offer_more_nodes
from netsim.analysis.hardware.search import HardwareSearch
from netsim.analysis.recommend.change import ScenarioChange, count_additions, join_changes
from netsim.core.messages import Message, message

#: A search takes about as much work as this many verdicts.
VERDICTS_PER_SEARCH = 4


def size_more_nodes(runner: Runner, spares: NPlus, swarm: Experiment) -> ScenarioChange | None:
    """Return the nodes that a swarm lacks at its load, with their replicas, if they are enough.

    If a search would take long, the size is the calculated one, and the caller's runs
    are its first test. The caller seeks the other settings.
    """
    offers = offer_more_nodes(swarm.system)
    search = HardwareSearch(swarm, Goal(runner, spares), [offers], veto=_veto_other_settings)
    calculated = search.calculate()
    candidates = [calculated, search.calculate_next()]
    if isinstance(calculated.swarm, Experiment) and not check_deployment(calculated.swarm):
        _, rule = runner.prepare(calculated.swarm, Confidence.DECIDE)
        work_s = VERDICTS_PER_SEARCH * rule.min_runs * runner.estimate_run_work_s(calculated.swarm)
        if work_s <= VERDICTS_PER_SEARCH * runner.allowances.experiment_s:
            candidates = [search.best] if search.run() else []
    bought = (x for x in candidates if x and x.size.list_purchases(swarm.system))
    return next((join_changes(each.list_changes(swarm.system)) for each in bought), None)


def _veto_other_settings(change: ScenarioChange) -> Message | None:
    return None if count_additions(change) else message("veto.not_sizing")
