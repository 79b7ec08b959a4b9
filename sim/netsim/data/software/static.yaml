description: a static web server
extends: [nginx]
role: pages
cost:
  cpu: [50us, 200us, 1ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
