"""Runs the conntrack and IPVS steps of a connection one at a time, for tests."""

from __future__ import annotations

from functools import partialmethod

from netsim.network.linux.conntrack import datagrams, layout, steps, timers
from tests.network.linux.conformance.timed_replay import ConntrackTestHarness


class ConntrackStepper(ConntrackTestHarness):
    """Conntrack and IPVS state with a method for each compiled step."""

    choose_destination = partialmethod(ConntrackTestHarness.call, steps.choose_destination)
    track_connection = partialmethod(
        ConntrackTestHarness.call, steps.create_conntrack_entries_for_syn
    )
    look_up_udp_flow = partialmethod(
        ConntrackTestHarness.call, datagrams.look_up_and_refresh_udp_flow
    )
    track_datagram = partialmethod(ConntrackTestHarness.call, datagrams.create_udp_flow_entries)
    establish_connection = partialmethod(ConntrackTestHarness.call, timers.establish_connection)
    send_request_through_ipvs = partialmethod(
        ConntrackTestHarness.call, steps.send_request_on_connection
    )
    refuse_connection = partialmethod(ConntrackTestHarness.call, timers.refuse_connection)
    reset_connection = partialmethod(ConntrackTestHarness.call, timers.reset_connection)
    expire_entries = partialmethod(ConntrackTestHarness.call, steps.expire_entries)

    def begin_connection(
        self,
        client: int,
        server: int,
        source: int,
        balancer_id: int,
        ports: tuple[int, int],
        now_ps: int,
    ) -> int:
        """Return the ID of a new flow. `ports` is the first ephemeral port and their number."""
        return int(
            self.call(steps.begin_connection, client, server, source, balancer_id, *ports, now_ps)
        )

    def end_connection(self, flow_id: int, now_ps: int, *, by_server: bool = False) -> None:
        """Close a connection. If the server closes first, the client's port is free at once."""
        closed_by = layout.CLOSED_BY_SERVER if by_server else layout.CLOSED_BY_CLIENT
        self.call(steps.end_connection, flow_id, now_ps, closed_by)
