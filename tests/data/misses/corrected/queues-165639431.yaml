# check: queues
# seed: 165639431
# why:
#   the max load interval covers the exact value: 'M/M/1 timeout 500ms: 38.175243537448715 (36.6 to 39.86), exactly 36.18'
# inputs:
#   M/M/1 saturation:
#     service_s: 0.02
#     metric: null
#     limit_s: 0.0
#     workers: 1
#     cv: 1.0
#   M/M/1 p99 < 500ms:
#     service_s: 0.02
#     metric: p99
#     limit_s: 0.5
#     workers: 1
#     cv: 1.0
#   M/M/1 p99 < 200ms:
#     service_s: 0.02
#     metric: p99
#     limit_s: 0.2
#     workers: 1
#     cv: 1.0
#   M/M/8 p99 < 500ms:
#     service_s: 0.1
#     metric: p99
#     limit_s: 0.5
#     workers: 8
#     cv: 1.0
#   M/M/1 timeout 500ms:
#     service_s: 0.02
#     metric: timeout
#     limit_s: 0.5
#     workers: 1
#     cv: 1.0
#   M/D/1 mean < 60ms:
#     service_s: 0.02
#     metric: mean
#     limit_s: 0.06
#     workers: 1
#     cv: 0
#   M/G/1 mean < 100ms:
#     service_s: 0.02
#     metric: mean
#     limit_s: 0.1
#     workers: 1
#     cv: 1.5
