# Clients that give up when the server closes their session.
netsim: 1
nodes: {node: {count: 3, role: manager}}
services:
  chat: {replicas: 2, ports: ["80:80"]}
load:
  users: {from: outside, to: "chat:80", sessions: 50, client: ws, session: {stop_on: disconnect}}
