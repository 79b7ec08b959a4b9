name: ports-300
description: Egress NAT with 300 ports
base: stock
kernel: {masquerade_ports: 300}
