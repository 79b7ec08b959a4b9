description: uWSGI
extends: [python]
role: app
commands: [uwsgi]
priority: 2
config_argument: ' (?:--ini=)?(?P<file>[\w./-]+\.ini)\b'
connection_per_worker: true
measured_on: uWSGI 2.0.31
options:
  processes:
    flags: [-p, --processes, --workers]
    directive: processes|workers
    variables: [UWSGI_PROCESSES, UWSGI_WORKERS]
    per_core: ['%k']
    default: 1
    source: &options https://uwsgi-docs.readthedocs.io/en/latest/Options.html
  threads:
    flags: [--threads]
    directive: '(?<!-)threads'
    variables: [UWSGI_THREADS]
    default: 1
    source: *options
  sigterm_hook:
    directive: 'unix_signal:15'
    pattern: (gracefully_kill_them_all)
    source: the action of hook-master-start for SIGTERM
work.workers:
  formula: processes * threads
  source: "documented: each thread handles one request at a time"
work.threads:
  formula: processes
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
image.listens_after:
  value: 64%
  source: >-
    measured with an application that takes 3 s to import. The share is lower for a larger one
image.drops_queued_requests:
  value: true
  source: "measured: a connection that no worker had accepted was reset"
image.shutdown_time:
  formula: "'drain' if sigterm_hook else '0s'"
  after_last_request: 0s
  source: >-
    measured: without the hook, it cuts off requests. Without --die-on-term it then reloads and is
    killed, which is simulated as an exit
