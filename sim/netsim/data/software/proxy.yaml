description: a proxy
role: proxy
priority: 220
image_contains: [traefik, haproxy, envoy, caddy, nginx, openresty, varnish, squid, kong,
  library/httpd, apache, jwilder, swag, lighttpd]
service_names: [nginx, traefik, haproxy, 'load[_-]?balancer', 'reverse[_-]proxy', gateway, ingress]
cost:
  cpu: [50us, 150us, 1100us]
  source: >-
    measured: nginx with new connections on both sides takes 0.18 ms at 600 req/s and up to 1.1 ms
    at light load; the low end, for reused connections, is an estimate
