description: Node.js with its built-in HTTP server
images: [node, ghost, node-red, verdaccio]
commands: [node, nodejs, npm, npx, yarn, pnpm, next start, tsx, ts-node, nodemon]
flag_variables: [NODE_OPTIONS]
version_images: [node]
open_files: 524288  # PlatformInit in src/node.cc raises the soft limit.
measured_on: Node 20.20.2 on Debian 12
image.startup_time: {value: 700ms, source: measured}
image.startup_cpu: {value: 250ms, source: "measured with a minimal application"}
image.shutdown_time:
  formula: >-
    'drain' if sigterm_handler == 'true' or (framework == 'next' and not sigterm_handler) else 'never'
  after_last_request: 0s
  source: >-
    measured: without a SIGTERM handler, it keeps serving until it is killed; a handler is assumed
    to close the server and to wait for its requests
image.stop_exit_code:
  formula: "143 if framework == 'next' and not sigterm_handler else none"
  source: >-
    measured as PID 1 with Next.js 16.5.3; another handler is assumed to exit with 0
image.keeps_connections:
  formula: "'busy' if framework == 'next' or (framework and sigterm_handler == 'true') else none"
  source: >-
    measured with Next.js 16.5.3 and Fastify 5.12.10: a connection that is busy at the signal stays
    open until the process is killed. Fastify answers a further request on it with status 503,
    which is not simulated
work.backlog: {value: 511, source: measured}
work.on_disconnect:
  value: finish
  source: "measured, also with Bun and Deno: a handler goes on unless it listens for the close"
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
calls.dns:
  formula: >-
    dict(getaddrinfo, aaaa=false, next_address='500ms' if version >= (25,)
    else '250ms' if version >= (20,) else 'never')
  source: >-
    measured with fetch: Node 20 tries the next address after 0.25 s and Node 26 after 0.5 s, and
    neither caches or asks for AAAA records. Earlier versions use one address (documented:
    autoSelectFamily). That the delay changed in Node 25 is assumed
source_files: ['src/{}.ts', '{}.ts', 'src/{}.js', package.json]
options:
  sigterm_handler:
    pattern: (true|false)
    source: stated by the user. Of the frameworks, Next.js 16.5.3 was measured to have one
  framework:
    pattern: (next|fastify)
    in_source: {next: '"next":', fastify: '"fastify":'}
    source: a dependency in package.json
  processes:
    variables: [WEB_CONCURRENCY]
    in_source: {unknown: 'cluster\.fork\('}
    default: 1
    source: >-
      a convention of applications that use the cluster module; Node.js itself starts one process
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: processes
  source: >-
    measured: with a limit of 2 CPUs and 10.78 ms per request, Node 26 serves 93 req/s
cost:
  cpu: [150us, 10ms, 60ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. Small
    endpoints took 0.4 to 1.1 ms with Express, Fastify and Node-RED. Server-side rendering was not
    measured
wakeup_fraction:
  value: 0.7
  log_sd: 0.6
  source: >-
    measured (medium confidence): at saturation, Node-RED saved 37% to 39% of its CPU time per
    request, Verdaccio 37% to 44%, Fastify 53% and Express 74%
work.keepalive_timeout: {value: 6s, source: "measured: server.keepAliveTimeout of 5 s, and one second more"}
ignored:
  # Modules and packages.
  - '-[rCHy]|require|import|(experimental-)?loader|conditions|env-file\S*|preserve-symlinks\S*|input-type'
  - 'experimental-(?!permission|policy)\S+|no-experimental-\S+|es-module-\S+|transpile-only|project'
  - 'prefix|workspaces?|filter|cwd|silent|yes|production|prod|if-present|run'
  # Diagnostics, TLS and the heap. Their cost is part of the CPU time and the memory.
  - 'enable-source-maps|(no|pending|trace)-deprecation|(no|trace|redirect)-warnings|disable-warning'
  - 'title|inspect(-port)?|report-\S+|unhandled-rejections|expose-gc|watch\S*|dns-result-order'
  - 'tls-\S+|use-\w+-ca|openssl-\S+|max-(old|semi)-space-size|max-http-header-size \d{4,}'
