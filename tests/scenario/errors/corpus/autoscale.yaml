netsim: 1
nodes:
  manager: {role: manager, count: 1}
services:
  both: {autoscale: {target: {requests: 5/s, workers: 50%}, max: 3}}
  none: {autoscale: {target: {}, max: 3}}
  other: {autoscale: {target: {memory: 50%}, max: 3}}
  bare: {autoscale: {target: {requests: 5}, max: 3}}
