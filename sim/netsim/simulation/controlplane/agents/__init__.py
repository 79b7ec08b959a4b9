"""What dockerd does on each node. An assigned task passes through it in this order:

1. `agent` takes it; `pulls` fetches its image, and `bindings` brings its networks and their services to the node.
2. Creating and starting it is work on the node's cores (`dockerd_cpu`), which are shared max-min fairly (`sharing`).
3. While it runs, `health` checks it, `memory` may kill it, and its threads may compute (`computing`).
4. `agent` stops it, and reports each state to the managers.

`standalone` has the containers outside any service, of which no manager knows.
"""
