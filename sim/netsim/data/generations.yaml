# The single-core speed of each `cpu_model`, relative to the CPUs on which the profiles stock and
# tuned were measured. It scales the network stages and dockerd, but not the CPU time that a
# scenario gives for its services, which should be measured on the target machines.
skylake: {value: 1, unit: times, source: "the profiles were measured on Xeons from 2016 to 2018, Broadwell and Skylake at 3.4 to 3.8 GHz", confidence: high}
cortex-a72: {value: 0.32, unit: times, source: "sbc-bench, published 7-zip results: four cores at 1.5 GHz score 5500 to 5750, and two Skylake cores with SMT at 3.6 GHz score 11810, assuming that SMT adds 30%", confidence: low}
cortex-a76: {value: 0.59, unit: times, source: "leoncode.co.uk, published sysbench results for one core: 2737 on a Raspberry Pi 5 and 1478 on a Raspberry Pi 4 (cortex-a72)", confidence: low}
