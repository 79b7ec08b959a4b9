# The format is described in data/README.md.
language: a Caddyfile
source: https://caddyserver.com/docs/caddyfile/directives/reverse_proxy, and measurements of Caddy 2.11.4
confidence: high
time_unit: s
file_argument: '(?:--?config|run -c)[ =]([\w./-]+)'
files: [/etc/caddy/Caddyfile, Caddyfile]
file_names: '(?i)caddyfile'
listen: {own_port: 80, own_files: [/etc/caddy/Caddyfile], scripts: entrypoint}
mounts: '^/etc/caddy$|Caddyfile|caddy.*\.json$'
variable: '\{(?:\$|env\.)(?P<name>\w+)(?::(?P<default>[^{}\n]*))?\}'

rules:
  - match: '(?:php_fastcgi.*|transport fastcgi)'
    set: {connection: new}
  - match: 'keepalive (\d\S*)'
    set: {connection.idle: =time(value)}
  - match: 'keepalive_idle_conns_per_host (\d+)'
    set: {connection.max_idle: =number(value)}
  - match: keepalive off
    set: {connection: new}
  - match: 'dial_timeout (\S+)'
    set: {connect_timeout: =time(value)}
  - match: '(?:response_header|read)_timeout (\S+)'
    set: {timeout: =time(value)}
  - match: 'max_size (\S+)'
    set: {max_request_size: =size(value)}
  - {match: 'write_timeout (\S+)', if: 0 < seconds(value) < 1, omits: =name}

  - match: '(?:dynamic a\b.*|refresh \S+)'
    if: has_tasks
    set:
      discovery: =time(given.get('refresh', '1m'))
  - match: '(?:reverse_proxy|php_fastcgi).*'
    if: (is_pool or has_tasks and 'dynamic' in given) and 'lb_policy' not in given
    set: {algorithm: random}
  # A retry runs the policy again, and can get the server that has just failed.
  - match: lb_policy random
    if: &has_choice is_pool or has_tasks and 'dynamic' in given
    set: {algorithm: random}
  - {match: lb_policy first, if: *has_choice, set: {algorithm: first}}
  - {match: lb_policy least_conn, if: *has_choice, set: {algorithm: least-connections}}
  # It often has only one candidate, and favors some positions in the list, so it is approximate.
  - match: 'lb_policy random_choose.*'
    if: *has_choice
    set: {algorithm: two-choices, distinct_choices: false}
  - match: 'lb_policy (?!(?:round_robin|random|least_conn|first|weighted_round_robin( \d+)\1*)$).*'
    if: *has_choice
    set: {approximates: lb_policy}
    omits: =name
  - {match: 'lb_policy (?:cookie|header|query|\w+_hash).*', if: hides_replicas, warns: affinity-ineffective}

  - match: 'lb_retries (\d+)'
    set:
      retries.max: =number(value)
      retries.retry_on: no-response
      retries.exponential: false
      retries.backoff: =time(given.get('lb_try_interval', '0s')) or '0s'
  # As many attempts as fit if each fails at once. Attempts that time out overrun the duration.
  - match: 'lb_try_duration (\S+)'
    set:
      retries.max: >-
        =[(seconds(value) / seconds(given.get('lb_try_interval', '250ms'))) | round(0, 'ceil') | int,
        number(given.get('lb_retries', 100))] | min
      retries.retry_on: no-response
      retries.exponential: false
      retries.backoff: =time(given.get('lb_try_interval', '250ms'))
    omits: deadline of lb_try_duration

  - match: 'fail_duration (\S+)'
    if: seconds(value)
    set:
      passive_check.fail_timeout: =time(value)
      passive_check.max_fails: =number(given.get('max_fails', 1))
      passive_check.recovery: full
      passive_check.eject_single: true
  # Caddy does not probe dynamic upstreams.
  - match: 'health_(?:uri|path|port) .*'
    if: &is_probed "'dynamic' not in given and ('health_uri' in given or 'health_path' in given or 'health_port' in given)"
    set: {active_check.calls_service: true, active_check.interval: 30s, active_check.timeout: 5s}
  - {match: 'health_interval (\S+)', if: *is_probed, set: {active_check.interval: =time(value)}}
  - {match: 'health_timeout (\S+)', if: *is_probed, set: {active_check.timeout: =time(value)}}
  - {match: 'health_fails (\d+)', if: *is_probed, set: {active_check.failures: =number(value)}}
  # Measured on 2.11.2: a passed check does not reset the count.
  - {match: 'health_fails (\d+)', if: number(value) > 1, omits: health_fails that are not in a row}
  - {match: 'health_passes (\d+)', if: *is_probed, set: {active_check.successes: =number(value)}}

  - match: 'max_conns_per_host ([1-9]\d*)'
    set: {limit.concurrency: =number(value), limit.per: backend, limit.queue: 1000000}
  - match: 'unhealthy_request_count ([1-9]\d*)'
    set: {limit.concurrency: =number(value), limit.per: backend, limit.queue: 0}

may_reject:
  - {match: 'unhealthy_status .*', idle: errors}
  - match: '(?:unhealthy_latency|circuit_breaker)\b.*'

ignored:
  # Read by the rules above.
  - 'to|lb_policy round_robin|lb_policy weighted_round_robin( \d+)\1*$|transport http|name|port|resolvers|max_fails|lb_try_interval|versions (1\.1|ipv4)$'
  - 'health_(status|body|headers|method|request_body|follow_redirects)'
  # Processes, logs, TLS and files.
  - 'admin|debug|email|order|storage\w*|persist_config|log\w*|skip_\w+|metrics|tracing|https?_port'
  - 'tls\w*|acme_\w+|auto_https|local_certs|on_demand_tls|pki|default_\w+|bind|servers|protocols'
  - 'root|file_server|try_files|templates|index|split|env|resolve_root_symlink'
  # Directives that rewrite or filter requests. Their cost is part of the CPU time.
  - '@\S+|header\w*|request_(header|body)|redir|respond|rewrite|uri|method|vars|map|abort|error'
  - 'basic_?auth|encode|compression|trusted_proxies\w*|client_ip_headers|flush_interval|\w+_buffers?'

cures:
  active_check: &check
    - lines: [route: health_uri /, route: 'health_interval {interval}', route: 'health_timeout {check_timeout}']
      note: change.check_path
  faster_active_check: *check
  passive_check: &passive [{lines: [route: 'max_fails {max_fails}', route: 'fail_duration {fail_timeout}']}]
  lenient_passive_check: *passive
  proxy_retries: &retries [{lines: [route: 'lb_retries {retries}', &dial {transport: 'dial_timeout {connect_timeout}'}]}]
  call_retries: *retries
  next_task: &connect [{lines: [*dial]}]
  longer_connect_timeout: *connect
  call_timeouts: &timeout [{lines: [transport: 'response_header_timeout {timeout}']}]
  timeout: *timeout
  poll_faster: &poll [{lines: [dynamic: 'refresh {discovery}']}]
  usual_polling: *poll
  least_connections: [{lines: [route: lb_policy least_conn]}]
