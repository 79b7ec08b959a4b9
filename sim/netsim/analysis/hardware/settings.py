"""The changes that a search for hardware makes apart from nodes and machines."""

from __future__ import annotations

from functools import cached_property

from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.failures.bounds import BOUND_CAUSES
from netsim.analysis.goals.goal import Attainment
from netsim.analysis.goals.spares import find_damage
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.load_generator import edits_load_generator
from netsim.analysis.recommend.proposals.nodes import propose_larger_subnet
from netsim.analysis.recommend.search import Changes
from netsim.analysis.recommend.violations import Violations
from netsim.core.cause import get_cause_kind, has_trait
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.scenario.schema.root import Scenario

#: The changes that only the ladder makes.
SIZE_CHANGES = ("change.nodes", "change.cores", "change.machine")


class Shortfall(Violations):
    """The evidence of runs that steer, as an assessment for the search for settings."""

    @cached_property
    def unmet(self) -> list[Evidence]:
        """The evidence that these runs do not accept, the worst first."""
        missed = (each for each in self.evidence if not Confidence.STEER.accepts([each]))
        return sorted(missed, key=lambda each: each.severity, reverse=True)


def changes_size(change: ScenarioChange) -> bool:
    """Return whether a change adds workers, or makes nodes larger."""
    return any(step.code in SIZE_CHANGES for step in change.instructions)


def veto_setting(system: Scenario, change: ScenarioChange) -> Message | None:
    """The ladder alone sizes the nodes, and a plan changes only the swarm that exists."""
    if changes_size(change):
        return message("veto.not_sizing")
    if change.cli_additions:
        return message("veto.new_service")
    return message("veto.clients") if edits_load_generator(system, change.cli_overrides) else None


def evens_load(change: ScenarioChange) -> bool:
    """Return whether a change spreads the load more evenly, so that fewer nodes may sustain it."""
    kinds = ("replicas", *get_cause_kind("imbalance").proposals)
    return all(step.code.removeprefix("change.") in kinds for step in change.instructions)


def group_alike(changes: Changes) -> list[Changes]:
    """Return the changes of each kind together, the free ones first."""
    groups = map(tuple, group_by_key((x.instructions[0].code, x) for x in changes).values())
    return sorted(groups, key=lambda group: any(each.cost != "free" for each in group))


def lift_limits(swarm: Experiment) -> Changes:
    """Return the larger subnets without which a swarm's tasks or nodes lack addresses."""
    lifts: Changes = ()
    for network in _list_full_networks(swarm):
        lifted = swarm.with_changes(lifts)
        for change in propose_larger_subnet(lifted.system, network):
            if network not in _list_full_networks(lifted.with_changes([change])):
                lifts += (change,)
                break
    return lifts


def _list_full_networks(swarm: Experiment) -> list[str]:
    blocked = check_deployment(swarm)
    obstacles = blocked.obstacles if blocked else ()
    return list(dict.fromkeys(where for code, where in obstacles if code == "no_address"))


def can_hardware_help(found: Attainment) -> bool:
    """Return whether more or larger nodes could change what keeps a goal from being met."""
    worst = found.worst
    if not worst.runs:
        codes = {code for code, _ in worst.obstacles}
        return codes.isdisjoint(("data_lost", "no_majority")) and worst.status == "fail"
    if damage := find_damage(worst):
        is_overload = damage.code in BOUND_CAUSES or has_trait(damage.code, "queue", "overload")
        if worst.case_runs or not worst.missed or any(x.kind == "errors" for x in worst.missed):
            return is_overload or damage.code == "no_suitable_node"
    unmet = [check for check in worst.checks if check.status != "pass"]
    return any(x.margin is not None or x.kind in ("capacity", "backlog", "limit") for x in unmet)


def identify_change(change: ScenarioChange) -> str:
    """Return the path of the first value of `--set` that a change has."""
    return next(iter(change.cli_overrides))
