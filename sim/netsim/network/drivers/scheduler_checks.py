"""Checks that the IPVS schedulers which a scenario names are built in or installed."""

from __future__ import annotations

from netsim.network.drivers.overlay import DIRECT_SERVER_RETURN_OPTION, has_direct_return
from netsim.network.linux.ipvs.registry import SchedulerError, iter_scheduler_names
from netsim.scenario.problems import PathTuple, suggest_valid_names
from netsim.scenario.schema.ipvs import IPVS_SCHEDULERS
from netsim.scenario.validation.collector import ProblemCollector


def check_ipvs_scheduler_settings(collector: ProblemCollector) -> None:
    """Report unknown schedulers in services and in updates of services."""
    scenario = collector.scenario
    if not scenario.swarm.uses_ipvs:
        _check_nftables(collector)
    used: dict[PathTuple, object] = {
        ("services", name): service.ipvs.scheduler for name, service in scenario.services.items()
    }
    for index, operation in enumerate(scenario.operations):
        for name, update in (operation.update or {}).items():
            ipvs = update.get("ipvs")
            if isinstance(ipvs, dict):
                used["operations", index, "update", name] = ipvs.get("scheduler", "rr")
    for service_path, scheduler in used.items():
        if scheduler in IPVS_SCHEDULERS:  # Skips the slow search for plug-ins.
            continue
        path = (*service_path, "ipvs", "scheduler")
        try:
            known = list(iter_scheduler_names())
        except SchedulerError as error:
            collector.report(path, "BAD_SCHEDULER", f"cannot load a scheduler plug-in: {error}")
            continue
        if scheduler not in known:
            help = suggest_valid_names(scheduler, known) or f"valid schedulers: {', '.join(known)}"
            collector.report(path, "BAD_VALUE", f'unknown IPVS scheduler "{scheduler}"', help)


def _check_nftables(collector: ProblemCollector) -> None:
    help = 'remove it, or remove "swarm.firewall_backend"'
    for name, service in collector.scenario.services.items():
        if service.ipvs.changed_fields:
            text = "a swarm on nftables has no IPVS"
            collector.report(("services", name, "ipvs"), "UNSUPPORTED", text, help, of_key=True)
    for name, network in collector.scenario.networks.items():
        if has_direct_return(network):
            path = ("networks", name, "options", DIRECT_SERVER_RETURN_OPTION)
            text = "direct server return on nftables is not modeled"
            collector.report(path, "UNSUPPORTED", text, help, of_key=True)
