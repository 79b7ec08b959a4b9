"""Docker's network drivers, one module each: `bridge`, `gwbridge`, `overlay`, `ingress`, `host`, `macvlan` and `ipvlan` (both on `parent`), `none`.

1. `registry` finds a network's driver by name, built in or of an installed package; `base.Driver` is what each has to answer.
2. While a scenario is read, `check` tells what drivers refuse, with `publishing` for ports and `members` for containers that join and leave.
3. While the model is built, `gateway` says by which network a container reaches the outside.
4. For a packet, `netsim.network.path` asks for the names of the stages in order: ``local`` within a node, ``leave`` and ``enter`` between nodes,
   ``balance`` to a virtual address, ``publish`` from outside, ``egress`` to there.

``data/stages.yaml`` has the meaning of the stages, and profiles what they cost.
"""
