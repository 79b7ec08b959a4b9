# Constants of Docker's embedded DNS server (127.0.0.11) and of the glibc resolver that queries it.
# Confidence is high if the value is from source code or a standard.
ttl_s: {value: 600, unit: s, source: "respTTL in moby daemon/libnetwork/resolver.go", confidence: high}
retry_s: {value: 5, unit: s, source: "Time that a client waits for a response: RES_TIMEOUT in glibc's resolv/resolv.h", confidence: high}
tries: {value: 2, unit: queries, source: "Attempts before a client gives up: RES_DFLRETRY in glibc's resolv/resolv.h", confidence: high}
udp_bytes: {value: 512, unit: B, source: "Largest UDP response without EDNS0, which glibc does not use by default: RFC 1035, 4.2.1; dns.MinMsgSize", confidence: high}
header_bytes: {value: 12, unit: B, source: "RFC 1035, 4.1.1", confidence: high}
question_bytes: {value: 6, unit: B, source: "Type, class, and the name's first length byte and terminator: RFC 1035, 4.1.2", confidence: high}
record_bytes: {value: 16, unit: B, source: "An A record with a compressed name: RFC 1035, 4.1.3 and 4.1.4; resp.Truncate in resolver.go", confidence: high}
max_forwarded_queries: {value: 1024, unit: queries, source: "Concurrent external queries per container: maxConcurrent in moby daemon/libnetwork/resolver.go", confidence: high}
forward_timeout_s: {value: 4, unit: s, source: "Time that an excess query waits before it is refused (before Engine 23.0 it was dropped at once): extIOTimeout in moby daemon/libnetwork/resolver.go", confidence: high}
resolver_burst_s: {value: 1, unit: s, source: "A resolver's rate limit is assumed to be a token bucket that holds the queries of this time", confidence: low}
