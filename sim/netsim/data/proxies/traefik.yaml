# The format is described in data/README.md. The options of routers, services and
# middlewares are matched in lowercase, without a prefix such as http.middlewares.NAME.
language: Traefik configuration
source: https://doc.traefik.io/traefik/reference/, and measurements of Traefik 3.7.1
confidence: high
time_unit: s
file_argument: '(?i)--configfile[ =]([\w./-]+)'
files: [/etc/traefik/traefik.toml, /etc/traefik/traefik.y*ml, traefik.toml, traefik.y*ml]
listen: {own_port: 8080}  # The entry point of the dashboard and the ping.
mounts: '^/etc/traefik$|\.(toml|ya?ml)$|dynamic$'
variable: '\{\{ *env +["`](?P<name>\w+)["`] *\}\}'
environment: 'TRAEFIK_(PROVIDERS|ENTRYPOINTS|SERVERSTRANSPORT|EXPERIMENTAL)_'

# The images whose tag is Traefik's version.
official_image: '(docker\.io/)?(library/)?traefik(:latest|:v?\d[\w.-]*(@\S+)?)?'
# The options with which the major versions from `since` to `until` exit. Measured on 3.7.1, and
# documented for version 2. An unknown flag has no effect if there is a configuration file.
rejected:
  swarm_mode: {since: 3, options: 'providers\.docker\.swarmmode'}
  removed:
    since: 3
    options: 'providers\.(marathon|rancher|docker\.tls\.caoptional)|pilot|experimental\.http3|tracing\.jaeger'
  unknown_to_3:
    since: 3
    is_only_for_flags: true
    options: 'providers\.docker\.swarmmoderefreshseconds|providers\.swarm\.swarmmode|metrics\.influxdb'
  version_1: {since: 2, is_only_for_flags: true, options: 'docker|web|acme|defaultentrypoints|loglevel'}
  swarm_provider: {since: 2, until: 2, is_only_for_flags: true, options: 'providers\.swarm'}

rules:
  # Traefik connects to fixed names or to the VIP, instead of the tasks that it polls.
  - match: servers
    set:
      discovery: ='once' if is_pool else none
  - match: '(?:serverstransport\.)?(?:forwardingtimeouts\.)?dialtimeout (\S+)'
    set: {connect_timeout: =time(value)}
  - match: '(?:serverstransport\.)?forwardingtimeouts\.responseheadertimeout (\S+)'
    set: {timeout: =time(value)}
  - match: '(?:serverstransport\.)?forwardingtimeouts\.idleconntimeout (\S+)'
    set: {connection.idle: =time(value)}
  - match: '(?:serverstransport\.)?maxidleconnsperhost (\d+)'
    set: {connection.max_idle: =number(value) or 2}
  - match: '(?:serverstransport\.)?maxidleconnsperhost -1'
    set: {connection: new}

  # A retry runs the strategy again, and can get the server that has just failed.
  - match: 'loadbalancer\.strategy p2c'
    if: has_tasks or is_pool
    set: {algorithm: two-choices}
  - match: 'loadbalancer\.strategy leasttime'
    if: has_tasks or is_pool
    set: {algorithm: least-connections}
  - match: 'loadbalancer\.(strategy(?! wrr| p2c)|sticky(?!\S* (?i:false)$)).*'
    if: has_tasks or is_pool
    set: {approximates: =value}
    omits: =name
  - match: 'loadbalancer\.(?:strategy hrw|sticky(?!\S* (?i:false)$)).*'
    if: hides_replicas
    warns: affinity-ineffective

  - match: 'retry\.attempts (\d+)'
    set: {retries.max: =number(value) - 1, retries.retry_on: no-connection}
  - match: 'retry\.initialinterval (\S+)'
    set: {retries.backoff: =time(value) or '0s'}

  - match: 'loadbalancer\.healthcheck\.path .+'
    set: {active_check.sequential: true, active_check.calls_service: true}
    omits: reset of health checks when another service changes
  - match: 'loadbalancer\.healthcheck\.interval (\S+)'
    if: &is_probed "'loadbalancer.healthcheck.path' in given"
    set: {active_check.interval: =time(value)}
  - match: 'loadbalancer\.healthcheck\.timeout (\S+)'
    if: *is_probed
    set: {active_check.timeout: =time(value)}
  - match: 'loadbalancer\.passivehealthcheck\b.*'
    set:
      passive_check.max_fails: =number(given.get('loadbalancer.passivehealthcheck.maxfailedattempts', 1))
      passive_check.fail_timeout: =time(given.get('loadbalancer.passivehealthcheck.failurewindow', '10s'))
      passive_check.recovery: full
      passive_check.eject_single: true
    omits: ejection after an error status

  # A request waits for half the time between two tokens, and at most 500 ms. A limit by header is
  # not applied, because the number of its values is unknown.
  - match: 'ratelimit\.average ([1-9]\d*)'
    if: "'ratelimit.sourcecriterion.ip' not in given | join and 'ratelimit.sourcecriterion.requestheader' not in given | join"
    set:
      rate_limit.rate: =('%f' % (number(value) / seconds(given.get('ratelimit.period', '1s')))).rstrip('0').rstrip('.') ~ '/s'
      rate_limit.burst: =number(given.get('ratelimit.burst', 1)) or 1
      rate_limit.max_delay: =time([0.5, seconds(given.get('ratelimit.period', '1s')) / number(value) / 2] | min) or '0s'
      rate_limit.per: ='task' if given.get('ratelimit.sourcecriterion.requesthost') | lower == 'true' else 'source'
  - match: 'inflightreq\.amount ([1-9]\d*)'
    if: "'inflightreq.sourcecriterion.ip' not in given | join and 'inflightreq.sourcecriterion.requestheader' not in given | join"
    set: {limit.concurrency: =number(value)}

  - match: 'buffering\.maxrequestbodybytes (\S+)'
    set: {max_request_size: =size(value)}
  - match: 'buffering\.maxresponsebodybytes (\S+)'
    set: {max_response_size: =size(value)}

may_reject:
  - {match: 'circuitbreaker\.expression .*?LatencyAtQuantileMS\((\d+(?:\.\d*)?)\) *>=? *(\d+).*', idle: latency}
  - {match: 'circuitbreaker\.expression .*', idle: errors}

ignored:
  # Read by the rules above or by the software preset, or equal to what is simulated.
  - 'tasks|rule\w*|service|middlewares|priority|chain|providers\.(file|(docker|swarm)(?!\.watch))|\S+\.watch (?i:true)|configfile'
  - 'ratelimit\.(burst|period|average 0)|\w+\.sourcecriterion\.requesthost'
  - 'loadbalancer\.(servers?\.(port|scheme|url|address)|serverstransport|passhostheader|strategy wrr)'
  - 'loadbalancer\.healthcheck\.(port|scheme|hostname|method|headers|status|followredirects)'
  - '(?!providers\.(docker|swarm)\.watch)\S+ (?i:false)$'
  # Logs and TLS, including the options of version 1.
  - 'x-\S+|api|ping|global|core|log\w*|accesslog\w*|metrics|tracing|observability|pilot|tls|certificatesresolvers'
  - '(serverstransport\.)?(insecureskipverify|rootcas|servername|certificates)'
  - 'entrypoints(\.[^. ]+)?(?= )|entrypoints\.[^. ]+\.(address|asdefault|http[23]?|udp|forwardedheaders|proxyprotocol)'
  - 'entrypoints\.[^. ]+\.(reuseport|observability|tls|redirect|transport\.respondingtimeouts\.readtimeout(?! [1-9]\d{0,2}ms$))'
  - 'docker|acme|web|debug|defaultentrypoints'
  # Middlewares that rewrite or filter requests. Their cost is part of the CPU time.
  - 'redirect\w+|headers|(add|strip)prefix\w*|replacepath\w*|ip(allow|white)list|(basic|digest)auth'
  - 'compress|buffering\.mem\w+bytes|contenttype|loadbalancer\.(responseforwarding|proxyprotocol)'
  # A middleware from elsewhere, unless its name suggests that it shapes traffic.
  - 'missing middleware(?!.*(limit|throttl|retry|breaker|inflight|buffer|cache))'

cures:
  active_check: &check
    - lines:
        - service: loadbalancer.healthcheck.path=/
        - service: loadbalancer.healthcheck.interval={interval}
        - service: loadbalancer.healthcheck.timeout={check_timeout}
      note: change.check_path
  faster_active_check: *check
  passive_check:
    - since: [3, 6]
      lines:
        - service: loadbalancer.passivehealthcheck.maxfailedattempts={max_fails}
        - service: loadbalancer.passivehealthcheck.failurewindow={fail_timeout}
  proxy_retries:
    - lines:
        - middleware: retry.attempts={attempts}
        - &dial {static: 'serversTransport.forwardingTimeouts.dialTimeout={connect_timeout}'}
  call_retries: []  # The middleware never repeats a request that has been sent.
  next_task: &connect [{lines: [*dial]}]
  longer_connect_timeout: *connect
  call_timeouts: &timeout [{lines: [static: 'serversTransport.forwardingTimeouts.responseHeaderTimeout={timeout}']}]
  timeout: *timeout
  poll_faster: &poll
    - {since: [3], lines: [static: 'providers.swarm.refreshSeconds={discovery}']}
    - {before: [3], lines: [static: 'providers.docker.swarmModeRefreshSeconds={discovery}']}
  usual_polling: *poll
  least_connections: [{since: [3, 4], lines: [service: loadbalancer.strategy=p2c]}]
  close_on_timeout: []
