# Constants of Linux's TCP implementation, each with its unit, source and confidence.
# confidence: high (read in the source or a standard), medium (measured elsewhere), low (an estimate).
initial_window_packets: {value: 10, unit: packets, source: "RFC 6928; TCP_INIT_CWND in include/net/tcp.h", confidence: high}
unit_bytes: {value: 65160, unit: B, source: "45 segments of 1448 B: the largest skb under GSO_MAX_SIZE 65536", confidence: high}
send_buffer_bytes: {value: 2621440, unit: B, source: "net.ipv4.tcp_wmem[1..2] autotuning, 16 KiB to 4 MiB; the data that a write can leave in the socket", confidence: low}
rto_min_s: {value: 0.2, unit: s, source: "TCP_RTO_MIN in include/net/tcp.h", confidence: high}
tlp_least_s: {value: 0.008, unit: s, source: "TCP_TIMEOUT_MIN in include/net/tcp.h, 2 jiffies of 4 ms: the margin that tcp_schedule_loss_probe adds to two RTTs", confidence: high}
delayed_ack_s: {value: 0.04, unit: s, source: "TCP_ATO_MIN and TCP_DELACK_MIN in include/net/tcp.h", confidence: high}
quick_acks: {value: 16, unit: count, source: "TCP_MAX_QUICKACKS in include/net/tcp.h: the ACKs that are not delayed at the start and after a pause", confidence: high}
reordering_packets: {value: 3, unit: packets, source: "net.ipv4.tcp_reordering: after this many later packets, RACK does not wait for a missing one", confidence: high}
rto_max_s: {value: 120, unit: s, source: "TCP_RTO_MAX in include/net/tcp.h", confidence: high}
syn_timeout_s: {value: 1, unit: s, source: "TCP_TIMEOUT_INIT, RFC 6298: the wait for the first SYN-ACK; it doubles after `tcp_syn_linear_timeouts` retries", confidence: high}
syn_retries: {value: 6, unit: count, source: "net.ipv4.tcp_syn_retries", confidence: high}
icmp_interval_s: {value: 1, unit: s, source: "net.ipv4.icmp_ratelimit: the time between two ICMP errors to one address", confidence: high}
icmp_burst: {value: 6, unit: count, source: "XRLIM_BURST_FACTOR in net/ipv4/inetpeer.c", confidence: high}
neighbor_loss_s: {value: 8, unit: s, source: "delay_first_probe_time and ucast_solicit in arp(7): how long a stale neighbor entry is still used. Measured once for a removed VIP; a recently confirmed entry can last up to 45 s longer", confidence: medium}
arp_timeout_s: {value: 3, unit: s, source: "mcast_solicit times retrans_time in arp(7), after which the waiting connects fail", confidence: high}
port_probe_s: {value: 0.000000142, unit: s, source: "measured on Linux 7.3: connect() takes about 2 ms when it finds all 14,116 even ports in use; a second series on a busy machine gave 4.5 ms", confidence: low}
retries2: {value: 15, unit: count, source: "net.ipv4.tcp_retries2", confidence: high}
orphan_retries: {value: 8, unit: count, source: "tcp_orphan_retries in net/ipv4/tcp_timer.c, where the default of 0 stands for 8", confidence: high}
path_mtu_expiry_s: {value: 600, unit: s, source: "net.ipv4.route.mtu_expires", confidence: high}
tls_hello_bytes: {value: 330, unit: B, source: "TLS 1.3 ClientHello with usual extensions, RFC 8446", confidence: medium}
tls_answer_bytes: {value: 3200, unit: B, source: "TLS 1.3 ServerHello to Finished with a chain of two certificates", confidence: medium}
