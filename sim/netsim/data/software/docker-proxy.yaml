description: a Docker socket proxy
role: docker
priority: 270
image_contains: [socket-proxy, dockersocket, docker-proxy]
cost:
  cpu: [200us, 1ms, 5ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
