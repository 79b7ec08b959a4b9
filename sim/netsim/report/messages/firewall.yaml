# The ports and protocols that `netsim check` lists.
scope: >-
  {{ {"nodes": "between all nodes", "managers": "nodes to managers", "clients": "nodes to clients"}[scope] }}
purpose: >-
  {{ {
    "vpn": "the VPN; allow the rest inside it",
    "control": "heartbeats, task assignments and Raft",
    "gossip": "gossip and service discovery",
    "vxlan": "VXLAN",
    "esp": "IPsec (IP protocol 50)",
    "icmp": "path MTU discovery (type 3, code 4)",
  }[traffic] }}{% if networks %} on {{ networks | listed(limit=2) }}{% endif %}
esp: >-
  Encryption on {{ networks | listed }} needs ESP (IP protocol 50) between the nodes, in addition to
  {{ port }}/udp. The simulation assumes that it is allowed, unless a `block` fault drops it.
