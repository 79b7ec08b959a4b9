"""Proposes changes that could reduce the impact of a fault or operation.

The catalog lists the causes that each change addresses. `PROPOSERS` has a function for each such
change, which receives the scenario and the cause's `where`, and yields the change if it applies.
The functions are in `updates`, `discovery`, `callers`, `services`, `nodes`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION as TARGET_UTILIZATION
from netsim.analysis.advice.catalog import list_changes_for_cause
from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.change import can_scale as can_scale
from netsim.analysis.advice.change import change_memory_limit as change_memory_limit
from netsim.analysis.advice.change import change_node_count as change_node_count
from netsim.analysis.advice.change import change_replicas as change_replicas
from netsim.analysis.advice.change import propose_more_nodes as propose_more_nodes
from netsim.analysis.advice.change import round_up_to_odd as round_up_to_odd
from netsim.analysis.advice.client_settings import list_callers_of as list_callers_of
from netsim.analysis.advice.client_settings import propose_dead_connection_detection
from netsim.analysis.advice.health_checks import propose_fixes_for_check_timeouts
from netsim.analysis.advice.jobs import propose_safer_job_delivery
from netsim.analysis.advice.remedies.callers import (
    propose_call_timeouts,
    propose_client_retries,
    propose_no_retries,
    propose_retries_until_restarted,
)
from netsim.analysis.advice.remedies.discovery import (
    propose_faster_polling,
    propose_proxy_vip,
    propose_resolving_again,
)
from netsim.analysis.advice.remedies.nodes import (
    propose_another_node,
    propose_fewer_placement_constraints,
    propose_larger_subnet,
    propose_lower_cpu_reservation,
    propose_more_managers,
    propose_more_replicas_per_node,
    propose_unblocking_traffic,
)
from netsim.analysis.advice.remedies.services import (
    propose_higher_memory_limit,
    propose_more_connections,
    propose_second_replica,
    propose_spare_replicas,
    propose_standby,
)
from netsim.analysis.advice.remedies.updates import (
    propose_graceful_shutdown,
    propose_healthcheck,
    propose_longer_healthcheck_start_period,
    propose_longer_stop_grace_period,
    propose_one_task_at_a_time,
    propose_serving_after_sigterm,
    propose_start_first,
    propose_stop_first,
)
from netsim.analysis.advice.replica_sets import propose_faster_failover
from netsim.analysis.advice.sessions import (
    propose_faster_pings,
    propose_reconnect_jitter,
    propose_unlimited_reconnects,
)
from netsim.analysis.experiment.steady_state import get_peak_rates as get_peak_rates
from netsim.core.cause import Cause
from netsim.core.messages import Message as Message
from netsim.core.messages import message as message
from netsim.core.time_units import PS_PER_S as PS_PER_S
from netsim.network.build import build_model as build_model
from netsim.network.demand import compute_min_cpus as compute_min_cpus
from netsim.network.limits.max_connections import find_connection_cap as find_connection_cap
from netsim.results.schema.causes import ExplainedEvent
from netsim.scenario.call_graph import iter_calls as iter_calls
from netsim.scenario.call_graph import resolve_target_to_endpoint as resolve_target_to_endpoint
from netsim.scenario.fan_out import list_used_endpoints as list_used_endpoints
from netsim.scenario.overrides import to_yaml_text as to_yaml_text
from netsim.scenario.problems import PathTuple as PathTuple
from netsim.scenario.problems import ScenarioError as ScenarioError
from netsim.scenario.problems import format_key_path as format_key_path
from netsim.scenario.programs import identify_endpoint as identify_endpoint
from netsim.scenario.programs import parse_image_version as parse_image_version
from netsim.scenario.replica_sets import find_replica_set_of as find_replica_set_of
from netsim.scenario.safety import NODE_BOUND_STORAGE as NODE_BOUND_STORAGE
from netsim.scenario.safety import get_storage as get_storage
from netsim.scenario.safety import is_assumed_service as is_assumed_service
from netsim.scenario.safety import is_data_store as is_data_store
from netsim.scenario.schema.client import RetrySpec as RetrySpec
from netsim.scenario.schema.events import parse_service_update as parse_service_update
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import Healthcheck as Healthcheck
from netsim.scenario.schema.services import ServiceSpec as ServiceSpec
from netsim.scenario.schema.services import estimate_startup_ps as estimate_startup_ps
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP as DISCOVERY_ONLY_AT_STARTUP
from netsim.scenario.schema.work import CallSpec as CallSpec

PROPOSERS: dict[str, Callable[[Scenario, str], Iterator[ScenarioChange]]] = {
    "change.proxy_vip": propose_proxy_vip,
    "change.start_first": propose_start_first,
    "change.stop_first": propose_stop_first,
    "change.one_at_a_time": propose_one_task_at_a_time,
    "change.healthcheck": propose_healthcheck,
    "change.start_period": propose_longer_healthcheck_start_period,
    "change.tolerant_check": propose_fixes_for_check_timeouts,
    "change.grace_period": propose_longer_stop_grace_period,
    "change.serve_after_sigterm": propose_serving_after_sigterm,
    "change.graceful_shutdown": propose_graceful_shutdown,
    "change.retry_until_restarted": propose_retries_until_restarted,
    "change.subnet": propose_larger_subnet,
    "change.open_firewall": propose_unblocking_traffic,
    "change.remove_constraints": propose_fewer_placement_constraints,
    "change.replicas_per_node": propose_more_replicas_per_node,
    "change.cpu_reservation": propose_lower_cpu_reservation,
    "change.resolve_again": propose_resolving_again,
    "change.poll_faster": propose_faster_polling,
    "change.client_options": propose_dead_connection_detection,
    "change.call_timeouts": propose_call_timeouts,
    "change.no_retries": propose_no_retries,
    "change.retries": propose_client_retries,
    "change.connections": propose_more_connections,
    "change.faster_failover": propose_faster_failover,
    "jobs.set_options": propose_safer_job_delivery,
    "sessions.add_pings": propose_faster_pings,
    "sessions.keep_reconnecting": propose_unlimited_reconnects,
    "sessions.add_delay": propose_reconnect_jitter,
    "change.replicas": propose_second_replica,
    "change.spare_replicas": propose_spare_replicas,
    "change.memory_limit": propose_higher_memory_limit,
    "change.standby": propose_standby,
    "change.managers": propose_more_managers,
    "change.nodes": propose_another_node,
}


def propose_remedies(scenario: Scenario, code: str, where: str) -> Iterator[ScenarioChange]:
    """Yield the changes that the catalog lists for the code of a cause, in its order."""
    for name in list_changes_for_cause(code):
        yield from PROPOSERS[name](scenario, where)


def has_safe_remedy(scenario: Scenario, cause: Cause) -> bool:
    """Return whether a cause has a remedy that is safe and adds no entry to the scenario."""
    changes = propose_remedies(scenario, cause.code, cause.where)
    return any(each.is_allowed(scenario) and not each.cli_additions for each in changes)


def choose_cause_to_fix(event: ExplainedEvent) -> Cause | None:
    """Return what kept the swarm from recovering if that has remedies, or else the first cause."""
    lasting = event.outcome_cause
    if (
        lasting
        and event.cause
        and (lasting.code, event.cause.code) == ("backlog", "stale_backends")
    ):
        return event.cause  # Requests to an unused address pile up until they time out.
    return lasting if lasting and list_changes_for_cause(lasting.code) else event.cause
