"""What a release of Docker Engine refuses of a scenario; networks are asked of their drivers."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.scenario.engine_versions import get_engine_value, list_releases
from netsim.scenario.problems import PathTuple

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector


def check_releases(collector: ProblemCollector) -> None:
    """Words that the engines of the nodes do not know, or no longer."""
    scenario = collector.scenario
    running = {group: scenario.release(group) for group in scenario.nodes}
    old = [
        name
        for name in dict.fromkeys(running.values())
        if not get_engine_value("start_interval", name)
    ]
    for name, service in scenario.services.items():
        check = service.healthcheck
        if old and check is not None and "start_interval" in check.model_fields_set:
            collector.report_mismatch(
                ("services", name, "healthcheck", "start_interval"),
                "ENGINE",
                "no start_interval before Docker Engine 25.0",
                f"start_interval on {old[0]}",
                "leave it out, or set swarm.engine",
                of_key=True,
            )
    if scenario.cluster_store is None:
        return
    first = list_releases()[0]
    for group, release in running.items():
        if not release.startswith(first):
            path: PathTuple = (
                ("nodes", group, "engine") if scenario.nodes[group].engine else ("swarm", "engine")
            )
            collector.report_mismatch(
                path,
                "ENGINE",
                f"Docker Engine {first} beside cluster_store, which 23.0 took away",
                release,
            )
