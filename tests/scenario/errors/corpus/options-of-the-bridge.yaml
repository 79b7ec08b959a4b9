netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {options: {com.docker.network.bridge.gateway_mode_ipv4: routed}}}
