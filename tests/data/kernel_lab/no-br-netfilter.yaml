base: stock
kernel: {net.bridge.bridge-nf-call-iptables: 0}
