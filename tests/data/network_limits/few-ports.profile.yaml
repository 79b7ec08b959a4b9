name: few-ports
base: stock
kernel: {version: 5.15, masquerade_ports: 300}
