# Default kernel settings of a node. A host profile can override them under `kernel`.
# The net.ipv4.vs values are those that Docker sets in its sandboxes. Confidence levels: see tcp.yaml.
#
#   value   The default of the newest kernel on a node with much memory.
#   older   The defaults before certain versions, newest first, each with the commit that changed it.
#   memory  Rules that lower the default on a small node. The first one applies whose conditions hold:
#           at most `max_gib` of memory, and a version `before` the given one. It limits the default to
#           its `value`, or to the memory divided by `bytes_per_unit`. With `power_of_two`, that
#           quotient is rounded up to a power of two. `min` is the lower bound.
version: {value: 6.12.113, unit: release, source: "the long-term release in Debian 13, December 2026", confidence: high}
nf_conntrack_max: {value: 262144, unit: entries, source: "nf_conntrack_init_start in net/netfilter/nf_conntrack_core.c: 262144 above 4 GiB of memory, 65536 above 1 GiB, and otherwise 8 per MiB (32 before Linux 5.15)", confidence: high, memory: [{max_gib: 1, before: "5.15", bytes_per_unit: 32768}, {max_gib: 1, bytes_per_unit: 131072, min: 1024}, {max_gib: 4, value: 65536}]}
nf_conntrack_buckets: {value: 262144, unit: buckets, source: "nf_conntrack_init_start in net/netfilter/nf_conntrack_core.c: equal to nf_conntrack_max, and a quarter of it before Linux 5.15", confidence: high, memory: [{max_gib: 1, bytes_per_unit: 131072, min: 1024}, {max_gib: 4, before: "5.15", value: 16384}, {max_gib: 4, value: 65536}], older: [{before: "5.15", value: 65536, source: "d532bcd0b269, netfilter: conntrack: sanitize table size default settings"}]}
ip_local_port_first: {value: 32768, unit: port, source: "net.ipv4.ip_local_port_range, Documentation/networking/ip-sysctl.rst", confidence: high}
ip_local_port_last: {value: 60999, unit: port, source: "net.ipv4.ip_local_port_range, Documentation/networking/ip-sysctl.rst", confidence: high}
insert_race: {value: 0, unit: share, source: "not a sysctl: the fraction of DNS lookups in which the A or AAAA query is dropped because both enter conntrack from one socket at once (kubernetes#56903, weave#3287)", confidence: low}
masquerade_ports: {value: 64512, unit: ports, source: "not a sysctl: the size of the range in MASQUERADE --to-ports, counted from port 1024. Docker sets none, so nf_nat_l4proto_unique_tuple uses all ports from there on", confidence: high}
conn_reuse_mode: {value: 0, unit: mode, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 1", confidence: high}
expire_nodest_conn: {value: 1, unit: flag, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 0", confidence: high}
expire_quiescent_template: {value: 1, unit: flag, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 0", confidence: high}
drop_entry: {value: 0, unit: mode, source: "sysctl_drop_entry in net/netfilter/ipvs/ip_vs_ctl.c; Docker does not change it", confidence: high}
tcp_limit_output_bytes: {value: 4194304, unit: B, source: "net.ipv4.tcp_limit_output_bytes: tcp_sk_init in net/ipv4/tcp_ipv4.c; read on Linux 7.3", confidence: medium, older: [{before: "6.16", value: 1048576, source: "tcp: increase tcp_limit_output_bytes default value to 4MB"}, {before: "4.20", value: 262144, source: "c73e5807e4f6, tcp: tsq: no longer use limit_output_bytes for paced flows"}]}
tcp_rmem_max: {value: 33554432, unit: B, source: "net.ipv4.tcp_rmem[2]: tcp_init in net/ipv4/tcp.c; read on Linux 7.2 and 7.3 with 1, 2 and 24 GiB", confidence: high, memory: [{bytes_per_unit: 128}], older: [{before: "6.16", value: 6291456, source: "tcp: increase tcp_rmem[2] to 32 MB"}]}
tcp_wmem_max: {value: 4194304, unit: B, source: "net.ipv4.tcp_wmem[2]: tcp_init in net/ipv4/tcp.c", confidence: high, memory: [{bytes_per_unit: 128}]}
tcp_max_tw_buckets: {value: 262144, unit: sockets, source: "net.ipv4.tcp_max_tw_buckets: half of the established hash table (tcp_init); read on Linux 7.2 and 7.3 with 1, 2, 4, 8 and 24 GiB", confidence: high, memory: [{bytes_per_unit: 262144, power_of_two: true}]}
tcp_tw_reuse: {value: 2, unit: mode, source: "net.ipv4.tcp_tw_reuse: 0 is off, 1 is on, and 2 is on for loopback only; measured on Linux 7.3", confidence: high, older: [{before: "4.18", value: 0, source: "79e9fed46038, net-tcp: extend tcp_tw_reuse sysctl to enable loopback only optimization"}]}
tcp_slow_start_after_idle: {value: 1, unit: flag, source: "net.ipv4.tcp_slow_start_after_idle, Documentation/networking/ip-sysctl.rst", confidence: high}
bridge-nf-call-iptables: {value: 1, unit: flag, source: "net.bridge.bridge-nf-call-iptables: 1 in every network namespace once br_netfilter is loaded, which Swarm needs (moby#48948)", confidence: high}
tcp_syn_linear_timeouts: {value: 4, unit: count, source: "net.ipv4.tcp_syn_linear_timeouts; measured on Linux 7.3: SYNs are repeated after 1, 2, 3, 4, 5, 7 and 11 s", confidence: high, older: [{before: "6.5", value: 0, source: "ccce324dabfe, tcp: make the first N SYN RTO backoffs linear"}]}
tcp_keepalive_time: {value: 7200, unit: s, source: "net.ipv4.tcp_keepalive_time. It affects only sockets that enable keepalive, so a node's value is not simulated: set it in a service's sysctls, or give the clients connection.keepalive", confidence: high}
nf_conntrack_tcp_be_liberal: {value: 0, unit: flag, source: "Documentation/networking/nf_conntrack-sysctl.rst: with 1, packets outside the TCP window are not marked invalid", confidence: high}
nf_conntrack_tcp_timeout_time_wait: {value: 120, unit: s, source: "tcp_timeouts in net/netfilter/nf_conntrack_proto_tcp.c. Each network namespace starts with this default, whatever the host has set; measured on Linux 7.3", confidence: high}
gc_thresh3: {value: 1024, unit: entries, source: "net.ipv4.neigh.default.gc_thresh3: arp_tbl in net/ipv4/arp.c, one table for all network namespaces", confidence: high}
netdev_max_backlog: {value: 1000, unit: skbs, source: "net.core.netdev_max_backlog, Documentation/admin-guide/sysctl/net.rst", confidence: high}
rmem_default: {value: 212992, unit: B, source: "net.core.rmem_default: SK_RMEM_MAX in include/net/sock.h, 256 skbs of 256 B of data", confidence: high}
