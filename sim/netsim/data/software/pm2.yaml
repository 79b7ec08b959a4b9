description: Node.js processes under PM2
extends: [node]
priority: 2
images: [pm2]
commands: ['pm2(-runtime|-docker)?']
config_argument: ' (?P<file>[\w./-]+\.(?:config\.[cm]?js|json|ya?ml))(?: |$)'
options:
  processes:
    flags: [-i, --instances]
    directive: instances"?
    pattern: '([1-9]\d{0,3}),?'
    per_core: [max, '0']
    default: 1
    source: >-
      lib/binaries/Runtime4Docker.js in PM2, and https://pm2.keymetrics.io/docs/usage/cluster-mode/
