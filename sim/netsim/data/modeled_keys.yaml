# The allow-list of stack file settings. Anything that it does not allow is reported as not modeled.
#
# Each value in a stack, in Compose's long syntax, is written as SECTION.PATH=VALUE without the name
# of its service, network or volume and without list indexes:
#   services.deploy.resources.limits.cpus=0.5
# The first rule with a pattern that matches the start of this text decides, ignoring case. Its
# class is "modeled", "irrelevant" (to performance and availability) or a code from the not_modeled
# group of findings.yaml. A setting that matches no rule is an "other-setting".
#
# A report shows the pattern's capturing group if it has one, and otherwise the path. It never shows
# other parts of a value, which can be a secret.
rules:
  # Exceptions within keys that are otherwise allowed.
  # data/software decides about the flags and variables of a program. Of the application's own
  # variables, which cannot be listed, those are reported whose name suggests a number of workers.
  - class: runtime-setting
    match:
      - 'services\.environment\.([\w.]*(?:concurrency|workers|worker_(?:count|processes|connections)|threads|threadpool\w*|max_children|pool_?(?:size|max)|_pool|max_?(?:client_?)?conn(?:ections|s)?|gomaxprocs))=.'
  - class: network-mode
    match:
      - 'services\.(network_mode)=(?:host|service:|container:)'
  - class: network-volume
    match:
      - 'volumes\.driver=(?!local$)(.+)'
      - 'volumes\.driver_opts\.type=(?!(?:none|tmpfs|bind|ext\d|xfs|btrfs|zfs)$)(.+)'
      - 'services\.volumes\.type=(cluster)'
      - '(?:services\.volumes\.source|volumes\.driver_opts\.device)=(/(?:[^/]+/){0,3}(?:nfs\w*|efs|nas|cifs|smb|gluster\w*|gfs|ceph\w*))(?:/|$)'
  - class: ipv6
    match:
      - 'networks\.(enable_ipv6)=true'
      - 'networks\.driver_opts\.([^=]*ipv6)=true'
      - 'networks\.ipam\.config\.subnet=(.*:.*)'
      - 'services\.networks\.[^=]*\.(ipv6_address)='
      - 'services\.ports\.\w+=(\[[\da-f:]+\][\d:-]*)'
      - 'services\.ports\.(host_ip)=.*:'
  - class: other-setting
    match:
      - 'services\.deploy\.placement\.constraints=\s*(node\.i[dp])\b'
      # An unset variable has left a router or middleware without its name.
      - 'services\.(?:deploy\.)?labels\.(traefik\.\w+\.\w+\.\.[^=]*)'

  - class: modeled
    match:
      - 'services\.(?:image|command|entrypoint|depends_on|links|restart|init|stop_signal|stop_grace_period|env_file)[.=]'
      - 'services\.(?:environment\.|networks\.[^=]*\.aliases=)'
      - 'services\.ulimits\.nofile[.=]'
      - 'services\.sysctls[.=]net\.ipv4\.(?:tcp_[rw]mem=\d+\s+\d+\s+(?:[1-9]\d{5,8}|1\d{9})$|tcp_tw_reuse=[012]$|tcp_slow_start_after_idle=[01]$|ip_local_port_range=\d{1,5}\s+\d{1,5}$)'
      - 'services\.ports\.(?:target|published|protocol|mode)='
      - 'services\.healthcheck\.(?:test|interval|timeout|retries|start_period|start_interval|disable)='
      - 'services\.deploy\.(?:mode|replicas|endpoint_mode)='
      - 'services\.deploy\.placement\.(?:constraints|preferences\.spread|max_replicas_per_node)='
      - 'services\.deploy\.resources\.(?:limits|reservations)\.(?:cpus|memory)='
      - 'services\.deploy\.restart_policy\.(?:condition|delay|max_attempts|window)='
      - 'services\.deploy\.(?:update|rollback)_config\.(?:parallelism|delay|failure_action|monitor|max_failure_ratio|order)='
      - 'networks\.(?:name|driver|external|external\.name|internal|attachable|ipam\.config\.subnet)='
      - 'networks\.driver_opts\.(?:encrypted|dsr|com\.docker\.network\.driver\.(?:mtu|overlay\.vxlanid_list))='
      # Traefik labels that route requests, in the syntax of versions 2 and 3 and of version 1.
      - 'services\.(?:deploy\.)?labels\.traefik\.(?:enable|backend\.loadbalancer\.swarm|(?:docker|swarm)\.(?:network|lbswarm))='
      - 'services\.(?:deploy\.)?labels\.traefik\.(?:[\w-]+\.)?(?:port|backend|frontend\.(?:rule|entrypoints))='
      # proxies/traefik.yaml decides about routers, services and middlewares.
      - 'services\.(?:deploy\.)?labels\.traefik\.(?:http|tcp|udp)\.\w+\.[^.=]+\.'

  - class: irrelevant
    match:
      - '(?:version|name)='
      - '(?:\w+\.)?x-'
      - 'services\.(?:build|cap_add|cap_drop|configs|credential_spec|dns_search|extra_hosts|hostname|isolation|platform|pull_policy|read_only|secrets|stdin_open|tmpfs|tty|user|working_dir)[.=]'
      # docker stack ignores these keys too, which is reported as a finding.
      - 'services\.(?:cgroupns_mode|cgroup_parent|container_name|devices|domainname|expose|external_links|ipc|mac_address|network_mode|pid|privileged|security_opt|shm_size|userns_mode)[.=]'
      - 'services\.networks\.[^=]*\.ipv4_address='
      - 'services\.ports\.(?:name|app_protocol|host_ip)='
      - 'services\.volumes\.(?:type|source|target|read_only|consistency|bind\.\w+|volume\.(?:nocopy|subpath)|tmpfs\.\w+)='
      # These drivers write to the node itself. Options matter only through their driver.
      - 'services\.logging\.(?:driver=(?:json-file|local|none|journald|)$|options\.)'
      - '(?:configs|secrets)\.(?:name|file|external|labels|template_driver)[.=]'
      - 'volumes\.(?:name|driver|driver_opts|external|labels)[.=]'
      - 'networks\.(?:labels[.=]|ipam\.driver=default$|enable_ipv6=false|driver_opts\.com\.docker\.network\.bridge\.name=)'
      - 'services\.(?:deploy\.)?labels\.traefik\.[^=]*(?:sticky|stickiness|swarm)=false$'
      # Traefik labels that only rewrite or filter requests, or configure certificates.
      - 'services\.(?:deploy\.)?labels\.traefik\.(?:constraint(?:-label)?|tags|[\w.-]*(?:protocol|passhostheader|priority|server\.scheme))='
      - 'services\.(?:deploy\.)?labels\.traefik\.(?:[\w-]+\.)?frontend\.(?:redirect|headers|auth\.basic|whitelist)'

  - class: logging-driver
    match:
      - 'services\.logging\.driver=(.*)'
  - class: proxy-label
    match:
      - 'services\.(?:deploy\.)?labels\.(caddy)(?:_\d+)?[.=]'
      - 'services\.(?:deploy\.)?labels\.((?:traefik|com\.df|com\.docker\.lb|[^=]*(?:proxy|nginx|envoy|kong|ingress|bunkerweb))[^=]*)'
  - class: controller-label
    match:
      - 'services\.(?:deploy\.)?labels\.((?![^=]*(?:prometheus|description))[^=]*(?:scal(?:e|ing)|cronjob|ofelia|autoheal|sablier|shepherd|gantry|limit|timeout|retr(?:y|ies)|sticky|balanc)[^=]*)=(?!false$)'
  # Docker itself does not act on labels. The remaining ones describe a service.
  - class: irrelevant
    match:
      - 'services\.(?:deploy\.)?labels\.'
  - class: kernel-setting
    match:
      - 'services\.(ulimits\.\w+|sysctls\.[^=]+|oom_score_adj)'
      - 'services\.sysctls=([^=]+)'
      - 'services\.deploy\.resources\.(limits\.pids)='
  - class: device
    match:
      - 'services\.deploy\.resources\.reservations\.(devices|generic_resources)'
      - 'services\.(gpus|runtime)[.=]'
  - class: compose-feature
    match:
      - '(?:services\.)?(extends|include|profiles)[.=]'
