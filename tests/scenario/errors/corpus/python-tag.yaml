netsim: !!python/object/apply:os.system ["true"]
nodes: {worker: {}}
