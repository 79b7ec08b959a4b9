"""Finds gRPC calls that last so long that the server rejects their client's keepalive pings."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.schema.client_presets import load_client_preset
from netsim.scenario.schema.root import Scenario

#: The server closes the connection at this ping (gRFC A8, MAX_PING_STRIKES + 1).
FATAL_PING_NUMBER = 3
_SERVER_OPTION = "permit_keepalive_time"


def find_rejected_pings(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each client whose mean call lasts for too many early pings."""
    for path, caller, client in iter_clients(scenario):
        keepalive = client.connection.keepalive
        preset = load_client_preset(client.client) if client.client else {}
        if not (keepalive and preset.get("strikes_out")):
            continue
        default = preset["options"][_SERVER_OPTION]["default"]
        if keepalive.interval >= parse_duration(client.client_options.get(_SERVER_OPTION, default)):
            continue
        for target in client.to.members:
            time_ps = _estimate_silence_ps(scenario, target.name)
            if time_ps > FATAL_PING_NUMBER * keepalive.interval:
                detail = message(
                    "scenario.rejected_pings",
                    caller=caller,
                    callee=target.name,
                    interval_s=keepalive.interval / PS_PER_S,
                    time_s=time_ps / PS_PER_S,
                )
                yield make_finding("rejected-pings", scenario.get_location(path), detail)


def _estimate_silence_ps(scenario: Scenario, name: str) -> int:
    """Return the mean time that the slowest route of a callee works on a request by itself."""
    if name in scenario.external:
        return scenario.external[name].response_time.mean
    spec = scenario.endpoints.get(name)
    if spec is None:
        return 0
    own = spec.work
    works = [own, *(route.work for route in getattr(spec, "routes", {}).values())]
    return max((x.cpu or own.cpu).mean + (x.io_wait or own.io_wait).mean for x in works)
