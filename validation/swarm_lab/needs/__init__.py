"""Compares tasks that need a database with real daemons. See docs/internals/swarm-lab.md."""
