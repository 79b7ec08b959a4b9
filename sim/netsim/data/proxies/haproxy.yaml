# The format is described in data/README.md.
language: HAProxy configuration
source: https://docs.haproxy.org/3.2/configuration.html, and measurements of HAProxy 3.2.26
confidence: high
time_unit: ms
file_argument: '(?<!\S)-f +([\w./-]+)'
files:
  - /usr/local/etc/haproxy/haproxy.cfg
  - /etc/haproxy/haproxy.cfg
  - /bitnami/haproxy/conf/haproxy.cfg
file_names: 'haproxy.*\.(cfg|conf|template|tmpl)$'
listen: {scripts: entrypoint}
mounts: 'etc/haproxy$|\.cfg$'
variable: '\$(\{)?(?P<name>\w+)(?(1)(?::?-(?P<default>[^{}\n]*))?\})'
sections: [global, defaults, frontend, backend, listen, resolvers, userlist, peers, mailers, cache,
  program, ring, http-errors, log-forward, fcgi-app, crt-store, traces, acme]
two_word_keywords: [timeout, option, hold, http-request, http-response, tcp-request]
# The options of a server that have no argument.
server_flags: [agent-check, allow-0rtt, backup, check, check-send-proxy, check-ssl, check-via-socks4,
  disabled, enabled, non-stick, ssl, ssl-reuse, stick, strict-maxconn, tfo, tls-tickets]

rules:
  # Unlike the preset, HAProxy itself has no default timeouts.
  - match: backend
    set: {timeout: null, connect_timeout: null}
  - match: 'timeout server (\S+)'
    set: {timeout: =time(value)}
  - match: 'timeout connect (\S+)'
    set: {connect_timeout: =time(value)}
  - match: 'option (?:http-server-close|httpclose|forceclose)'
    set: {connection: new}
  # The preset has the default of each release. In TCP mode, a close is always passed on.
  - match: option abortonclose off
    set: {ignore_disconnect: true}
  - match: option abortonclose
    set: {ignore_disconnect: false}
  - match: '(?:backend|option abortonclose off)'
    if: given.get('mode') != 'http'
    set: {ignore_disconnect: false}

  # Names are resolved on a timer, whatever their TTL. A plain server uses only one address.
  - match: 'server resolvers .*'
    set: {dns.once: false}
  - match: '(?:server resolvers|timeout resolve) .*'
    if: has_tasks and (is_pool or 'server-template' in given)
    set:
      discovery: =time(given.get('timeout resolve', '1s'))
  - match: 'server-template \S+ (\d+(?:-\d+)?) .*'
    if: has_tasks and not is_pool
    set:
      max_backends: =number(value.split('-')[-1]) - (number(value.split('-')[0]) - 1 if '-' in value else 0)
  # A truncated answer is discarded. Measured with Docker 28.5.2: 30 tasks work, and 31 do not.
  - match: '(?:server resolvers|accepted_payload_size) .*'
    if: has_tasks and 'tcp' not in given.get('nameserver', '').partition('@')[0].split(' ')[-1]
    set:
      dns.max_answer_size: =size(given.get('accepted_payload_size', '512'))
  # A task that has left the answer gets requests for this long.
  - {match: 'hold obsolete (\S+)', if: has_tasks and seconds(value), omits: hold obsolete}
  # A short timeout also cuts off ordinary clients.
  - match: 'timeout (?:client|http-request) (\S+)'
    if: 0 < seconds(value) < 1
    omits: =name

  - match: balance leastconn
    if: &has_choice is_pool or has_tasks and 'server-template' in given
    set: {algorithm: least-connections}
  - match: 'balance random(?:\(\d+\))?'
    if: *has_choice
    set: {algorithm: two-choices, distinct_choices: false}
  - {match: 'balance random\(1\)', if: *has_choice, set: {algorithm: random}}
  # Measured on 3.4.7: one draw from a ring, on which ten equal servers had 7% to 13% each.
  - match: backend
    if: (primaries > 1 or has_tasks and 'server-template' in given) and 'balance' not in given and version >= (3, 3)
    set: {algorithm: random}
    omits: uneven shares of the default balance
  - match: '(?:balance (?!roundrobin|static-rr|leastconn|random(?:\([12]\))?$)|cookie |stick |server weight ).*'
    if: >-
      (is_pool or has_tasks and 'server-template' in given)
      and not (is_set and name == 'balance' and given.balance == 'first')
    set: {approximates: "=name.split()[-1]"}
    omits: =name
  - match: '(?:balance (?:source|uri|url_param|hdr)|cookie |stick ).*'
    if: hides_replicas
    warns: affinity-ineffective
  - {match: balance first, if: is_set, set: {algorithm: first}}
  - {match: server backup, if: is_set and not is_pool, set: {algorithm: first}}
  - {match: server backup, if: is_pool and is_set, omits: =name}
  # Measured on 3.4.7: a backup is never used for a full queue.
  - {match: server backup, if: not is_set and 'server maxconn' in given, omits: =name}

  - match: 'retries (\d+)'
    set: {retries.max: =number(value)}
  - match: 'option redispatch(?: -?[1-9]\d*)?'
    if: *has_choice
    set: {retries.same_backend: false, retries.other_backend: true, retries.backoff: 0s}
  - match: 'retry-on .*empty-response.*'
    set: {retries.retry_on: connection-error}
  - match: 'retry-on .*response-timeout.*'
    set: {retries.retry_on: no-response}
  - match: 'retry-on .*(?:all-retryable-errors|50\d).*'
    set: {retries.retry_on: any}
  - match: retry-on none
    set: {retries.max: 0}

  - match: server check
    set:
      active_check.interval: 2s
      active_check.timeout: 2s
      active_check.failures: 3
      active_check.successes: 2
      active_check.interval_from: end
  - match: 'server inter (\S+)'
    if: &is_probed given.get('server check') == ''
    set: {active_check.interval: =time(value), active_check.timeout: =time(value)}
  # This is the time to connect, which decides how soon a dead server is ejected.
  - match: 'timeout check \S+'
    if: *is_probed
    set:
      active_check.timeout: >-
        =time([seconds(given.get('server inter', '2s')), seconds(given.get('timeout connect', '1d'))] | min)
    omits: =name
  - {match: 'server fall (\d+)', if: *is_probed, set: {active_check.failures: =number(value)}}
  - {match: 'server rise (\d+)', if: *is_probed, set: {active_check.successes: =number(value)}}
  - match: 'option (?:httpchk|(?:mysql|pgsql|redis)-check)(?! off).*'
    if: *is_probed
    set: {active_check.calls_service: true}
  - match: server on-marked-down shutdown-sessions
    if: is_set and given.get('server check') == ''
    set: {active_check.closes_connections: true}
  - {match: server on-marked-down shutdown-sessions, if: not is_set, omits: =name}

  - match: 'server maxconn ([1-9]\d*)'
    set:
      limit.concurrency: =number(value)
      limit.per: backend
      limit.queue: 1000000
      limit.queue_timeout: =time(given.get('timeout connect', '0'))
  - match: 'server maxconn [1-9]\d*'
    if: given.get('mode') != 'http'
    omits: idle connections that count toward maxconn
  - match: 'timeout queue (\S+)'
    if: given.get('server maxconn', '0') != '0'
    set: {limit.queue_timeout: =time(value)}

may_reject:
  - {match: uneven shares of the default balance, idle: headroom, ratio: 1.3}
  - {match: 'server minconn (\d+)', idle: concurrency}
  - {match: 'server maxqueue [1-9]\d*', idle: headroom}
  - {match: '(?:rate-limit sessions|max(?:conn|sess|ssl)rate) (\d+)', idle: rate}
  - match: '(?:(?:http|tcp)-request (?:\w+ )?(?:deny|reject|tarpit|silent-drop)|acl) .*_(?:rate|cur|cnt)\b.*'
  - {match: 'server (?:observe|error-limit|on-error) .*', idle: errors}

ignored:
  # Read by the rules above, or equal to what is simulated.
  - 'address|default-server|default_backend|use_backend|mode|balance|hash-type|option \S+ off'
  - 'server (init-addr|resolve-\w+|port|addr|id|cookie|disabled|enabled|check\S*|maxconn 0)'
  - 'nameserver|parse-resolv-conf|resolve_retries|hold (valid|nx|other|refused|timeout)|timeout retry'
  - 'http-check|tcp-check|option (tcp-check|http-keep-alive|allbackups)|http-reuse (safe|aggressive|always)'
  - 'retry-on conn-failure'
  # Processes, logs and TLS.
  - 'daemon|master-worker|user|group|[ug]id|chroot|pidfile|description|stats|monitor\S*|bind(?!.* (maxconn|backlog) )|tune\.(ssl|bufsize|maxrewrite)'
  - 'log\S*|option \S*log\S*|capture|unique-id-\w+|error(file|loc)\w*|ssl-\S+|(ca|crt)-base'
  - 'server (ssl\S*|verify\w*|ca-file|crt|sni|send-proxy\S*)|option (\w*tcpka|contstats)'
  # Directives that rewrite or filter requests, unless they depend on a counter.
  - 'acl(?!.*_(rate|cur|cnt))|redirect|compression|option (forwardfor|forwarded|originalto)'
  - 'http-re(quest|sponse) ((set|add|del|replace)-(?!timeout|bandwidth)\S+|redirect|auth|capture|use-service)'
  - '(http-request (allow|deny|return)|tcp-request)(?!.*(_rate|_cur|_cnt|track-))'
  # Timeouts that only slow or idle clients reach.
  - 'timeout (client-fin|http-keep-alive|tunnel|server-fin|tarpit)'

cures:
  # `inter` is also the time that a check gets.
  active_check: &check [{lines: [server: 'check inter {check_timeout} fall {failures}']}]
  faster_active_check: *check
  lenient_active_check: [{lines: [server: 'check inter {check_period} fall {failures}']}]
  passive_check: []  # `observe` needs an active check to bring a server back.
  proxy_retries: &retries
    - lines:
        - backend: retries {retries}
        - &redispatch {backend: option redispatch 1}
        - &dial {backend: 'timeout connect {connect_timeout}'}
  call_retries: *retries
  next_task: [{lines: [*redispatch, *dial]}]
  longer_connect_timeout: [{lines: [*dial]}]
  call_timeouts: &timeout [{lines: [backend: 'timeout server {timeout}']}]
  timeout: *timeout
  poll_faster: &poll [{lines: [resolvers: 'timeout resolve {discovery}']}]
  usual_polling: *poll
  resolve_again:
    - lines:
        - resolvers: nameserver docker 127.0.0.11:53
        - resolvers: timeout resolve {discovery}
        - server: resolvers docker init-addr libc,none
  least_connections: [{lines: [backend: balance leastconn]}]
