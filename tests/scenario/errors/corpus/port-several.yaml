netsim: 1
nodes: {m: {role: manager, count: 2}}
services: {a: {ports: ['8000-8010:80']}}
