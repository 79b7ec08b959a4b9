"""A differential test of routes, subnets and MTUs: scenarios go to real daemons and to netsim.

1. `generate` draws the scenarios from a seed.
2. `deploy` creates them on the daemons of `daemons.sh`, and `sockets` connects from within them.
3. `record` observes who reaches whom, which tasks start and which transfers hang.
4. `predict` asks netsim the same questions.
"""
