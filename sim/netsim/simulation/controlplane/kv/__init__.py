"""Overlay networks without swarm mode, which use an external key-value store and Serf.

Start with `cluster`. `discovery` tracks which hosts are alive, `stale_state` models what hosts keep
after failures, and `constants` has the timing of Consul, etcd and ZooKeeper.
"""
