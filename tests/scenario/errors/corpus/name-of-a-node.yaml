netsim: 1
nodes: {m: {role: manager, count: 2}}
services: {m-1: {}}
