# What `stacks.py` draws from, by key path. The managers' own rules are left out, because the mock
# engine does not apply them.
names: [web, api, db, cache, worker]
files: {a.env: "# Workers\nWEB_CONCURRENCY=3\n", export.env: "export A=b\n", key.txt: "a"}
programs:
  - {image: "example/shop:1"}
  - {image: "registry.example.com:5000/shop/api:V1"}
  - {image: "postgres:17"}
  - {image: "redis:7", command: "redis-server --maxclients 500"}
  - {image: "nginx:1.27"}
  - {image: example/shop, command: "gunicorn app:app -w 2 # --workers 8"}
  - {image: example/shop, command: "gunicorn app:app --name a#b\n# -w 8\n--threads 4"}
  - {image: example/shop, command: [gunicorn, app, "--workers=${WORKERS:-5}"]}
  - {image: example/shop, entrypoint: uvicorn, command: "app:app --workers '3'"}
  - {image: example/shop, command: gunicorn app, env_file: a.env}
  - {image: example/shop, command: "sh -c 'exec gunicorn app -w 6'"}
  - {image: example/shop, command: "sh -c 'echo start && gunicorn app -w 6'"}
ports:
  - ["PORT:8000"]
  - ["0.0.0.0:PORT:8000/tcp", "PORT:53/udp"]
  - [8000]
  - [{target: 8000, published: PORT, mode: host}]
  - [{target: 8000, published: PORT, mode: Host, protocol: TCP}]
  - [{target: 8000, published: PORT}]
service:
  networks: [[front], [front, back], {back: {aliases: [other]}}, [shared, default], {front: null}]
  volumes:
    - ["data:/var/lib/postgresql/data"]
    - ["/srv/data:/data"]
    - ["/etc/localtime:/etc/localtime:ro", /cache]
    - [{type: volume, source: share, target: /data}]
    - [{type: tmpfs, target: /tmp}]
  secrets: [[key], [{source: key, target: other}]]
  hostname: [fixed, "{{.Node.Hostname}}"]
  init: [true, false]
  restart: ["no", always, on-failure, "on-failure:3", unless-stopped]
  stop_signal: [SIGQUIT, SIGINT, TERM, SIGKILL]
  stop_grace_period: [0s, 1m30s, 1.5s, .5s, 9000h, "0"]
  sysctls: [{net.core.somaxconn: 1024}, [net.ipv4.tcp_tw_reuse=1], {net.ipv4.ip_local_port_range: 1024 65000}]
  ulimits: [{nofile: 2048}, {nofile: {soft: 1024, hard: 4096}}, {nproc: 100}, {nofile: -1}]
  healthcheck.test: [curl -f localhost:8000, [CMD, pgrep, app], [CMD-SHELL, test -f /ready], [NONE], [curl, localhost]]
  healthcheck.interval: [5s, 0s, 1m, 8760h, 1500ms]
  healthcheck.timeout: [.5s, 3s, 0s]
  healthcheck.retries: [0, 1, 5, 9999]
  healthcheck.start_period: [0s, 40s]
  healthcheck.start_interval: [1s, 250ms]
  deploy.replicas: [0, 1, 3, "${REPLICAS:-2}"]
  deploy.endpoint_mode: [vip, VIP, ""]
  deploy.resources.limits.cpus: ["0.5", "1.", 5e-1, "${CPUS:-}", "2", "0", "1/4"]
  deploy.resources.limits.memory: [512M, 1g, "1e9", 1.5GiB, "0", 256 mb]
  deploy.resources.limits.pids: [-1, 0, 100]
  deploy.resources.reservations.cpus: ["0.1", ".25"]
  deploy.resources.reservations.memory: [64M, "134217728"]
  deploy.restart_policy.condition: [any, on-failure, none]
  deploy.restart_policy.delay: [0s, 1s, 2m]
  deploy.restart_policy.max_attempts: [0, 3]
  deploy.restart_policy.window: [0s, 120s]
  deploy.update_config.parallelism: [0, 1, 2]
  deploy.update_config.delay: [0s, 10s]
  deploy.update_config.order: [start-first, stop-first]
  deploy.update_config.monitor: [0s, 30s]
  deploy.update_config.failure_action: [pause, continue, rollback]
  deploy.update_config.max_failure_ratio: [0, 0.25]
  deploy.rollback_config: [{parallelism: 0}, {order: start-first, delay: 1s}]
  deploy.placement.constraints: [[node.role == Manager], [Node.Role==manager], [node.labels.zone != b], [node.hostname == a]]
  deploy.placement.preferences: [[{spread: node.labels.zone}], [{spread: Node.Labels.Rack}]]
  deploy.placement.max_replicas_per_node: [0, 2]
top:
  networks.front: [null, {driver: overlay, attachable: true}, {driver_opts: {encrypted: "false"}}, {driver_opts: {encrypted: ""}}]
  networks.back:
    - null
    - {driver_opts: {com.docker.network.driver.mtu: 1400}}
    - {ipam: {config: [{subnet: 10.9.0.0/22}]}}
    - {ipam: {config: [{subnet: 10.9.0.0/24}, {subnet: 10.9.4.0/24}]}}
    - {driver: "weaveworks/net-plugin:latest"}
  networks.shared: [{external: true}, {external: true, name: shared}]
  volumes.data: [null, {external: true}, {name: pg}]
  volumes.share: [{driver: rexray}, {driver_opts: {type: nfs, device: ":/a", o: addr=a}}]
  secrets.key: [{file: key.txt}]
# A path that starts with a slash is at the top of the file.
wrong:
  image: [Example/Shop/Api, "example/Shop:1", "Shop"]
  command: ["echo 'open", 5]
  env_file: [export.env]
  restart: [sometimes, "on-failure:x", "always:3"]
  volumes: [["missing:/data"], [{type: bind, target: /a}], [{type: tmpfs, source: a, target: /a}], ["a::b"], [{type: nfs, target: /a}],
            [{type: bind, source: /a, target: /a, volume: {nocopy: true}}]]
  secrets: [[missing]]
  configs: [[missing]]
  networks: [[missing], front]
  ports: [["80:80:80:80"], ["70000:80"], ["80/icmp"]]
  healthcheck: [{disable: true, test: [CMD, a]}, {interval: 5}, {timeout: 1d}]
  environment: [{A: true}, [A=1, A=1], {1: a}]
  mem_limit: [1g]
  depends_on: [{db: {condition: service_healthy}}]
  deploy.mode: [Global, daemon]
  deploy.replicas: ["2", 1.5]
  deploy.resources.limits.cpus: [0.5, half, "0.0000000001"]
  deploy.resources.limits.memory: [1x, "", 512]
  deploy.update_config.order: [Start-First]
  /volumes.data: [{external: true, driver: local}, {name: a, external: {name: b}}]
  /networks.shared: [{name: a, external: {name: b}}]
  /version: ["2.4", 3.8, "3.1"]
