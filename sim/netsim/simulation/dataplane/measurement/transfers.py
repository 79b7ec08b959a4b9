"""Finds the requests and responses that are on the wire.

A request lasts from its first byte to its last, so it is in progress even if no worker has it.
"""

from __future__ import annotations

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.tables import ConnectionRow, TcpStream

#: After more retransmission timeouts in a row, the peer is taken to be gone.
MAX_TIMEOUTS_OF_LIVE_TRANSFER = 3


def is_server_transferring(memory: DataPlaneMemory, conn_ids: Int64Array) -> bool:
    """Return whether a part of a request has arrived on some connections, or a response is due."""
    connections = memory.view_table("connections", ConnectionRow)[conn_ids]
    is_open = (connections["reference_count"] > 0) & (connections["is_closed"] == 0)
    sockets = (connections[end][is_open] for end in ("client_socket", "server_socket"))
    stream_ids = np.concatenate([each["stream_id"] for each in sockets])
    streams = memory.view_table("tcp_streams", TcpStream)[stream_ids[stream_ids != NULL_ROW_INDEX]]
    has_begun = (streams["is_server_to_client"] == 1) | (streams["received_offset"] > 0)
    is_live = streams["consecutive_rto_count"] <= MAX_TIMEOUTS_OF_LIVE_TRANSFER
    return bool((_has_message(streams) & has_begun & is_live).any())


def read_received_bytes(memory: DataPlaneMemory) -> dict[int, int]:
    """Return what has arrived of each stream that has a message on its way, by the stream's key."""
    streams = memory.view_table("tcp_streams", TcpStream)
    busy = streams[_has_message(streams)]
    return dict(zip(busy["entity_key"].tolist(), busy["received_offset"].tolist(), strict=True))


def _has_message(streams: npt.NDArray[np.void]) -> npt.NDArray[np.bool_]:
    """Tell which streams have a request or a response that has not arrived in full."""
    is_used = (streams["reference_count"] > 0) & (streams["is_bulk"] == 0)
    has_message: npt.NDArray[np.bool_] = is_used & (streams["transfers"]["head"] != NULL_ROW_INDEX)
    return has_message
