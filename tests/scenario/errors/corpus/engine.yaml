netsim: 1
swarm: {engine: "28.9"}
nodes: {m: {role: manager, engine: podman}, w: {engine: 28}}
