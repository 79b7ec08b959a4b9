"""TCP constants from `data/tcp.yaml`."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table


@dataclass(frozen=True, slots=True)
class TcpConstants:
    """Timeouts and sizes of Linux's TCP implementation. `data/tcp.yaml` documents each field."""

    initial_window_packets: int
    unit_bytes: int
    send_buffer_bytes: int
    rto_min_ps: int
    tlp_least_ps: int
    delayed_ack_ps: int
    quick_acks: int
    reordering_packets: int
    rto_max_ps: int
    syn_timeout_ps: int
    syn_retries: int
    icmp_interval_ps: int
    icmp_burst: int
    neighbor_loss_ps: int
    arp_timeout_ps: int
    port_probe_ps: int
    retries2: int
    orphan_retries: int
    path_mtu_expiry_ps: int
    tls_hello_bytes: int
    tls_answer_bytes: int

    @property
    def give_up_ps(self) -> int:
        """The time until a connection whose data is never acknowledged fails: about 925 s."""
        waits_ps = (self.rto_min_ps << backoff for backoff in range(self.retries2 + 1))
        return sum(min(each, self.rto_max_ps) for each in waits_ps)


@cache
def load_tcp_constants() -> TcpConstants:
    """Return the built-in TCP constants."""
    return TcpConstants(**extract_data_table_values(load_data_table("tcp.yaml")))
