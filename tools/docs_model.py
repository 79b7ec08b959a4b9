"""Generates `docs/model.md` from the data files: `python -m tools.record pages`."""

from __future__ import annotations

from collections.abc import Iterable

from netsim.core.data_files import load_data_table
from netsim.network.devices.base import Devices, Direction, list_stage_names_of_devices
from netsim.network.drivers.base import Driver
from netsim.network.drivers.registry import (
    BUILT_IN_DRIVERS,
    PREDEFINED_NETWORKS,
    get_network_driver,
)
from netsim.network.linux.host_profile import (
    BUILT_IN_PROFILES,
    STAGE_DESCRIPTIONS,
    StageCost,
    load_profile,
)
from netsim.scenario.schema.networks import NetworkSpec

INTRODUCTION = """\
# Model reference

This page lists the CPU cost of each packet stage, the protocol constants, the behavior of each
network driver, and the simplifications of the model. It is generated from netsim's data files by
`python -m tools.record pages`.

## Stages

A packet passes a sequence of stages, such as a bridge or VXLAN encapsulation. The kernel handles
packets in socket buffers (skbs). With segmentation offload, one skb holds up to 64 KiB and becomes
several packets on the wire. For one skb, a stage takes:

```text
fixed + per packet x wire packets + per byte x payload bytes
```

- Stages before the NIC run in the sender's thread.
- Stages after the NIC run in softirq on the CPU of the receive queue, with priority over threads.
- `tcp.recv` and `udp.recv` run in the receiver's thread.
- `nic.tx` and `switch` are links. They take the packet size over the link rate, plus queueing.
- `wire`, `irq.moderation` and `core.wake` are delays that use no resource.
"""

RESOURCES = """\
## Resources and queues

Queues are first in, first out unless the table says otherwise.

| Resource | What waits | Capacity |
|---|---|---|
| `NODE/cpuK` | Softirq work first; then threads, which share 3 ms slices (EEVDF) | Unlimited |
| `NODE/NIC.rxK` | Packets in a receive queue | The ring size, then drops |
| `NODE/backlogK` | Skbs that RPS has steered to this CPU | `netdev_max_backlog`, then drops |
| `NODE/NIC.tx` | Skbs to transmit | TCP Small Queues; qdisc size, then drops |
| `switch/NODE` | Skbs at the port to a node (cut-through after one packet) | Buffer, tail drop |
| `switch/fabric` | Skbs at the backplane, if `fabric.rate` is set | Buffer, tail drop |
| `switch/RACK.upK`, `switch/RACK.downK` | Skbs between a leaf and spine K | Buffer, tail drop |
| `switch/SITE.wan` | Skbs from a site to the other sites | Buffer, tail drop |
| `NODE/NIC.txK`, `switch/NODE/K` | Skbs on link K of a bond | As for a single link |
| `HYPERVISOR/NIC.tx`, `switch/HYPERVISOR` | Skbs at the NIC that guests share | As for a node |
| `TASK/workers` | Requests and datagrams | Listen queue or receive buffer, then drops |

A task has 10,000 workers unless `work.workers` is set, which in practice means no limit.
"""

INITIAL_STATE = """\
## Initial state

By default (`start: steady`), a run begins in the state that the load of t = 0 leads to after a long
time without faults. The warm-up then only has to fill the queues. With `start: cold`, the services
have just been deployed: there are no connections, and every round robin is at the head of its list.
`validation/balancing` compares the two with each other and with Linux.

| State | With a steady start |
|---|---|
| A workload's pool | All connections are open, past TLS and slow start, and are used in a random \
order. |
| A pool that grows on demand | It has as many connections as the highest concurrency of an hour, \
or of the time for which it keeps them. Only the queueing at a lasting hot spot counts, so a pool \
can still grow. |
| Age of a connection | Evenly spread up to `requests` or `max_age`. |
| Conntrack, IPVS, NAT ports and TIME_WAIT | They hold the connections that were closed in the \
last 120 s. In a full table, entries expire at an even rate. |
| Round robin, if connections are never replaced | The connections are where the last update has \
put them, which can be [uneven](findings/aligned-round-robin.md). |
| Order of backends | Random, and the same on all nodes. |
| Round robin of a VIP, if they are replaced | Each node has moved on by the connections of one \
day. `just_updated` brings the nodes [closer together](applications.md#remove-a-hot-spot). |
| Round robin of the routing mesh, if they are replaced | Each node is at a random position. \
It is the same on all \
nodes if a `round-robin` load balancer serves only this port's new connections, and clients do \
not reuse ports. |

- Channels, sessions, queue deliveries, UDP, bulk transfers, `users` without a think time, and
  workloads with a later `start` connect during the run. So does everything if traffic between nodes
  is blocked from the beginning, or if an event is at the very start of the warm-up.
- The idle timeout of IPVS counts from the start of the warm-up.
  [`ipvs-idle`](findings/ipvs-idle.md) reports pools that would exceed it. Burst credit starts full.
- If less than 60 s are measured, conntrack's garbage collector does not evict from full tables.
- Retries and timeouts before the run are left out.
- Far from all limits, one record stands for several closed connections. A run starts with at most
  two million records, and warns if it needs more.
- If a flow fills one table, its entries in all other tables are reduced in the same proportion.
"""

SIMPLIFICATIONS = """\
## Simplifications

### Physical network

- The network between external clients and the swarm is a fixed delay of half the round-trip time
  in each direction. Only each client's own link can queue or lose packets (`outside.rate` and
  `outside.loss`).
- Without `leaf_spine` or `wan`, one switch connects all nodes. Its backplane is unlimited unless
  `fabric.rate` is set. Each port has its own tail-drop buffer, unless `alpha` makes them share one.
- A hash of the outer addresses and ports selects the spine and the receive queue. VXLAN derives its
  port from the socket, so its two directions differ and each timeout draws a new spine. Other
  connections use one spine both ways. ESP and VPNs are one flow for each pair of nodes.
- External clients connect at the spines, separately for each site. A spine fails in all sites.
- Routes avoid a failed spine or uplink after `convergence`, and all flows are then hashed again.
  The packets in its queues still arrive.
- A `silent` spine stays in the routes. TCP on an overlay soon escapes it, because each
  retransmission gets a new outer port. Other connections hang, and an encrypted overlay or a VPN
  loses that pair of nodes.
- A packet crosses two links of a spine, so a fault such as `link: spine-1` hits it twice.
- With more than two sites, the rate of a WAN link limits only what its site sends.
- A port that overflows with less than 512 KiB takes small windows packet by packet, and GRO does
  not merge those again. Other ports drop the end of an skb.
- Burst credit is one token bucket for each direction of a NIC. A packet rate limit is a minimum
  interval between packets and allows no bursts.
- A bond assigns packets to links by its `xmit_hash_policy`. Gratuitous ARP takes no time.
- Frames to a router keep their VLAN tag until they leave the swarm. Routers add no delay.

### TCP

- Each direction of a connection is one byte stream with one window. Messages arrive in order.
- A receiver sends one ACK for each skb of several packets. The ACK of a single segment waits up to
  40 ms for data that can carry it. The first 16 ACKs, also after a pause, are not delayed unless
  the receiver answers promptly. Only these are sent for each packet by a receiver without GRO,
  which external hosts are taken to be.
- An ACK passes each hop as a packet only if the sender waits for it, and then only in a bulk flow,
  on a route with a fault or after a drop. Other ACKs load all links and cores on their route at
  once, and are never lost. A delayed one is charged when the connection is next used.
- Both kinds of ACK take the same CPU time, and raise no interrupt. That holds for a busy receive
  queue, and is too cheap for an idle one. Only in a bulk flow does an ACK cost as much as any other
  packet, in addition to `tcp.ack`, because the host profiles were fitted in that way.
- Congestion control follows Linux's arithmetic, with windows in whole packets and a 4 ms jiffy.
  It includes SACK, RACK, proportional rate reduction and `tcp_slow_start_after_idle`. Only jitter
  reorders packets. Neither that nor a delay alone causes a retransmission.
- The retransmission timeout is the smoothed RTT plus its variation, which counts as at least
  200 ms. A lost ACK or SYN-ACK inflates the next sample.
- One tail loss probe is sent two round trips and two jiffies after the last packet or ACK, plus
  200 ms if only one packet is in flight. It carries new data, or else the first lost packet.
- BBR is version 1 without policer detection. A sender that waits for a CPU counts as sending.
- Messages of up to 45 packets are sent in skbs as large as the window allows. For larger messages,
  an skb holds about one millisecond of data, or more if the round trip is below 2 ms (TSO
  autosizing). It holds at least two packets and 1/64 of the window, and at most 64 KiB.
- Small skbs that a window releases together travel as one train of up to 64 KiB and 1/32 of a round
  trip, each with its own CPU costs and ACK. There are no trains in bulk flows, with BBR, after the
  first slow start or a drop, or on a route with a fault, a port buffer below 512 KiB, or a queue
  above 5 ms or 1/8 of the round trip. In four setups with responses of 300 kB, trains added up to
  3% to the median latency and 5% to the p95, and lowered the softirq time by up to 12%.
- A switch port with a dedicated buffer accepts as many packets of an skb as fit. Shared buffers and
  NIC rings accept all packets of an skb or none.
- TCP Small Queues limits a sender's data in its own host's queues to one millisecond at its pacing
  rate. The limit is at least two skbs and, except with BBR, at most `tcp_limit_output_bytes`.
  It is doubled for retransmissions. The model counts payload where the kernel counts
  `skb->truesize`, and the sender learns at once when data has left the NIC.
- With `pfifo_fast`, TCP Small Queues does not apply to traffic that is routed on its way to the
  NIC, or bridged while `bridge-nf-call-iptables` is 1. Both detach an skb from its socket.
- Nagle's algorithm does not delay small writes.
- A connection is queued while its first request waits for a worker: up to `work.queue` in the
  program, and further ones in the accept queue. A full accept queue drops SYNs and first segments.
  Half-open connections have no limit, as with SYN cookies.
- When a client abandons a request, its kernel goes on sending up to one send buffer of it, until
  an RST, eight timeouts in a row, or the exit of the client's task.
- A bulk sender writes `write_size` bytes at a time. TCP splits each write into full skbs, the
  remaining full segments, and a partial segment. The profile's `held` value is the extra CPU time
  for that split. Skbs are always full without `write_size`, after the sender has waited for its
  window, from external clients, and on loopback.
- The window is the smaller of 5/6 of the sender's `tcp_wmem_max` and half of the receiver's
  `tcp_rmem_max`, minus the unread data, from the start. Linux starts at 64 KiB but grows the window
  fast enough that it does not limit slow start.
- A lost SYN is repeated after 1, 2, 3, 4, 5, 7 and 11 s, or after 1, 3 and 7 s before Linux 6.5.
  External clients behave like the default kernel.
- The client closes first and keeps its port for 60 s (TIME_WAIT), unless it already has
  `tcp_max_tw_buckets` sockets in that state. Only the connections that a task opened count toward
  that limit, and `tcp_tw_reuse` is off, as it is by default except on loopback.
- If both sides close after the response, as with nginx's HTTP/1.0 requests, the real outcome is a
  race. With nginx 1.22 and a backend that could run on another core, nginx held TIME_WAIT for 95 to
  100% of its connections to Node.js 20, but only for 7 to 23% of those to gunicorn's sync worker.
  The port limit is therefore too low for servers that close as quickly as gunicorn.
- `connect()` tries all even ports before the odd ones, and each port in use costs `port_probe_s`.
  This matters from 235 new connections per second to one address.
  A search that finds no port costs no CPU time.
- A new connection costs eight packets and a socket at each end (`tcp.socket`, including closing
  it). The client pays when it sends the SYN, and the server when it reads the first request. The
  client's last ACK travels together with its FIN.
- Closing sends no packets after a timeout, when the process exits, or if the profile gives
  `tcp.socket` no cost. A lost FIN is not retransmitted.
- The pool of a call opens a connection only if none is idle, and reuses the one that has been idle
  longest. IPVS balances connections, so a caller with few concurrent calls reaches few tasks. The
  pool of a workload stands for many clients and uses all its connections in turn.
- A server spends `work.connect_cpu` when it reads a connection's first request.
- A request costs `work.wakeup_cpu` in addition if the task has been idle for 6 ms, and a
  proportional part after a shorter pause. A throttled task is not idle.

### NICs and offloads

- All flows of a NIC share one transmit queue, of 1,000 skbs with `pfifo_fast`. On a real
  multi-queue NIC, a small request could overtake a bulk transfer.
- The default `fq_codel` follows RFC 8290 without ECN, and separates flows inside any tunnel. It
  holds what the NIC has not taken yet. The NIC takes two skbs, or 100 us of data if that is more.
  The ACKs of requests bypass the flow queues. A UDP socket's send buffer has no limit. Unlike in
  Linux, TCP Small Queues then also limits the routed and bridged traffic of the node itself.
- TSO and GRO work on up to 45 packets at a time. The per-packet cost includes GRO's misses.
- The kernel segments packets in software (`gso.segment`) if the NIC lacks `tso` or `tx-checksum`,
  or lacks `udp-tunnel-tso` for VXLAN and Geneve. The `gso` setting has no effect, as TCP always
  uses GSO since Linux 4.17.
- With `lro`, receiving costs the `lro` stage instead of `nic.rx`, and the reader pays no per-packet
  cost. The kernel turns LRO off on a host that forwards packets.
- Without `gro` or `rx-checksum`, each packet passes IP, netfilter and TCP alone. Bulk transfers
  then move two packets at a time, and a reader pays for a new system call only if it had gone to
  sleep. Requests still move as complete skbs. VXLAN and Geneve devices merge packets regardless of
  the NIC.
- With `rfs`, a bulk transfer is received on its thread's CPU. Otherwise, on a node with several
  CPUs, packets are received and read on different CPUs, which adds the profile's `cross` cost.
- `rps` is off by default, as in Linux. It spreads skbs over all CPUs by flow hash after GRO. The
  first CPU pays for `rps`, and the second for `rps.backlog` and all later stages. A backlog holds
  `netdev_max_backlog` skbs and drops the rest. RPS is skipped with `rfs`, has no flow limit, and is
  not repeated after a tunnel.
- A profile's `poll` cost covers interrupts and cold caches. A receive queue pays it only if its CPU
  was idle and no interrupt occurred within `irq.moderation`. A sending thread pays it once per
  message, and never during a bulk transfer.
- The `message` cost is paid once for each request or response, even on a busy CPU. It stands for
  many connections, so it is a few microseconds too high for a single one. Bulk transfers, and
  datagrams that wait behind one of their flow, do not pay it.
- With `udp_hash: addresses`, only the NIC ignores the ports. RPS still sees them.
- In a bulk transfer, GRO merges only the packets that one poll finds: those that arrived during
  interrupt moderation or while the CPU was busy, up to 64 shared among the waiting flows. Packets
  of competing flows arrive interleaved. Each additional skb costs the fixed time of the later
  stages, an interrupt if the queue was idle, and a read unless the reader is already running. The
  extra receive time is reported under `nic.rx`.
- `core.wake` grows linearly with the time since the receiving task last ran, and is free if no CPU
  of the node is idle. A CPU that another task has just left can count as deeply asleep.
  `netsim trace`, DNS lookups and the `flow` engine count the whole delay.

### Overlays, MTU and netfilter

- If a packet is too large for the sender's own NIC, the tunnel reports the path MTU and TCP sends
  smaller packets. Kernels before 5.9 fragment the packet instead. Kernels from 5.9 until the fixes
  of August 2023 (5.10.191, 5.15.127, 6.1.46, 6.4.11, 6.5) send the report with a bad checksum, so
  full-size packets are lost. In a profile, `kernel: {version: 5.10}` means 5.10.0.
- TCP knows the path MTU of its own node from the start. An external client learns that of the entry
  node in one round trip, during which its first segments are held instead of being sent twice.
- A network whose packets exceed the receiver's MTU violates a hard limit, so `netsim run` refuses
  it. With `--ignore-limits`, the NIC drops the entire skb, including a smaller last packet.
- When an skb is fragmented, its last packet counts as full-size. NIC rings count packets, not
  fragments. The 30 s reassembly timeout never causes a loss by itself.
- ESP hides port numbers, so all traffic from one node to another on an encrypted network arrives in
  one receive queue. ESP padding (0 to 3 bytes) counts toward the MTU but is omitted for smaller
  packets.
- A macvlan or ipvlan container can never reach its own node, not even through a router.
- In ipvlan mode l3s, every packet costs a conntrack lookup, and the first packet creates no entry.
- Every host has NAT rules, so it tracks all connections that pass its own stack: those of the host
  network, of loopback, and both legs of docker-proxy. In a swarm, br_netfilter adds those within a
  bridge. Containers with the embedded DNS server track theirs, and hosts track VXLAN packets.
- Contention between CPUs and long hash chains slow down conntrack only where a node receives and
  forwards a packet. The other lookups cost a fixed time for each message.
- For `drop_entry`, IPVS counts two client packets for the handshake and two for each request.

### CPU scheduling

- A CPU limit (`resources.limits.cpus`) is a quota per 100 ms, which CPUs draw in 5 ms portions (CFS
  bandwidth control). A thread that finds the quota used up is throttled until the next period.
  Throttled threads keep their order, and are spread evenly over the CPUs when they resume.
- With `work.threads`, each piece of a task's CPU work runs to completion in order of arrival, as in
  an event loop. All processes of a task share one queue. Background threads do not count.
- A server learns half a round trip later that a client has left, even across a partition. With
  `work.on_disconnect: cancel`, it ends the request's I/O wait and abandons its calls wherever they
  wait. CPU work stops when it is next scheduled after at least 10 ms, as in Go. Until a server is
  done with a request, its connection counts toward `work.connections`.
- Threads are scheduled as by EEVDF (Linux 6.6 and later), all with equal weight. Among the threads
  that have not exceeded their fair share, the one with the earliest deadline runs until that
  deadline. A waking thread keeps up to two slices of credit and preempts a thread that is over its
  share. A thread that has more work after finishing a job keeps running.
- A core that becomes idle takes the waiting thread with the earliest deadline from the busiest
  core, at no cost. Background threads and the threads of a throttled task are not moved.
- A time slice ends exactly, not at the next 4 ms tick. Cgroups do not form a scheduling hierarchy.
  Older kernels (CFS) favor waking threads more than the model does.
- A waiting thread stays on its CPU unless softirq work has blocked it for 2 ms and another CPU is
  idle. Background threads stay on the CPU where they started, which had the fewest such threads.
- A job with `work.background_threads` needs `image.job_duration` of CPU time for each thread. Such
  containers share equally, within their limits, the CPU time that requests, packet processing,
  container starts and the hypervisor leave.
- Creating, starting and stopping a container each run as one thread that competes with everything
  else on the node. They get the CPU time that requests leave, and at least their fair share.
  Slowdowns of less than a second, and those caused by background threads, are ignored.
- Image pulls and other programs on a node use no CPU time.
- A health check is an exec on the node, a command under the task's CPU limit and, if it calls the
  service, a request that waits for a worker. Its timeout starts after the node's part of the exec.
  It passes no network device, counts toward no connection limit and calls no other service.
- The vCPU that sends or receives a packet also does the vhost work. Hardware threads slow each
  other down according to the machine's mean load.
- Between two guests of one hypervisor, skbs are not split into packets. `vhost` runs once per skb,
  or once per packet if the sender's kernel had to segment it.

### DNS and load balancers

- Only containers look up names, and they do so before opening a connection. Bulk transfers and UDP
  sockets resolve names instantly.
- DNS responses are never lost, except through `insert_race`, where the retry takes 5 s and no CPU
  time. A client tries further addresses of a response only with `dns.next_address`.
- Packets to the address of a removed task get no response. On a real overlay this holds for
  containers that had contacted the task before. Others get EHOSTUNREACH within 3 s
  (`tests/data/swarm/names.jsonl`), whereas here they wait for a TCP or client timeout.
- The external load balancer knows at the start which nodes publish a host-mode port, and later
  relies on its health checks. These checks use no CPU time.

### UDP

- A datagram is always one packet. A scenario with larger datagrams is rejected.
- Each socket is one flow, and its first datagram creates the conntrack and IPVS entries. There are
  no replies, so conntrack forgets the flow 30 s after its last datagram, and IPVS after 300 s.
- Later datagrams follow the entries, even to a backend with weight 0. If the backend is removed,
  kernels since 5.9 delete the entry at once, and older ones lose one datagram first. With
  `expire_nodest_conn` set to 0, all datagrams are lost until the entry is 300 s old.
- A socket resolves its target once. It closes with its process, and a replacement task opens a new
  one.
- A datagram counts as `reset` if its sender or receiver exits while holding it, as `refused` if the
  port is closed (from SIGTERM on), and as `timeout` if it is lost silently. A task still processes
  its queued datagrams after SIGTERM.
- If the external load balancer removes a node or port, the next datagram starts a new flow through
  another one, as with a proxy. The flow stays there when the first one returns.
- Each task has one receive buffer, which counts `skb->truesize`. A datagram frees its space as soon
  as a worker takes it, whereas Linux frees space a quarter of the buffer at a time.
- A sender never blocks on its send buffer (`net.core.wmem_default`). Datagrams that overfill the
  NIC's queue are dropped, where a real sender would be slowed down.
"""

#: The data files of protocol constants, by section title.
CONSTANT_FILES = {
    "TCP": "tcp.yaml",
    "UDP": "udp.yaml",
    "GRO": "gro.yaml",
    "Transmit queues": "qdisc.yaml",
    "DNS": "dns.yaml",
    "docker-proxy": "docker_proxy.yaml",
}

#: The networks that the driver tables show, by title: a predefined network's name, or settings.
EXAMPLE_NETWORKS: dict[str, str | dict[str, object]] = {
    "overlay": {"driver": "overlay"},
    "overlay, encrypted": {"driver": "overlay", "encrypted": True},
    "overlay, with dsr": {"driver": "overlay", "options": {"dsr": True}},
    "overlay, internal": {"driver": "overlay", "internal": True},
    "ingress": "ingress",
    "bridge, default": "bridge",
    "bridge, user-defined": {"driver": "bridge"},
    "bridge, icc off": {"driver": "bridge", "icc": False},
    "bridge, internal": {"driver": "bridge", "internal": True},
    "docker_gwbridge": "docker_gwbridge",
    "macvlan": {"driver": "macvlan", "parent": "eth0"},
    "macvlan on a VLAN": {"driver": "macvlan", "parent": "eth0.50"},
    "macvlan, private": {"driver": "macvlan", "parent": "eth0", "mode": "private"},
    "ipvlan, l2": {"driver": "ipvlan", "parent": "eth0", "mode": "l2"},
    "ipvlan, l3": {"driver": "ipvlan", "parent": "eth0", "mode": "l3"},
    "ipvlan, l3s": {"driver": "ipvlan", "parent": "eth0", "mode": "l3s"},
    "host": "host",
    "none": "none",
}


def render_page() -> str:
    """Return the page as Markdown."""
    return "\n".join(
        [
            INTRODUCTION,
            *map(_render_profile, BUILT_IN_PROFILES),
            *(_render_constants(title, file) for title, file in CONSTANT_FILES.items()),
            _render_networks(),
            RESOURCES,
            INITIAL_STATE,
            SIMPLIFICATIONS,
        ]
    )


def _render_table(header: str, rows: Iterable[Iterable[object]]) -> str:
    """Render a Markdown table whose column titles are separated by " | " in `header`."""
    lines = [header, " | ".join("---" for _ in header.split(" | "))]
    lines += [" | ".join(map(str, row)) for row in rows]
    return "".join(f"| {line} |\n" for line in lines)


def _render_profile(name: str) -> str:
    profile = load_profile(name)
    rows = [
        (
            f"`{stage}`",
            STAGE_DESCRIPTIONS[stage],
            f"{cost.fixed_ps / 1e3:g}",
            f"{cost.per_packet_ps / 1e3:g}",
            f"{cost.per_byte_fs / 1e6:g}",
            _describe_extra_costs(cost),
            cost.source,
            cost.confidence,
        )
        for stage, cost in profile.stages.items()
    ]
    header = (
        "Stage | Description | Fixed (ns) | Per packet (ns) | Per byte (ns) | Extra cost | Source"
        " | Confidence"
    )
    return f"### Host profile `{name}`\n\n{profile.description}.\n\n{_render_table(header, rows)}"


def _describe_extra_costs(cost: StageCost) -> str:
    extras = (
        (cost.per_core_slowdown_per_mille / 10, "% per other receiving CPU"),
        (cost.conntrack_collision_cost_ps / 1e3, " ns per entry in the conntrack bucket"),
        (cost.cross_core_slowdown_per_mille / 10, "% if read on another CPU"),
        (cost.message_ps / 1e3, " ns per message"),
        (cost.cold_start_ps / 1e3, " ns on an idle CPU"),
        (cost.split_write_ps / 1e3, " ns per split write"),
    )
    if cost.full_after_idle_ps:
        idle_ns = cost.full_after_idle_ps / 1e3
        return f"{cost.shallow_wakeup_ps / 1e3:g} ns at first, in full after {idle_ns:g} ns idle"
    return ", ".join(f"+{value:g}{unit}" for value, unit in extras if value)


def _render_constants(title: str, file: str) -> str:
    rows = [
        (f"`{name}`", f"{row['value']:g}", row["unit"], row["source"], row["confidence"])
        for name, row in load_data_table(file).items()
    ]
    return f"## {title}\n\n{_render_table('Constant | Value | Unit | Source | Confidence', rows)}"


def _render_networks() -> str:
    internal_rows = []
    egress_rows = []
    for title, example in EXAMPLE_NETWORKS.items():
        if isinstance(example, str):
            network = PREDEFINED_NETWORKS[example]
            driver = get_network_driver(example, network)
        else:
            network = NetworkSpec.model_validate(example)
            driver = get_network_driver("", network)
        internal_rows.append((title, *_describe_network(driver, network)))
        if driver.provides_gateway(network):
            devices = driver.egress_devices(network)
            egress_rows.append((title, *(_format_stages(devices, way) for way in Direction)))
    setting_rows = [
        [name]
        + [
            ", ".join(values) or "-"
            for values in (sorted(driver.scenario_keys), driver.modes, sorted(driver.options))
        ]
        for name, driver in BUILT_IN_DRIVERS.items()
    ]
    return "\n".join(
        [
            "## Networks\n",
            "The table assumes a NIC with an MTU of 1500 and an established connection. A dash "
            "means that no such path exists.\n",
            _render_table(
                "Network | MTU | DNS | VIPs | Default route | Within a node | To the NIC"
                " | From the NIC",
                internal_rows,
            ),
            "Traffic to external hosts passes these stages:\n",
            _render_table("Network | Request | Reply", egress_rows),
            "Every driver supports `subnet`, `mtu` and `internal`, and also these settings:\n",
            _render_table("Driver | Keys | Modes | Options", setting_rows),
        ]
    )


def _describe_network(driver: Driver, network: NetworkSpec) -> tuple[object, ...]:
    fallback_route = "docker_gwbridge" if driver.needs_gwbridge(network) else "none"
    underlay = driver.underlay_devices(network)
    connects_locally = driver.isolation_reason(network, same_node=True) is None
    connects_nodes = driver.isolation_reason(network, same_node=False) is None
    return (
        "-" if driver.name == "none" else driver.mtu(network, 1500),
        "yes" if driver.has_dns else "no",
        "yes" if driver.has_load_balancer else "no",
        "this network" if driver.provides_gateway(network) else fallback_route,
        _format_stages(driver.local_devices(network), Direction.OUTBOUND)
        if connects_locally
        else "-",
        _format_stages(underlay, Direction.OUTBOUND) if connects_nodes else "-",
        _format_stages(underlay, Direction.INBOUND) if connects_nodes else "-",
    )


def _format_stages(devices: Devices, direction: Direction) -> str:
    stages = list_stage_names_of_devices(devices, direction)
    return " ".join(f"`{stage}`" for stage in stages) or "no stages"


if __name__ == "__main__":
    print(render_page(), end="")
