netsim: 1
nodes: {box: {count: 2}}
networks: {net: {attachable: true}}
faults: [{at: 1s, crash: leader}]
operations: [{at: 1s, drain: box-1}]
