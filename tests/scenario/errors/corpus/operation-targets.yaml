netsim: 1
nodes:
  manager: {role: manager, count: 1}
  worker: {count: 2}
services:
  web: {replicas: 3}
  agent: {mode: global}
operations:
  - {at: 1s, drain: workr-1}
  - {at: 1s, scale: {wep: 3}}
  - {at: 1s, scale: {agent: 3}}
  - {at: 1s, update: {web: {imag: two}}}
  - {at: 1s, update: {web: {replicas: many}}}
  - {at: 1s, rollback: wev}
  - {at: 1s, connect: {web: shop}}
