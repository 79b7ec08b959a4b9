"""What a scenario means before the clock starts: `entities.Model`, which every engine gets.

`build` asks `nodes` for the machines, `placement` (with `ranking`) where tasks run, and `addresses` (with `ipam`) what addresses they have; then
`reachable`, `datagrams` and `oversize` see whether every call and every load finds a way.
"""
