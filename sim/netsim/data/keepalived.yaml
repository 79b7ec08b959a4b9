# VRRP as keepalived implements it (acassen/keepalived, keepalived.conf(5)).
# Confidence: high (read in the source code), medium (measured) or low (estimated).
# RFC 5798 defines VRRP version 3, and RFC 3768 version 2.
# Validated against keepalived 2.2.7 in three network namespaces: tests/data/keepalived.
priority: {value: 100, unit: "", source: "RFC 5798, 5.2.4; keepalived priority", confidence: high}
advert_int_s: {value: 1, unit: s, source: "RFC 5798, 6.1 Advertisement_Interval 100 centiseconds; keepalived advert_int", confidence: high}
adverts_missed: {value: 3, unit: intervals, source: "RFC 5798, 6.1 Master_Down_Interval: 3 x Master_Adver_Interval + Skew_Time", confidence: high}
skew_steps: {value: 256, unit: "", source: "RFC 5798, 6.1 Skew_Time: (256 - Priority) x Master_Adver_Interval / 256; RFC 3768, 6.1: (256 - Priority) / 256 s", confidence: high}
skew_unit_s: {value: 1, unit: s, source: "RFC 3768, 6.1: in version 2, Skew_Time is in seconds regardless of the interval", confidence: high}
min_effective_priority: {value: 1, unit: "", source: "keepalived vrrp_track.c: track scripts keep the priority between 1 and 254", confidence: high}
max_effective_priority: {value: 254, unit: "", source: "keepalived vrrp_track.c: track scripts keep the priority between 1 and 254", confidence: high}
garp_master_repeat: {value: 5, unit: count, source: "keepalived garp_master_repeat, vrrp.h VRRP_GARP_REP", confidence: high}
garp_master_delay_s: {value: 5, unit: s, source: "keepalived garp_master_delay, vrrp.h VRRP_GARP_DELAY", confidence: high}
script_interval_s: {value: 1, unit: s, source: "keepalived vrrp_script interval", confidence: high}
script_fall: {value: 1, unit: count, source: "keepalived vrrp_script fall", confidence: high}
arp_reachable_s: {value: 30, unit: s, source: "Linux net/ipv4/arp.c arp_tbl BASE_REACHABLE_TIME; neigh_rand_reach_time multiplies it by 0.5 to 1.5", confidence: high}
arp_probe_delay_s: {value: 5, unit: s, source: "Linux net/ipv4/arp.c arp_tbl DELAY_PROBE_TIME", confidence: high}
arp_probes: {value: 3, unit: count, source: "Linux net/ipv4/arp.c arp_tbl UCAST_PROBES: unicast probes before the next broadcast", confidence: high}
arp_retransmit_s: {value: 1, unit: s, source: "Linux net/ipv4/arp.c arp_tbl RETRANS_TIME", confidence: high}
script_rise: {value: 1, unit: count, source: "keepalived vrrp_script rise", confidence: high}
