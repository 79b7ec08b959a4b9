"""Measures which flows keep their task under the equivalent of Docker's nftables rules.

    unshare -n python -m validation.balancing.nftables

It needs root and nft, and takes 16 minutes. The source predicts that every answer is true.
"""

from __future__ import annotations

import json
import socket
import time

from validation.balancing.lab import add_nftables_service, feed

VIP, OLD_TASK, NEW_TASK = "10.0.0.1", "10.1.0.1", "10.1.0.2"
#: Longer than conntrack keeps a UDP flow without replies, and than IPVS keeps a connection.
UDP_PAUSE_S, TCP_PAUSE_S = 33, 930


def is_delivered(sender: socket.socket, receiver: socket.socket) -> bool:
    """Return whether a byte from one socket arrives at the other."""
    receiver.settimeout(2)
    try:
        sender.send(b"x")
        return receiver.recv(1) == b"x"
    except OSError:
        return False


def main() -> None:
    """Open two flows to a task, replace the task in the rules, and use the flows again."""
    feed("ip -batch -", ["link set lo up", "addr add 10.2.0.1/8 dev lo"])
    add_nftables_service(VIP, [OLD_TASK])
    listener = socket.create_server((OLD_TASK, 80))
    client = socket.create_connection((VIP, 80))
    (server, _) = listener.accept()
    sender, old, new = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(3))
    old.bind((OLD_TASK, 80))
    new.bind((NEW_TASK, 80))
    sender.connect((VIP, 80))
    found = {"udp_arrives": is_delivered(sender, old)}
    feed("nft -f -", ["flush chain lb out"])
    add_nftables_service(VIP, [NEW_TASK])
    found["udp_keeps_removed_task"] = is_delivered(sender, old)
    found["tcp_keeps_removed_task"] = is_delivered(client, server)
    time.sleep(UDP_PAUSE_S)
    found["udp_moves_after_pause"] = is_delivered(sender, new)
    time.sleep(TCP_PAUSE_S - UDP_PAUSE_S)
    found["tcp_survives_pause"] = is_delivered(server, client) and is_delivered(client, server)
    print(json.dumps(found))


if __name__ == "__main__":
    main()
