"""Combines a scenario's own findings, its limits and simulation warnings into one list."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message, message
from netsim.network.limits import PLACEMENT_RULES, Limit, check_limits
from netsim.network.model.entities import Model
from netsim.network.model.manager_distance import (
    compute_majority_round_trips_s,
    estimate_write_s,
    get_max_round_trip_s,
)
from netsim.network.model.required_ports import list_required_ports
from netsim.network.model.rescheduling import can_change_node
from netsim.results.docker_releases import list_docker_bug_findings
from netsim.results.finding_effects import settle_effects
from netsim.results.merged_findings import merge_findings
from netsim.results.metrics.calls import find_failing_calls
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.unmet_needs import find_unmet_needs
from netsim.results.unverified_events import find_unverified_events
from netsim.scenario.assumptions import Unknown
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.findings import Finding, get_finding_kind, load_finding_kinds, make_finding
from netsim.scenario.ignore_rules import drop_ignored_findings
from netsim.scenario.safety import (
    get_finding_keys,
    is_assumed_service,
)
from netsim.scenario.schema.external import GATEWAY_PRESETS
from netsim.scenario.schema.root import Scenario
from netsim.scenario.unknowns import list_unknowns

#: The sections of a scenario whose entries have names.
_SCENARIO_SECTIONS_KEYED_BY_NAME = (
    "services",
    "containers",
    "networks",
    "nodes",
    "load",
    "hypervisors",
    "replica_sets",
)
#: From this round trip between managers on, a real swarm scaled 4x slower.
MIN_DISTANT_ROUND_TRIP_S = 0.1


def collect_findings(
    model: Model, warnings: Iterable[Message] = (), measured: Iterable[Finding] = ()
) -> list[Finding]:
    """Return the errors, warnings and notes to report about a scenario, the most serious first.

    They come from the input files, the capacity limits and the simulation. Those that match the
    scenario's ignore rules are dropped, except for a limit that keeps the swarm from starting.
    So are those that depend on an assumed input. Findings that say the same are merged.
    Each has the effect that it has on the verdict of this model.

    Args:
        model: The model whose scenario and limits are reported.
        warnings: The warnings of a simulation of the model.
        measured: The findings that its runs have shown.
    """
    scenario = model.scenario
    unknowns = list_unknowns(scenario)
    findings = [each for each in scenario.list_current_findings() if each.kind.applies(unknowns)]
    if "nodes" not in unknowns:
        findings = [each for each in findings if not _is_ruled_out_by_nodes(model, each)]
    others = []
    for limit in check_limits(model):
        if limit.blocks_simulation:
            findings.append(convert_limit_to_finding(limit, scenario))
        elif _is_limit_known(limit, unknowns) and not _is_limit_warning_redundant(limit, scenario):
            others.append(convert_limit_to_finding(limit, scenario))
    others += [
        *list_docker_bug_findings(model),
        *find_unmet_needs(model),
        *_list_firewall_findings(model),
        *_list_egress_findings(model),
        *_list_distance_findings(model),
        *convert_warnings_to_findings(warnings, scenario),
        *measured,
    ]
    known = [each for each in others if each.kind.applies(unknowns)]
    findings += drop_ignored_findings(known, scenario.ignore_rules)
    findings = settle_effects(model, findings)
    return merge_findings(sorted(findings, key=lambda finding: finding.rank), scenario.endpoints)


def collect_run_findings(metrics: RunMetrics, warnings: Iterable[Message]) -> list[Finding]:
    """Return `collect_findings` for a result, including what only its runs have shown."""
    failing = find_failing_calls(metrics.model.scenario, metrics.records)
    unverified = find_unverified_events(metrics.model, metrics.records[0])
    measured = [*failing, *unverified, *_iter_final(metrics)]
    return collect_findings(metrics.measured_model, warnings, measured)


def _iter_final(metrics: RunMetrics) -> Iterator[Finding]:
    """Yield a finding for each limit that only the placement after the events reaches."""
    model = metrics.measured_model
    final = metrics.final_model
    if final is None or final.placement == model.placement:
        return
    unknowns = list_unknowns(model.scenario)
    known = {(x.id, x.key_path, x.status) for x in check_limits(model)}
    for limit in (each for rule in PLACEMENT_RULES for each in rule(final)):
        is_new = (limit.id, limit.key_path, limit.status) not in known
        if is_new and _is_limit_known(limit, unknowns):
            detail = message("limit.after_events", detail=limit.detail)
            later = limit.model_copy(update={"detail": detail, "allows_start": True})
            finding = convert_limit_to_finding(later, model.scenario)
            # Of the later placements, only that on the survivors of a lasting fault is judged.
            is_judged = metrics.surviving_model and metrics.surviving_model.down_nodes
            yield finding if is_judged else finding.with_effect("none")


def _is_limit_known(limit: Limit, unknowns: Collection[Unknown]) -> bool:
    """Return whether a limit is a problem. How near the load comes to one depends on all inputs."""
    is_guess = unknowns and "load" in get_finding_kind(limit.id).requires
    return limit.status == "exceeded" or (limit.status != "ok" and not is_guess)


def _is_ruled_out_by_nodes(model: Model, finding: Finding) -> bool:
    """Return whether a finding needs a task that can move, or one that cannot, and has none."""
    names = finding.subjects
    if finding.code == "pinned-service" and model.services.keys() >= set(names):
        return all(can_change_node(model, name) for name in names)
    if not (finding.kind.needs_other_node and names and model.services.keys() >= set(names)):
        return False
    hosts = {node for name in names for node in model.placement[name]}
    return len(hosts) == 1 and not any(can_change_node(model, name) for name in names)


def _list_firewall_findings(model: Model) -> list[Finding]:
    """Return a note if the swarm needs ESP, which rules for TCP and UDP ports do not allow."""
    scenario = model.scenario
    return [
        make_finding(
            "needs-esp",
            scenario.get_location(("networks", port.networks[0])),
            message("firewall.esp", networks=port.networks, port=scenario.swarm.data_path_port),
        )
        for port in list_required_ports(model)
        if port.traffic == "esp" and scenario.underlay.vpn is None
    ]


def _list_distance_findings(model: Model) -> list[Finding]:
    """Return a warning if a manager that can become the leader is far from a majority."""
    round_trips_s = compute_majority_round_trips_s(model)
    distant = [name for name, time_s in round_trips_s.items() if time_s >= MIN_DISTANT_ROUND_TRIP_S]
    if not distant or not model.scenario.has_swarm:
        return []
    farthest = max(distant, key=round_trips_s.__getitem__)
    round_trip_s = round_trips_s[farthest]
    is_equal = min(round_trips_s.values()) == round_trip_s
    max_s = get_max_round_trip_s()
    detail = message(
        "swarm.distant_managers",
        leader=None if is_equal else farthest,
        round_trip_s=round_trip_s,
        write_s=estimate_write_s(round_trip_s) if round_trip_s < max_s else None,
        max_round_trip_s=max_s,
    )
    return [
        make_finding("distant-managers", model.scenario.get_location(("fabric", "wan")), detail)
    ]


def _list_egress_findings(model: Model) -> list[Finding]:
    """Return a note if cloud machines call the internet, and the scenario does not say how."""
    scenario = model.scenario
    rented = [
        x.machine
        for x in scenario.nodes.values()
        if x.machine and not x.machine.startswith(("server/", "board/"))
    ]
    paths = {
        target.name: path
        for path, _, client in iter_clients(scenario)
        for target in client.to.members
        if scenario.is_on_internet(target.name)
    }
    if scenario.outside.nat_gateway or not (rented and paths):
        return []
    detail = message("modeling.public_addresses", services=list(paths))
    preset = next((name for name in GATEWAY_PRESETS if rented[0].startswith(name)), None)
    fix = message("modeling.fix_public_addresses", preset=preset)
    location = scenario.get_location(next(iter(paths.values())))
    return [make_finding("assumed-public-addresses", location, detail, fix)]


def _is_limit_warning_redundant(limit: Limit, scenario: Scenario) -> bool:
    """Return whether a limit check need not be reported to the user.

    That is so if a stack file warning already covers it, or if it is about the single switch of
    netsim's default network, or a risk to a service that netsim assumed.
    """
    if limit.status != "exceeded" and any(is_assumed_service(str(key)) for key in limit.key_path):
        return True
    if limit.id == "single-point.service":
        return ("single-replica", limit.where) in get_finding_keys(scenario) or (
            scenario.services[limit.where].replicas == 1
            and any(
                rule.code == "single-replica" and rule.service in (None, limit.where)
                for rule in scenario.ignore_rules
            )
        )
    return (limit.id, limit.where) == ("single-point.switch", "switch")


def convert_limit_to_finding(limit: Limit, scenario: Scenario) -> Finding:
    """Convert a limit that is exceeded, nearly reached or at risk to a warning or error."""
    path = limit.key_path
    finding = make_finding(limit.id, scenario.get_location(path), limit.detail, limit.fix)
    is_over = limit.max is not None and limit.used_at_load > limit.max
    # A count that depends on an assumed pool size is no proof that the limit is exceeded.
    is_certain = not limit.is_assumed
    harm = finding.harm
    if limit.blocks_simulation:
        harm = HarmLevel.CANNOT_SERVE
    elif limit.status == "near":
        harm = HarmLevel.LOST_RESERVE
    is_exceeded = finding.kind.group == "limit" and is_over and is_certain
    if limit.is_max_guessed:
        finding = finding.with_effect("prevents_pass")
    is_violated = is_exceeded or limit.max is None or limit.blocks_simulation
    is_load_known = limit.blocks_simulation or not scenario.is_load_assumed
    if finding.kind.group == "limit" and not (is_violated and is_load_known):
        finding = finding.with_effect("none")
    return finding.model_copy(
        update={
            "harm": harm,
            "severity": "error" if limit.status == "exceeded" else finding.severity,
            "subjects": path[1:2] if path[0] in _SCENARIO_SECTIONS_KEYED_BY_NAME else (),
            "is_exceeded_limit": is_exceeded and not limit.is_max_guessed,
        }
    )


def convert_warnings_to_findings(
    warnings: Iterable[Message], scenario: Scenario
) -> Iterator[Finding]:
    """Convert the warnings of a simulation to `Finding` objects, without duplicates.

    Warnings that differ only in their numbers are duplicates, because each run reports its own.
    """
    first_by_subject: dict[tuple[object, ...], Message] = {}
    for warning in warnings:
        names = (value for value in warning.params.values() if type(value) not in (int, float))
        first_by_subject.setdefault((warning.code, *names), warning)
    for warning in first_by_subject.values():
        codes = (
            code for code, kind in load_finding_kinds().items() if warning.code in kind.messages
        )
        yield make_finding(next(codes, warning.code), (scenario.source or "", 0), warning)
