netsim: 1
swarm: {engine: "29.9"}
nodes: {m: {role: manager, engine: podman}, w: {engine: 28}}
