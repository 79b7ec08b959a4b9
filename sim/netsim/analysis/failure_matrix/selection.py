"""Chooses the cases that are simulated, and the workloads that each of them needs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import zip_longest
from typing import TypeVar

from netsim.analysis.experiment.cases import Case
from netsim.analysis.failure_matrix.screening import Prediction
from netsim.network.model.entities import Model
from netsim.results.thresholds.failure_matrix import does_threshold_cover_case
from netsim.scenario.fan_out import RequestFanOut
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.targets import list_targets
from netsim.scenario.thresholds import Threshold

_Item = TypeVar("_Item")


def rank_cases(predictions: Mapping[Case, Prediction], wanted: Sequence[Threshold]) -> list[Case]:
    """Return the cases in the order in which they deserve a simulation.

    The kinds take turns, except for the long drain, which is last. Within a kind, the worst cases
    alternate with the most doubtful. Cases that one of the `wanted` thresholds covers come first.
    """

    def rank_kind(kind: str) -> list[Case]:
        worst = sorted(
            (x for x in predictions if x.description.kind == kind),
            key=lambda case: predictions[case].rank,
        )
        busy = [x for x in worst if "utilization" in predictions[x].screening.doubts]
        busy.sort(key=lambda case: -predictions[case].screening.utilization)
        doubtful = busy + [x for x in worst if predictions[x].screening.doubts]
        return _interleave([worst, list(dict.fromkeys(doubtful))])

    def rank_demand(case: Case) -> tuple[bool, bool]:
        covering = [each for each in wanted if does_threshold_cover_case(each, case.description)]
        return not any("." in each.name for each in covering), not covering

    cases = _interleave(map(rank_kind, ("node", "update", "zone"))) + rank_kind("drain")
    return sorted(cases, key=rank_demand)


def _interleave(lists: Iterable[Sequence[_Item]]) -> list[_Item]:
    return list(dict.fromkeys(x for each in zip_longest(*lists) for x in each if x is not None))


class WorkloadReach:
    """The services that the requests of each workload can reach."""

    def __init__(self, model: Model, requests_by_workload: Mapping[str, float]) -> None:
        """Follow the calls of the workloads, which cause the given rates of requests and calls."""
        self._scenario, self._requests = model.scenario, requests_by_workload
        self._reached = {
            name: {load.from_.partition(".")[0]}.union(
                *(
                    RequestFanOut(model.scenario, target, load.from_, load.route).order
                    for target in list_targets(load.to)
                )
            )
            for name, load in model.scenario.load.items()
            if name in requests_by_workload
        }

    def list_untouched(self, names: Sequence[str]) -> tuple[str, ...]:
        """Return the workloads that have nothing to do with these services and nodes.

        If that is true of all, the smallest is not returned, because a run needs some load.
        """
        if any(find_replica_set_of(self._scenario, name) for name in names):
            return ()
        untouched = [name for name, reached in self._reached.items() if reached.isdisjoint(names)]
        if untouched and len(untouched) == len(self._reached):
            untouched.remove(min(untouched, key=self._requests.__getitem__))
        return tuple(untouched)

    def compute_share_without(self, workloads: Sequence[str]) -> float:
        """Return the share of all requests and calls that is left without some workloads."""
        total = sum(self._requests.values())
        return 1 - sum(self._requests[name] for name in workloads) / total if total else 1.0
