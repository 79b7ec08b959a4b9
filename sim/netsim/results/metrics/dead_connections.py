"""Finds clients that kept sending requests over a connection whose server was gone."""

from __future__ import annotations

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.results.records.run_record import RunRecord


def find_dead_connection_used_after(record: RunRecord, time_ps: int) -> Cause | None:
    """Return a `Cause` if a request waited on a connection to a dead server after `time_ps`.

    The cause's `where` is the service or container to which the connection led. Returns None if
    there was no such request.
    """
    for name, endpoint in record.endpoints.items():
        if any(task.dead_connection_used_at_ps > time_ps for task in endpoint.tasks.values()):
            text = message("impact.dead_connection", service=name)
            return Cause(code=CauseCode.DEAD_CONNECTION, where=name, message=text)
    return None
