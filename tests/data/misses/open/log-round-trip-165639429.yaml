# check: log-round-trip
# seed: 165639429
# why:
#   an import has the logged rates and medians, and passes: Score(rate_error=0.12761463880646629, latency_error=0.006012742364767898, at_logged_load='pass', at_overload='fail')
# size:
#   an import has the logged rates and medians, and passes: 0.13
# inputs:
#   files:
#     haproxy.cfg: |
#       defaults
#         mode http
#         timeout connect 5s
#         timeout server 30s
#       frontend front
#         bind :80
#         use_backend pohs if { path_beg /shop }
#         use_backend ikiw if { path_beg /wiki }
#       backend pohs
#         server a shop:8000
#       backend ikiw
#         server a wiki:8000
#     stack.yml: |-
#       {
#        "services": {
#         "shop": {
#          "image": "python:3.13",
#          "command": "gunicorn -w 4 -b :8000 app:app",
#          "deploy": {
#           "replicas": 1
#          }
#         },
#         "wiki": {
#          "image": "python:3.13",
#          "command": "gunicorn -w 4 -b :8000 app:app",
#          "deploy": {
#           "replicas": 2
#          }
#         },
#         "proxy": {
#          "image": "haproxy:3.2",
#          "configs": [
#           {
#            "source": "lb",
#            "target": "/usr/local/etc/haproxy/haproxy.cfg"
#           }
#          ],
#          "ports": [
#           "80:80"
#          ]
#         }
#        },
#        "configs": {
#         "lb": {
#          "file": "./haproxy.cfg"
#         }
#        }
#       }
#   proxy: haproxy
#   work:
#     proxy:
#       cpu: 300us
#     shop:
#       cpu:
#         exponential:
#           mean: 18095us
#       io_wait:
#         lognormal:
#           mean: 115ms
#           cv: 0.3
#     wiki:
#       cpu: 2465us
#       io_wait:
#         exponential:
#           mean: 8ms
#   cpu:
#     proxy: 300us
#     shop: 18095us
#     wiki: 2465us
#   shares:
#     shop: 0.43862171566026653
#     wiki: 0.5613782843397335
#   utilization: 0.12644251741989004
