"""The smallest scenario that sends a request, for smoke tests."""

MINIMAL_SCENARIO = """
netsim: 1
duration: 10ms
warmup: 0s
nodes: {m: {role: manager, cores: 1}}
networks: {n: {driver: overlay}}
services: {s: {networks: [n], ports: [{published: 80, target: 80}], work: {cpu: 1us}}}
load: {w: {from: outside, to: "s:80", users: 1, think_time: 1ms}}
"""
