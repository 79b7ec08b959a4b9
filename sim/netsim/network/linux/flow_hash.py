"""The hashes by which devices distinguish flows, and the choice among parallel links.

A packet carries all its hashes in one integer, its flow hash. From the low bits on, it holds the
hash of the connection's ports, of the two hosts of its first leg, and of the two ends of its
tunnel. The rest stands for `sk_txhash`, which each socket draws anew after a timeout
(tcp_write_timeout in net/ipv4/tcp_timer.c).

Only that last hash differs between the two directions, because Linux sorts addresses and ports
before it hashes them (__flow_hash_consistentify in net/core/flow_dissector.c).
"""

from netsim.network.linux.conntrack.keys import hash_pair

PORT_HASH_BITS, HOST_HASH_BITS, REHASH_COUNT_BITS = 31, 10, 6
PORT_HASH_MASK = (1 << PORT_HASH_BITS) - 1
HOST_HASH_MASK = (1 << HOST_HASH_BITS) - 1
REHASH_COUNT_MASK = (1 << REHASH_COUNT_BITS) - 1
SOCKET_SHIFT = PORT_HASH_BITS + 2 * HOST_HASH_BITS
HEADER_HASHES_MASK = (1 << SOCKET_SHIFT) - 1


class HashInput:
    """What the hash of a device depends on.

    `PORTS` are those of the connection. `SOCKET` is the inner hash, from which VXLAN also derives
    its outer source port. `HOSTS` are the two ends of a leg outside any overlay, and `TUNNEL_HOSTS`
    those of a leg through one. `CONTAINERS` are ends that have their own addresses on the wire.
    Such a connection has no tunnel, so it uses the same bits.
    """

    PORTS, SOCKET, HOSTS, TUNNEL_HOSTS = range(4)
    CONTAINERS = TUNNEL_HOSTS


def hash_hosts(key: int, first: int, second: int) -> int:
    """Hash the indexes of two nodes in either order. An external host is -1."""
    both = hash_pair(min(first, second) + 1, max(first, second) + 1)
    return hash_pair(key, both) >> 1 & HOST_HASH_MASK


def pack_host_hashes(key: int, source: int, entry: int, target: int) -> int:
    """Return the bits of a flow hash that depend on its nodes. Without a mesh, `entry` is -1."""
    first = hash_hosts(key, source, target if entry < 0 else entry)
    last = hash_hosts(key, source if entry < 0 else entry, target)
    return (last << HOST_HASH_BITS | first) << PORT_HASH_BITS


def add_container_hash(host_hashes: int, key: int, source: int, target: int) -> int:
    """Return a result of `pack_host_hashes` with the hash of two addresses as its `CONTAINERS`."""
    shift = PORT_HASH_BITS + HOST_HASH_BITS
    return host_hashes & ~(HOST_HASH_MASK << shift) | hash_hosts(key, source, target) << shift


def replace_host_hashes(connection_hash: int, host_hashes: int) -> int:
    """Return a connection's hash with another result of `pack_host_hashes`."""
    return connection_hash & ~(HEADER_HASHES_MASK - PORT_HASH_MASK) | host_hashes


def rehash_socket(connection_hash: int, is_server: int) -> int:
    """Return a connection's hash after a timeout at one end. It counts those of both ends."""
    shift = SOCKET_SHIFT + is_server * REHASH_COUNT_BITS
    count = ((connection_hash >> shift) + 1) & REHASH_COUNT_MASK
    return connection_hash & ~(REHASH_COUNT_MASK << shift) | count << shift


def get_packet_hash(connection_hash: int, is_server: int) -> int:
    """Return the flow hash of the packets that one end of a connection sends now."""
    count = connection_hash >> (SOCKET_SHIFT + is_server * REHASH_COUNT_BITS) & REHASH_COUNT_MASK
    return connection_hash & HEADER_HASHES_MASK | (2 * count + is_server) << SOCKET_SHIFT


def select_hash(flow_hash: int, hash_input: int) -> int:
    """Return the hash that a device with this `HashInput` computes for a packet."""
    if hash_input == HashInput.PORTS:
        return flow_hash & PORT_HASH_MASK
    if hash_input != HashInput.SOCKET:
        shift = PORT_HASH_BITS + HOST_HASH_BITS * (hash_input - HashInput.HOSTS)
        flow_hash = flow_hash >> shift & HOST_HASH_MASK
    return hash_pair(flow_hash, 0) >> PORT_HASH_BITS


def select_receive_hash(flow_hash: int, hash_input: int) -> int:
    """Return the hash that selects a receive queue. A flow keeps its queue after a timeout."""
    return select_hash(flow_hash, HashInput.PORTS if hash_input == HashInput.SOCKET else hash_input)


def select_parallel_link(device_hash: int, link_count: int, unused_mask: int = 0) -> int:
    """Return the index of the parallel link that a flow takes (modulo-N in RFC 2992).

    Links with a bit in `unused_mask` are left out, unless no other remains.
    """
    choice = device_hash >> 16  # The low bits select the receive queue.
    used_count = 0
    for index in range(link_count if unused_mask else 0):
        used_count += 1 - (unused_mask >> index & 1)
    if used_count == 0:
        return choice % link_count
    remaining = choice % used_count
    chosen = -1
    while remaining >= 0:
        chosen += 1
        remaining -= 1 - (unused_mask >> chosen & 1)
    return chosen


def select_rps_core(device_hash: int, core_count: int) -> int:
    """Return the CPU core to which Receive Packet Steering (RPS) sends a flow's packets."""
    return (device_hash >> 8) % core_count
