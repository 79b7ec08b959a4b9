"""Names the cause of a call that needed a member of a replica set which could not serve it."""

from __future__ import annotations

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.results.records.failures import Mechanism
from netsim.simulation.dataplane.failures.failure import Failure
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.tables import NEVER
from netsim.simulation.dataplane.tables.failures import ConnectionPhase, Reason


def explain_wait_for_members(failure: Failure) -> NamedFailure | None:
    """Explain a request that a running member or proxy held, rejected or reset for its set."""
    call = failure.call
    reason = failure.row.reason
    use = call.client.member_use
    if use and reason == Reason.UNCONFIRMED:
        text = message("impact.unconfirmed", replica_set=use.access.replica_set)
        return failure.blame(CauseCode.MEMBER_LOST, use.access.replica_set, text)
    if use and reason == Reason.NO_PRIMARY:
        return _explain_failover(failure, use.access.replica_set)
    name = _find_set_behind_proxy(failure)
    if name and reason == Reason.TIED_TO_LOST_MEMBER:
        text = message(
            "impact.tied_connection", proxy=call.callee, caller=call.caller, replica_set=name
        )
        return failure.blame(CauseCode.DEAD_CONNECTION, name, text, Mechanism.DEAD_CONNECTION)
    if name and reason == Reason.RESET and failure.life.stopped_ps == NEVER:
        text = message("impact.lost_member", caller=call.callee, replica_set=name)
        return failure.blame(CauseCode.FAILOVER, name, text)
    return None


def explain_lost_member(failure: Failure, name: str) -> NamedFailure:
    """Explain a call to the replica set `name` that met no task, or one that did not serve."""
    call = failure.call
    needs_primary = failure.topology.scenario.replica_sets[name].mode == "primary"
    if needs_primary and not failure.history.has_primary(name, failure.time_ps):
        return _explain_failover(failure, name)
    is_established = failure.row.connection_phase == ConnectionPhase.ESTABLISHED
    if not (is_established and failure.life.lost_node):
        text = message("impact.lost_member", caller=call.caller, replica_set=name)
        return failure.blame(CauseCode.FAILOVER, name, text)
    if needs_primary:
        text = message("impact.old_primary", caller=call.caller, replica_set=name)
        return failure.blame(CauseCode.DEAD_CONNECTION, name, text, Mechanism.OLD_PRIMARY)
    text = message(
        "impact.dead_connection",
        caller=call.caller,
        service=call.callee,
        has_timeout=call.client.spec.timeout is not None,
    )
    return failure.blame(CauseCode.DEAD_CONNECTION, name, text, Mechanism.DEAD_CONNECTION)


def _explain_failover(failure: Failure, name: str) -> NamedFailure:
    text = message("impact.failover", replica_set=name)
    if failure.topology.scenario.replica_sets[name].mode == "multi-primary":
        text = message("impact.stalled_set", replica_set=name)
    return failure.blame(CauseCode.FAILOVER, name, text)


def _find_set_behind_proxy(failure: Failure) -> str | None:
    server = failure.call.server
    use = server.call_clients[0].member_use if server and server.call_clients else None
    return use.access.replica_set if use and use.access.is_tied else None
