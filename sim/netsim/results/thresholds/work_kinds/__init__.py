"""The kinds of work that a swarm does, each with its default checks and its time to settle.

`base` has the interface, and `requests`, `calls`, `sessions` and `background` implement it. The
code that judges runs or chooses their length asks all of `KINDS`, through the functions below.
"""

from netsim.results.records.run_record import RunRecord
from netsim.results.thresholds.work_kinds.background import AsynchronousCalls, Jobs
from netsim.results.thresholds.work_kinds.base import WorkKind
from netsim.results.thresholds.work_kinds.calls import Calls
from netsim.results.thresholds.work_kinds.requests import Requests
from netsim.results.thresholds.work_kinds.sessions import Sessions
from netsim.scenario.schema.root import Scenario

#: In the order of their verdicts.
KINDS: tuple[WorkKind, ...] = (Requests(), Sessions(), Jobs(), AsynchronousCalls(), Calls())


def needs_whole_warmup(scenario: Scenario) -> bool:
    """Return whether even a shortened run must keep the scenario's own warm-up."""
    return any(kind.needs_whole_warmup(scenario) for kind in KINDS)


def may_outlast_requests(scenario: Scenario) -> bool:
    """Return whether some work can take longer to settle than the latency of requests shows."""
    return any(kind.may_outlast_requests(scenario) for kind in KINDS)


def is_steady(scenario: Scenario) -> bool:
    """Return whether all work behaves alike in every second after the warm-up."""
    return all(kind.is_steady(scenario) for kind in KINDS)


def is_unsettled(record: RunRecord) -> bool:
    """Return whether a run shows trouble with some work that a shorter one could miss."""
    return any(kind.is_unsettled(record) for kind in KINDS)


def can_defer_load(scenario: Scenario) -> bool:
    """Return whether some work can wait until a peak is over."""
    return any(kind.can_defer_load(scenario) for kind in KINDS)


def find(place_kind: str) -> WorkKind | None:
    """Return the work that a kind of place or threshold refers to, if it refers to any."""
    return next((kind for kind in KINDS if kind.place_kind == place_kind), None)
