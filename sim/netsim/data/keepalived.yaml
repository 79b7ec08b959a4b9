# VRRP as keepalived speaks it. unit, source and confidence stand beside every value.
# RFC 5798 is VRRP version 3, RFC 3768 version 2; KA: acassen/keepalived, keepalived.conf(5).
# Held against keepalived 2.2.7 on three network namespaces: tests/data/keepalived.
priority: {value: 100, unit: "", source: "RFC 5798, 5.2.4; KA priority", confidence: high}
advert_int_s: {value: 1, unit: s, source: "RFC 5798, 6.1 Advertisement_Interval 100 centiseconds; KA advert_int", confidence: high}
adverts_missed: {value: 3, unit: intervals, source: "RFC 5798, 6.1 Master_Down_Interval: 3 x Master_Adver_Interval + Skew_Time", confidence: high}
skew_steps: {value: 256, unit: "", source: "RFC 5798, 6.1 Skew_Time: (256 - Priority) x Master_Adver_Interval / 256; RFC 3768, 6.1: (256 - Priority) / 256 s", confidence: high}
skew_unit_s: {value: 1, unit: s, source: "RFC 3768, 6.1: version 2's Skew_Time is in seconds, whatever the interval", confidence: high}
min_effective_priority: {value: 1, unit: "", source: "KA vrrp_track.c: scripts move a priority inside 1 to 254", confidence: high}
max_effective_priority: {value: 254, unit: "", source: "KA vrrp_track.c: scripts move a priority inside 1 to 254", confidence: high}
garp_master_repeat: {value: 5, unit: count, source: "KA garp_master_repeat, vrrp.h VRRP_GARP_REP", confidence: high}
garp_master_delay_s: {value: 5, unit: s, source: "KA garp_master_delay, vrrp.h VRRP_GARP_DELAY", confidence: high}
script_interval_s: {value: 1, unit: s, source: "KA vrrp_script interval", confidence: high}
script_fall: {value: 1, unit: count, source: "KA vrrp_script fall", confidence: high}
arp_reachable_s: {value: 30, unit: s, source: "Linux net/ipv4/arp.c arp_tbl BASE_REACHABLE_TIME; neigh_rand_reach_time draws from half to one and a half of it", confidence: high}
arp_probe_delay_s: {value: 5, unit: s, source: "Linux net/ipv4/arp.c arp_tbl DELAY_PROBE_TIME", confidence: high}
arp_probes: {value: 3, unit: count, source: "Linux net/ipv4/arp.c arp_tbl UCAST_PROBES, before it asks everybody again", confidence: high}
arp_retransmit_s: {value: 1, unit: s, source: "Linux net/ipv4/arp.c arp_tbl RETRANS_TIME", confidence: high}
script_rise: {value: 1, unit: count, source: "KA vrrp_script rise", confidence: high}
