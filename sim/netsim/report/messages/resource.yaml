# Labels of resources (netsim.network.model.resource_labels): noun phrases without an article.
cpu: CPU{% if core %} core {{ core }}{% endif %} on {{ node or "the busiest node" }}
workers: worker pool of {{ service }}
threads: CPU available to the threads of {{ service }}
cpu_limit: CPU limit of {{ service }}
connection_pool: connection pool of {{ client }}
connection_limit: limit on connections or open files of {{ service }}
rate_limit: rate limit of {{ service }}
dns_queries: DNS query limit of {{ node }}
firewall_connections: provider's limit on the connections of {{ node }}
firewall_packets: provider's limit on packets from the internet to {{ node }}
public_rate: provider's limit on the traffic between {{ node }} and the internet
ipsec_packets: IPsec packet limit of {{ path }}
concurrency_limit: concurrency limit of {{ service }}
nic_tx: outbound link of {{ node or "the busiest node" }}
nic_rx: NIC receive queues of {{ node or "the busiest node" }}
switch_port: inbound link of {{ node or "the busiest node" }}
bond_link: '{{ "outbound" if is_outbound else "inbound" }} link {{ number }} in the bond of {{ node }}'
switch_link: >-
  {% if direction == "wan" %}WAN link of {{ "site " ~ domain if domain else "the busiest site" }}
  {%- elif direction == "up" %}uplink from {{ "rack " ~ domain if domain else "the busiest rack" }} to the spine
  {%- else %}downlink from the spine to {{ "rack " ~ domain if domain else "the busiest rack" }}{% endif %}
backplane: switch backplane
one_of_several: "{{ label }} (another in some runs)"
other: "{{ name }}"
