# The rules of `netsim calibrate`. The confidence levels are defined in tcp.yaml.
min_busy_fraction: {value: 0.6, unit: share, source: "estimate: iperf3's busier end uses 75% of a CPU or more if a CPU is the limit (TERA, see profiles/stock.yaml), and 3% behind a link of 50 Mbit/s", confidence: low}
max_host_rtt_s: {value: 0.001, unit: s, source: "estimate: six times the round trip between two idle hosts with the stock profile", confidence: low}
max_factor: {value: 30, unit: ratio, source: "estimate: well beyond the slowest CPU of generations.yaml", confidence: low}
max_tunnel_s: {value: 0.001, unit: s, source: "estimate: a tunnel that takes this long for a packet carries 11 Mbit/s", confidence: low}
full_link: {value: 0.97, unit: share, source: "estimate: iperf3 fills a link to within 3%", confidence: low}
tolerance: {value: 0.1, unit: share, source: "a choice: a profile that misses a measurement by more is not written", confidence: low}
tunnels: {value: [vxlan, geneve], unit: names, source: "their headers and their processing are alike", confidence: medium}
# The fields and stages that each factor multiplies.
factors:
  source: "grouped so that each kind of measurement depends mostly on one factor"
  unit: names
  confidence: medium
  value:
    idle:
      keys: [fixed]
      stages: [core.wake, irq.moderation]
    container:
      keys: [fixed, message, poll]
      stages: [veth, bridge, ip.forward, conntrack.hit, conntrack.new, nat.dnat, nat.snat, nat.redirect, ipvs.hit, ipvs.new, vxlan.encap, vxlan.decap, geneve.encap, geneve.decap, macvlan, ipvlan, ipvlan.route]
    data:
      keys: [per_packet, per_byte]
      stages: [tcp.send, tcp.recv, udp.send, udp.recv, nic.xmit, nic.rx, lro, veth, gso.segment, vxlan.encap, geneve.encap, ip.fragment, ip.reassemble, vhost]
