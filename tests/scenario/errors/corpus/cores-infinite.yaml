netsim: 1
nodes: {m: {role: manager, cores: .inf}}
