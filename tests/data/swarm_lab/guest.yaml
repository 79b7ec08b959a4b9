# From `python -m tools.swarm_lab starts`, without load: the median time from the stop signal of a
# program that exits at once to the start of its replacement was 2.9 s. netsim's default on one CPU
# is 0.87 s: 0.29 s of CPU time, at the third of the CPU that its assumed background threads leave.
name: guest
description: A User-mode Linux guest of the swarm lab
base: stock
speed: 0.3
