description: Node-RED
extends: [app]
priority: 120
image_contains: [node-red]
measured_on: Node-RED 4.1.18 on Node 20
cost:
  cpu: [280us, 1100us, 20ms]
  memory: 190MiB
  source: >-
    measured at saturation on a 2.0 GHz Xeon (medium confidence): 1.1 ms for an HTTP flow with one
    function node. The high end is an estimate for longer flows
