# The memory that `netsim plan --cheapest` leaves to a node itself.
system_bytes: {value: 500000000, unit: B, source: "assumed: the kernel, systemd, dockerd, containerd and a shim for each of a few tasks", confidence: low}
