# The effect of a machine's CPU topology on CPU time. Confidence levels: see tcp.yaml.
remote_copy: {value: 1.25, unit: factor on the CPU time per copied byte, source: "Cai et al., Understanding Host Network Stack Overheads, SIGCOMM 2021: an application that is not on its NIC's NUMA node loses 20% of its throughput per core", confidence: medium}
