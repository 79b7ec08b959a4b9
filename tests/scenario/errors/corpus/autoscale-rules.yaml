netsim: 1
nodes:
  manager: {role: manager, count: 1}
services:
  few: {replicas: 2, autoscale: {target: {requests: 5/s}, min: 3, max: 5}}
  crossed: {work: {workers: 8}, autoscale: {target: {workers: 50%}, min: 3, max: 2}}
  nothing: {work: {workers: 8}, autoscale: {target: {workers: 0%}, max: 3}}
  everywhere: {mode: global, autoscale: {target: {workers: 50%}, max: 3}}
  idle: {autoscale: {target: {requests: 5/s}, max: 3}}
operations:
  - {at: 1s, scale: {idle: 2}}
