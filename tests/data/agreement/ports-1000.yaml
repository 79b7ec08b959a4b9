name: ports-1000
description: Egress NAT with 1000 ports
base: stock
kernel: {masquerade_ports: 1000}
