# Default kernel settings of a node. A host profile can override them under `kernel`.
# `older` gives the default before a kernel version, with the commit that changed it. The
# net.ipv4.vs values are those that Docker sets in its sandboxes. Confidence levels: see tcp.yaml.
version: {value: 6.1.195, unit: release, source: "Debian 12 in December 2026", confidence: high}
nf_conntrack_max: {value: 262144, unit: entries, source: "nf_conntrack_init_start in net/netfilter/nf_conntrack_core.c: the number of buckets, 262144 above 4 GiB of memory", confidence: high}
nf_conntrack_buckets: {value: 262144, unit: buckets, source: "nf_conntrack_init_start in net/netfilter/nf_conntrack_core.c: 262144 above 4 GiB of memory", confidence: high, older: {before: "5.15", value: 65536, source: "d532bcd0b269, netfilter: conntrack: sanitize table size default settings"}}
ip_local_port_first: {value: 32768, unit: port, source: "net.ipv4.ip_local_port_range, Documentation/networking/ip-sysctl.rst", confidence: high}
ip_local_port_last: {value: 60999, unit: port, source: "net.ipv4.ip_local_port_range, Documentation/networking/ip-sysctl.rst", confidence: high}
insert_race: {value: 0, unit: share, source: "not a sysctl: the fraction of DNS lookups in which the A or AAAA query is dropped because both enter conntrack from one socket at once (kubernetes#56903, weave#3287)", confidence: low}
conn_reuse_mode: {value: 0, unit: mode, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 1", confidence: high}
expire_nodest_conn: {value: 1, unit: flag, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 0", confidence: high}
expire_quiescent_template: {value: 1, unit: flag, source: "moby daemon/libnetwork/osl/namespace_linux.go; the kernel's own default is 0", confidence: high}
drop_entry: {value: 0, unit: mode, source: "sysctl_drop_entry in net/netfilter/ipvs/ip_vs_ctl.c; Docker does not change it", confidence: high}
tcp_limit_output_bytes: {value: 1048576, unit: B, source: "net.ipv4.tcp_limit_output_bytes: tcp_sk_init in net/ipv4/tcp_ipv4.c, 16 skbs of 64 KiB; 6.x", confidence: medium, older: {before: "4.20", value: 262144, source: "c73e5807e4f6, tcp: tsq: no longer use limit_output_bytes for paced flows"}}
netdev_max_backlog: {value: 1000, unit: skbs, source: "net.core.netdev_max_backlog, Documentation/admin-guide/sysctl/net.rst", confidence: high}
rmem_default: {value: 212992, unit: B, source: "net.core.rmem_default: SK_RMEM_MAX in include/net/sock.h, 256 skbs of 256 B of data", confidence: high}
