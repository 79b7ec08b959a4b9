netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {mtu: 1400, options: {com.docker.network.driver.mtu: 1500}}}
