"""TCP constants from `data/tcp.yaml`, and the retransmission timeouts derived from them."""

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
    rto_max_ps: int
    syn_timeout_ps: int
    syn_retries: int
    port_probe_ps: int
    retries2: int
    time_wait_ps: int
    path_mtu_expiry_ps: int
    tls_hello_bytes: int
    tls_answer_bytes: int

    def rto_ps(self, srtt_ps: int, losses: int) -> int:
        """Return the TCP retransmission timeout for the smoothed round-trip time `srtt_ps`.

        The timeout doubles with each of `losses` consecutive losses, up to a maximum.
        """
        return min(self.rto_max_ps, (srtt_ps + self.rto_min_ps) << min(losses, 12))


@cache
def load_tcp_constants() -> TcpConstants:
    """Return the built-in TCP constants."""
    return TcpConstants(**extract_data_table_values(load_data_table("tcp.yaml")))
