# Events whose effect a run cannot rule out.
replica_set: >-
  After a partition between the members of {{ replica_set }} heals, they can hold another election or evict a member.
  netsim does not simulate that.
update: >-
  The update of {{ service }} overlaps a partition. Real swarms have then failed requests that netsim served.
managers_in_turn: >-
  dockerd restarts on several managers in turn. A real swarm has then failed requests that netsim served.
