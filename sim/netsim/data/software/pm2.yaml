description: Node.js processes under PM2
extends: [node]
priority: 2
images: [pm2]
commands: ['pm2(-runtime|-docker)?']
config_argument: ' (?P<file>[\w./-]+\.(?:config\.[cm]?js|json|ya?ml))(?: |$)'
config_setting: '(?:^|[{,])\s*"?([a-z]\w*)"?\s*:\s*([^,{}]*)'
variable_prefix: PM2_
measured_on: PM2 7.0.4
stop_signals: {usual: [SIGTERM, SIGINT], source: documented}
image.shutdown_time:
  formula: >-
    'drain' if sigterm_handler == 'true' or (framework == 'next' and not sigterm_handler) else '0s'
  after_last_request: 0s
  source: >-
    measured: it sends SIGINT instead of SIGTERM, which ends an application without a handler at
    once. `sigterm_handler` here stands for a handler of SIGINT
image.drain_timeout:
  formula: kill_timeout_ms | default(1600) ~ 'ms'
  source: "measured: it then kills the application"
image.stop_exit_code: {value: 0, source: measured}
image.keeps_connections: {value: none, source: "measured: no process outlasts the kill timeout"}
options:
  kill_timeout_ms:
    flags: [--kill-timeout]
    directive: kill_timeout"?
    variables: [PM2_KILL_TIMEOUT]
    pattern: '([1-9]\d{0,6}),?'
    default: 1600
    source: constants.js in PM2 7.0.4
  processes:
    flags: [-i, --instances]
    directive: instances"?
    pattern: '([1-9]\d{0,3}),?'
    per_core: [max, '0']
    default: 1
    source: >-
      lib/binaries/Runtime4Docker.js in PM2, and https://pm2.keymetrics.io/docs/usage/cluster-mode/
ignored:
  - '-[Vnh]|apps|name|namespace|script|args|interpreter|exec-mode|env\S*|only|home|no-daemon|autorestart true'
  - 'node-args( --(max.old.space.size=\d+|enable-source-maps))+$|instance-var|ignore-watch|source-map-support'
  - 'raw|json|format(ted)?|time|error(-file)?|out(put|-file)|(merge|combine)-logs|web'
  - '(secret|public)(-key)?|machine-name'
may_reject:
  - {match: '(?:max-memory|cron)-restart', source: "measured in fork mode: a restart refused 38 of 1,332 requests"}
