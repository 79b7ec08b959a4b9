# The keys of a stack file that `docker stack` accepts, with their types and the Compose file
# version that introduced them (@3.8). docker compose accepts more keys, which `docker stack`
# rejects.
# Source: docker/cli 28.2.2, cli/compose/schema and cli/compose/types.
# Confidence: read in the source and validated against the output of the Docker CLI.
#
# Types: string, number, integer, boolean and null, which can be combined with "or"; duration
# (1m30s);
# port (8080:80); order (start-first or stop-first); strings (a list of unique strings); pairs (a
# mapping, or a list of KEY=VALUE); any; or a name defined under `kinds`.
# "list of TYPE" is a list, "names of TYPE" is a mapping with arbitrary keys, and "|" separates
# alternatives. The key "x-" allows extension keys, and "..." allows any other key.
versions: ["3.0", "3.1", "3.2", "3.3", "3.4", "3.5", "3.6", "3.7", "3.8", "3.9", "3.10", "3.11", "3.12", "3.13"]

kinds:
  file:
    version: string
    services: names of service
    networks: names of network
    volumes: names of volume
    secrets: names of secret @3.1
    configs: names of config @3.3
    x-: any @3.4
  service:
    build: string | build
    cap_add: strings
    cap_drop: strings
    cgroup_parent: string
    cgroupns_mode: string @3.9
    command: string | list of string
    configs: list of reference @3.3
    container_name: string
    credential_spec: credential_spec @3.3
    depends_on: strings
    deploy: deploy
    devices: strings
    dns: string | strings
    dns_search: string | strings
    domainname: string
    entrypoint: string | list of string
    env_file: string | strings
    environment: pairs
    expose: list of string or number
    external_links: strings
    extra_hosts: pairs
    healthcheck: healthcheck
    hostname: string
    image: string
    init: boolean @3.7
    ipc: string
    isolation: string @3.5
    labels: pairs
    links: strings
    logging: logging
    mac_address: string
    network_mode: string
    networks: strings | names of attachment
    oom_score_adj: integer @3.13
    pid: string or null
    ports: ports
    privileged: boolean
    read_only: boolean
    restart: string
    secrets: list of reference @3.1
    security_opt: strings
    shm_size: number or string
    stdin_open: boolean
    stop_grace_period: duration
    stop_signal: string
    sysctls: pairs
    tmpfs: string | strings
    tty: boolean
    ulimits: names of ulimit
    user: string
    userns_mode: string
    volumes: list of volume_use
    working_dir: string
    x-: any @3.7
  build: {context: string, dockerfile: string, args: pairs, labels: pairs @3.3, cache_from: strings @3.2, network: string @3.4,
          target: string @3.4, shm_size: integer or string @3.5, extra_hosts: pairs @3.9, "...": any @3.11}
  reference: string | reference_words
  reference_words: {source: string, target: string, uid: string, gid: string, mode: number, "...": any}
  credential_spec: {config: string @3.8, file: string, registry: string}
  logging: {driver: string, options: names of string or number or null}
  attachment: attachment_words | null
  attachment_words: {aliases: strings, driver_opts: names of string or number @3.13, ipv4_address: string, ipv6_address: string}
  ports: list of published
  published: port | long_port @3.2
  long_port: {mode: string, target: integer, published: integer, protocol: string}
  ulimit: integer | ulimit_words
  ulimit_words: {hard: integer, soft: integer}
  volume_use: string | mount @3.2
  mount: {type: string, source: string, target: string, read_only: boolean, consistency: string, bind: mount_bind,
          volume: mount_volume, tmpfs: mount_tmpfs @3.6}
  mount_bind: {propagation: string, "...": any}
  mount_volume: {nocopy: boolean, "...": any}
  mount_tmpfs: {size: integer, "...": any}
  healthcheck: {disable: boolean, interval: duration, retries: number, test: string | list of string, timeout: duration,
                start_period: duration @3.4, start_interval: duration @3.12}
  deploy: deploy_words | null
  deploy_words: {mode: string, endpoint_mode: string @3.2, replicas: integer, labels: pairs, rollback_config: update @3.7, update_config: update,
                 resources: resources, restart_policy: restart_policy, placement: placement}
  update: {parallelism: integer, delay: duration, failure_action: string, monitor: duration, max_failure_ratio: number,
           order: order @3.4}
  resources: {limits: limits, reservations: reservations}
  limits: {cpus: string, memory: string, pids: integer @3.9}
  reservations: {cpus: string, memory: string, generic_resources: list of generic_resource @3.5}
  generic_resource: {discrete_resource_spec: discrete_resource}
  discrete_resource: {kind: string, value: number}
  restart_policy: {condition: string, delay: duration, max_attempts: integer, window: duration}
  placement: {constraints: list of string, preferences: list of preference @3.3, max_replicas_per_node: integer @3.8}
  preference: {spread: string}
  network: network_words | null
  network_words: {name: string @3.5, driver: string, driver_opts: names of string or number, ipam: ipam, external: boolean | external,
                  internal: boolean, attachable: boolean @3.2, labels: pairs, x-: any @3.7}
  ipam: {driver: string, config: list of ipam_config}
  ipam_config: {subnet: string}
  volume: volume_words | null
  volume_words: {name: string @3.4, driver: string, driver_opts: names of string or number, external: boolean | external, labels: pairs,
                 x-: any @3.7}
  secret: {name: string @3.5, file: string, external: boolean | external, labels: pairs, driver: string @3.8,
           driver_opts: names of string or number @3.8, template_driver: string @3.8, x-: any @3.7}
  config: {name: string @3.5, file: string, external: boolean | external, labels: pairs, template_driver: string @3.8, x-: any @3.7}
  external: {name: string}

# Required keys.
needed:
  mount: [type]
  ulimit_words: [soft, hard]

# Version 2 keys that `docker stack` rejects before it validates anything else.
forbidden: [extends, volume_driver, volumes_from, cpu_quota, cpu_shares, cpuset, mem_limit, memswap_limit]

# Keys that `docker stack` accepts but ignores.
ignored: [build, cgroupns_mode, cgroup_parent, container_name, devices, domainname, expose,
          external_links, ipc, links, mac_address, network_mode, pid, privileged, security_opt,
          shm_size, userns_mode]

# The types to which interpolated strings are cast. * matches any key or list index.
after_variables:
  integer: [services.*.configs.*.mode, services.*.secrets.*.mode, services.*.healthcheck.retries, services.*.deploy.replicas,
            services.*.deploy.update_config.parallelism, services.*.deploy.rollback_config.parallelism,
            services.*.deploy.restart_policy.max_attempts, services.*.deploy.placement.max_replicas_per_node,
            services.*.ports.*.target, services.*.ports.*.published, services.*.ulimits.*, services.*.ulimits.*.hard,
            services.*.ulimits.*.soft, services.*.oom_score_adj]
  number: [services.*.deploy.update_config.max_failure_ratio, services.*.deploy.rollback_config.max_failure_ratio]
  boolean: [services.*.healthcheck.disable, services.*.privileged, services.*.read_only, services.*.stdin_open, services.*.tty,
            services.*.volumes.*.read_only, services.*.volumes.*.volume.nocopy, networks.*.external, networks.*.internal,
            networks.*.attachable, volumes.*.external, secrets.*.external, configs.*.external]

# The managers reject a smaller limit or reservation, unless it is 0.
min_resources:
  cpus: {value: 0.001, unit: CPUs, source: "SwarmKit manager/controlapi/service.go validateResources", confidence: high}
  memory: {value: 4194304, unit: B, source: "SwarmKit manager/controlapi/service.go validateResources", confidence: high}

# The key of a stack file for each field of a service spec, including those of its task and its
# container. A second word names a conversion, or a further table. With "!", zero differs from unset.
# Source: docker/cli 28.2.2, cli/compose/convert/service.go.
spec_fields:
  service:
    EndpointSpec.Ports: ports port
    Mounts: volumes mount
    Hostname: hostname hidden
    Init: init
    Sysctls: sysctls
    Ulimits: ulimits ulimits
    StopSignal: stop_signal
    StopGracePeriod: stop_grace_period duration !
    Healthcheck: healthcheck healthcheck
    LogDriver.Name: logging.driver
    Mode.Replicated.Replicas: deploy.replicas !
    Mode.ReplicatedJob.TotalCompletions: deploy.replicas !
    EndpointSpec.Mode: deploy.endpoint_mode
    Placement.Constraints: deploy.placement.constraints
    Placement.Preferences: deploy.placement.preferences preference
    Placement.MaxReplicas: deploy.placement.max_replicas_per_node
    Resources.Limits: deploy.resources.limits resources
    Resources.Reservations: deploy.resources.reservations resources
    RestartPolicy: deploy.restart_policy restart_policy
    UpdateConfig: deploy.update_config update
    RollbackConfig: deploy.rollback_config update
  port: {TargetPort: target, PublishedPort: published, Protocol: protocol, PublishMode: mode}
  mount: {Type: type, Source: source, Target: target, ReadOnly: read_only, VolumeOptions.DriverConfig.Name: volume.driver,
          VolumeOptions.DriverConfig.Options.type: volume.driver_opts.type}
  healthcheck: {Test: test test, Interval: interval duration, Timeout: timeout duration, StartPeriod: start_period duration,
                StartInterval: start_interval duration, Retries: retries}
  preference: {Spread.SpreadDescriptor: spread}
  resources: {NanoCPUs: cpus cpus, MemoryBytes: memory bytes, Pids: pids}
  restart_policy: {Condition: condition, Delay: delay duration !, MaxAttempts: max_attempts, Window: window duration}
  update: {Parallelism: parallelism !, Delay: delay duration, FailureAction: failure_action, Monitor: monitor duration,
           MaxFailureRatio: max_failure_ratio, Order: order}
