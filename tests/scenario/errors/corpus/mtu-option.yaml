netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {options: {com.docker.network.driver.mtu: 99}}}
