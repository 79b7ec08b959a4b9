"""The meter of each kind of work. The code that decides an event's outcome asks all of them."""

from __future__ import annotations

from netsim.results.impact.harm import Harm
from netsim.results.impact.jobs import JobMeter
from netsim.results.impact.meter import HarmMeter
from netsim.results.impact.sessions import SessionMeter
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place

#: If several kinds keep failing, the first names the outcome. A call that a request waits for
#: counts as that request, and an optional call may fail.
METERS = (
    HarmMeter("workload", Outcome.NO_RECOVERY),
    JobMeter("queue", Outcome.LOSES_JOBS),
    HarmMeter("async_call", Outcome.LOSES_CALLS),
    SessionMeter("session", None),
)


def measure_harms(record: RunRecord, index: int) -> dict[Place, Harm]:
    """Return the harm of the event at `index` at every place."""
    harms: dict[Place, Harm] = {}
    for meter in METERS:
        harms |= meter.measure_harms(record, index)
    return harms
