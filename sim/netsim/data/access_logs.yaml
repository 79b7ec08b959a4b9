# The meaning of the fields in each program's access log format. Measured with the real programs in
# the versions below, using a backend and clients with known delays.
#
# token:     regex for a field in a format string
# rewrite:   regexes that turn a format, as it is in the configuration, into its plain form
# stamp:     whether a line's timestamp is the start or the end of the request
# formats:   the built-in formats; the first one that matches most lines is used
# fields:    TYPE or TYPE UNIT. Types: at, total, backend, queue, read, connect (parts of total),
#            status, size, request, method, path, flags, and nth (the number of the request on its
#            connection, counted from 0 or 1). Of several timestamps, the most precise one is used.
#            The parts of total only distinguish formats, and are not converted.
#            upstream is where the request went: the `name` of a backend, or the requested `host`.
#            serial is the program's count of all requests, whose gaps show what was not logged.
# filter:    regex for a directive of the proxy that keeps some requests out of the log
# left:      how an aborted request shows: status codes ("-" is 0), or a regex for the flags
# switch_on: what to add to the configuration if the log lacks a piece of information
nginx:
  version: 1.22.1
  token: '\$(?:\{\w+\}|\w+)'
  rewrite: {'^\s*(?:log_format\s+\w+\s+(?:escape=\w+\s+)?)?''|'';?\s*$|''\s+''': ''}
  stamp: end
  formats:
    combined: '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent"'
  fields:
    $msec: at s
    $time_local: at clf
    $time_iso8601: at iso
    $request_time: total s
    $upstream_response_time: backend list
    $proxy_host: upstream name
    $host: upstream host
    $server_name: upstream host
    $request: request
    $request_method: method
    $request_uri: path
    $uri: path
    $status: status
    $body_bytes_sent: size
    $request_completion: flags
    $connection_requests: nth 1
  left: {status: [499], flags: "^$"}
  filter: 'access_log .* if='
  switch_on: {arrival: $msec and $request_time, total: $request_time}
haproxy:
  version: 2.6.12
  token: '%(?:\{[^}]*\})?(?:[A-Za-z]+|\[[^]]*\])'
  rewrite:
    '^\s*(?:log-format\s+)?"(%.*\s.*[^r])"\s*$|^\s*(?:log-format\s+)?"(%.*\}r)"\s*$|^\s*log-format\s+': '\1\2'
    '^%\{\+Q\}o +(.*)%r\b': '\1"%r"'
    '%\{[^}]*\+Q[^}]*\}(r|H[MUP]|b|tsc?)\b': '"%\1"'
    '%\{[-+QE,]+\}': '%'
    '(?: %h[rs]l?)+ (?=")': '%hr '  # HAProxy leaves out the space before empty captures.
  stamp: start
  formats:
    httplog: '%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq%hr "%r"'
    # With option logasap, a line is written after the response's headers, before its size is known.
    logasap: '%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/+%Ta %ST +%U %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq%hr "%r"'
  fields: {'%tr': at haproxy, '%b': upstream name, '%TR': read ms, '%Tw': queue ms, '%Tc': connect ms, '%Ta': total ms, '%ST': status, '%B': size, '%tsc': flags, '%ts': flags,
    '%r': request, '%t': at haproxy, '%Tt': total ms, '%Tq': read ms, '%HM': method, '%HU': path, '%HP': path}
  left: {flags: "^C"}
  filter: 'option dontlog-normal|log .* sample |http-re\w+ set-log-level silent'
  switch_on: {left: option abortonclose, arrival: option httplog, total: option httplog}
apache:
  version: 2.4.72
  token: '%[<>!\d,]*(?:\{[^}]*\})?\^?(?:F[BU]|[A-Za-z])'
  rewrite: {'^\s*LogFormat\s+"(.*)"\s*\w*\s*$': '\1'}
  stamp: start
  formats:
    combined: '%h %l %u %t "%r" %>s %O "%{Referer}i" "%{User-Agent}i"'
    common: '%h %l %u %t "%r" %>s %b'
  fields: {'%{begin:sec}t.%{begin:msec_frac}t': at s, '%{sec}t.%{msec_frac}t': at s, '%t': at clf, '%D': total us, '%{us}T': total us, '%{ms}T': total ms,
    '%r': request, '%m': method, '%U': path, '%s': status, '%>s': status, '%b': size, '%B': size, '%O': size, '%X': flags, '%k': nth 0}
  left: {flags: "^X"}
  switch_on: {left: "%X, which shows only requests that were aborted during the response", arrival: "%{begin:sec}t.%{begin:msec_frac}t", total: "%D"}
lighttpd:
  version: 1.4.69
  token: '%[<>]?(?:\{[^}]*\})?[A-Za-z]'
  stamp: end
  formats:
    default: '%h %V %u %t "%r" %>s %b "%{Referer}i" "%{User-Agent}i"'
  fields: {'%{begin:msec}t': start ms, '%t': at clf, '%D': total us, '%r': request, '%m': method, '%U': path, '%s': status, '%>s': status, '%b': size}
  switch_on: {left: a reverse proxy's log, arrival: "%{begin:msec}t", total: "%D"}
varnish:
  version: 7.1.1
  token: '%[<>]?(?:\{[^}]*\})?[A-Za-z]'
  stamp: start
  formats:
    default: '%h %l %u %t "%r" %s %b "%{Referer}i" "%{User-agent}i"'
  fields: {'%{VSL:Timestamp:Start[1]}x': at s, '%t': at clf, '%D': total us, '%{Varnish:time_firstbyte}x': backend s, '%r': request, '%m': method, '%U': path,
    '%s': status, '%b': size}
  switch_on: {left: a reverse proxy's log, arrival: "%{VSL:Timestamp:Start[1]}x", total: "%D"}
squid:
  version: "5.7"
  token: '%[<>]?(?:0?\d)?[<>]?(?:\{[^}]*\})?[A-Za-z]{1,3}'
  stamp: end
  formats:
    squid: '%ts.%03tu %tr %>a %Ss/%03>Hs %<st %rm %ru %un %Sh/%<a %mt'
  fields: {'%ts.%03tu': at s, '%tr': total ms, '%<pt': backend ms, '%Ss': flags, '%>Hs': status, '%03>Hs': status, '%<st': size, '%rm': method, '%ru': path}
  left: {flags: ABORTED}
  switch_on: {arrival: the squid log format, total: "%tr"}
traefik:
  version: 3.7.15
  token: '%\w+%'
  stamp: start
  formats:
    common: '%host% - %user% [%at%] "%request%" %status% %size% "%referer%" "%agent%" %count% "%router%" "%server%" %total%ms'
  fields: {'%at%': at clf, '%request%': request, '%status%': status, '%size%': size, '%count%': serial, '%router%': upstream name, '%total%': total ms}
  left: {status: [499]}
  filter: &traefik_filter 'accesslog\.filters\.'
  switch_on: {arrival: "--accesslog.format=json", total: "--accesslog.format=json"}
envoy:
  version: 1.40.2
  token: '%[A-Z_]+(?:\([^)]*\))?(?::\d+)?%'
  stamp: start
  formats:
    default: '[%START_TIME%] "%REQ(:METHOD)% %REQ(X-ENVOY-ORIGINAL-PATH?:PATH)% %PROTOCOL%" %RESPONSE_CODE% %RESPONSE_FLAGS% %BYTES_RECEIVED% %BYTES_SENT% %DURATION%
      %RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)% "%REQ(X-FORWARDED-FOR)%"'
  fields: {'%START_TIME(%s.%3f)%': at s, '%START_TIME%': at iso, '%DURATION%': total ms, '%RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)%': backend ms,
    '%UPSTREAM_CLUSTER%': upstream name, '%RESPONSE_CODE%': status, '%RESPONSE_FLAGS%': flags, '%BYTES_SENT%': size, '%REQ(:METHOD)%': method, '%REQ(:PATH)%': path, '%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%': path}
  left: {flags: DC}
  switch_on: {arrival: "%START_TIME%", total: "%DURATION%"}
gunicorn:
  version: 27.0.1
  token: '%\(\{?[^)]*\)s'
  stamp: end
  formats:
    default: '%(h)s %(l)s %(u)s %(t)s "%(r)s" %(s)s %(b)s "%(f)s" "%(a)s"'
  fields: {'%(t)s': at clf, '%(D)s': total us, '%(M)s': total ms, '%(L)s': total s, '%(r)s': request, '%(m)s': method, '%(U)s': path, '%(s)s': status, '%(b)s': size, '%(B)s': size}
  unknown: ["the size of files that gunicorn sends with sendfile, which it logs as 0"]
  switch_on: {left: a reverse proxy's log, arrival: a reverse proxy's log, total: "%(D)s"}
granian:
  version: 3.0.0
  token: '%\(\w+\)(?:\.\d)?[sdf]'
  stamp: start
  formats:
    default: '[%(time)s] %(addr)s - "%(method)s %(path)s %(protocol)s" %(status)d %(dt_ms).3f'
  fields: {'%(time)s': at iso-seconds, '%(method)s': method, '%(path)s': path, '%(status)d': status, '%(dt_ms).3f': total ms}
  unknown: ["the requests that Granian rejects under overload, or the wait for a thread"]
  switch_on: {left: a reverse proxy's log, arrival: a reverse proxy's log, total: "%(dt_ms).3f"}
uvicorn:
  version: 0.58.0
  token: '%\w+%'
  stamp: none
  formats:
    default: 'INFO:     %client% - "%request%" %status% %phrase%'
  fields: {'%request%': request, '%status%': status}
  switch_on: {left: a reverse proxy's log, arrival: a reverse proxy's log, total: a reverse proxy's log}
morgan:
  version: 1.12.1
  token: ':[a-z][a-z-]*(?:\[[^\]]*\])?'
  stamp: end
  formats:
    tiny: ':method :url :status :res[content-length] - :response-time ms'
    dev: ':method :url :status :response-time ms - :res[content-length]'
    combined: ':remote-addr - :remote-user [:date[clf]] ":method :url HTTP/:http-version" :status :res[content-length] ":referrer" ":user-agent"'
  fields: {':date[iso]': at iso, ':date[clf]': at clf, ':total-time': total ms, ':response-time': backend ms, ':method': method, ':url': path, ':status': status,
    ':res[content-length]': size}
  left: {status: [0]}
  switch_on: {arrival: ":date[iso] and :total-time", total: ":total-time"}
# Formats that nginx, Apache, lighttpd, Varnish, gunicorn and morgan all write identically.
any:
  token: '%>?[a-z]'
  stamp: unknown
  formats: {combined: '%h %l %u %t "%r" %>s %b'}
  fields: {'%t': at clf, '%r': request, '%>s': status, '%b': size}
  left: {status: [499]}
  switch_on: {arrival: "$msec and $request_time in nginx, %{begin:sec}t.%{begin:msec_frac}t in Apache", total: "$request_time in nginx, %D in Apache"}
# Formats with one JSON object per request.
# json:     the field at each path. Of paths that "|" separates, the first that exists is read.
# known_by: paths that every request has
# only:     values that select the requests; other records do not count as unparsed lines
# file:     the file is not a line-based log (see importers/logs/sources.py)
# seen_by:  "clients" if the times include the network between the client and the swarm
# duration_units: the user chooses the formats of times and durations, so they are detected
# unknown:  what the file cannot show, whatever the configuration
caddy:
  version: 2.6.2 and 2.11.2
  duration_units: [s, ms, ns]
  stamp: end
  json: {ts: at s, duration: total s, status: status, size: size, request.method: method, request.uri: path, request.host: upstream host, resp_headers.Upgrade: upgrade}
  known_by: [ts, duration, request.uri]
  left: {status: [0]}
  filter: '(log_skip|skip_log)\b'
traefik-json:
  version: 3.7.15
  stamp: start
  json: {StartUTC|StartLocal: at iso, ServiceName|RouterName: upstream name, RequestCount: serial, Duration: total ns, OriginDuration: backend ns, DownstreamStatus: status, DownstreamContentSize: size, RequestMethod: method, RequestPath: path}
  known_by: [StartUTC|StartLocal, Duration, RequestPath]
  filter: *traefik_filter
  left: {status: [499]}
  switch_on: {}
k6:
  version: 2.2.0
  stamp: end
  seen_by: clients
  json: {data.time: at iso, data.value: total ms, data.tags.status: status, data.tags.method: method, data.tags.url: path}
  known_by: [data.time, data.value, data.tags.url]
  only: {metric: http_req_duration, type: Point}
  skip: {data.tags.group: &preparation '::(setup|teardown)(::|$)'}  # These requests are not load.
  left: {status: [0]}
  unknown: [&test "the load from real users, because a test sent these requests", response sizes]
  switch_on: {}
k6-csv:
  version: 2.2.0
  stamp: end
  seen_by: clients
  file: csv
  json: {timestamp: at s, metric_value: total ms, status: status, method: method, url: path}
  known_by: [timestamp, metric_value, url]
  only: {metric_name: http_req_duration}
  skip: {group: *preparation}
  left: {status: [0]}
  unknown: [*test, response sizes]
  switch_on: {}
har:
  version: "1.2"
  stamp: start
  seen_by: clients
  file: har
  json: {startedDateTime: at iso, time: total ms, response.status: status, response.bodySize: size, request.method: method, request.url: path}
  known_by: [startedDateTime, request.url]
  left: {status: [0]}
  unknown: ["the load, because it is a single visit: set it with --load 50/s"]
  switch_on: {}
