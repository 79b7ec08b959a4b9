# check: log-round-trip
# seed: 165639431
# why:
#   an import has the logged rates and medians, and passes: Score(rate_error=0.05754173160713516, latency_error=0.15745515373327124, at_logged_load='pass', at_overload='fail')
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
#          "image": "ruby:3.4",
#          "command": "puma -w 2 -t 5:5 -p 8000",
#          "deploy": {
#           "replicas": 1
#          }
#         },
#         "wiki": {
#          "image": "node:22",
#          "command": "node server.js",
#          "deploy": {
#           "replicas": 3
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
#       cpu:
#         lognormal:
#           mean: 300us
#           cv: 1.5
#     shop:
#       cpu:
#         exponential:
#           mean: 10816us
#       io_wait:
#         exponential:
#           mean: 9ms
#     wiki:
#       cpu:
#         exponential:
#           mean: 16097us
#   cpu:
#     proxy: 300us
#     shop: 10816us
#     wiki: 16097us
#   shares:
#     shop: 0.5422963089478082
#     wiki: 0.4577036910521918
#   utilization: 0.6649309164966345
