description: a Python server with a single process
extends: [python]
role: app
commands: ['(manage\.py|django-admin|django) runserver(_plus)?', 'flask( \S+)* run']
listen:
  'manage\.py runserver':
    address: {directive: 'runserver(?: -\S+)*'}
    host: {default: 127.0.0.1}
    port: {default: 8000}
    source: https://docs.djangoproject.com/en/5.2/ref/django-admin/#runserver
  'flask( \S+)* run':
    host: {flags: [-h, --host], variables: [FLASK_RUN_HOST], default: 127.0.0.1}
    port: {flags: [-p, --port], variables: [FLASK_RUN_PORT], default: 5000}
    other: {flags: [-e, --env-file]}
    files: [.flaskenv, .env]
    source: https://flask.palletsprojects.com/en/stable/cli/
work.threads:
  value: 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
measured_on: Flask 3.1.3 and Django 5.2.20
variable_prefix: FLASK_RUN_
options:
  is_django:
    switch: runserver
    pattern: (true|false)
    source: the command of Django's development server
callers.connection:
  formula: "none if is_django == 'true' else 'new'"
  source: "measured: Flask's server closes each connection after its response"
work.backlog:
  formula: "10 if is_django == 'true' else 128"
  source: measured for the development servers of Django and Flask
work.on_disconnect: {value: finish, source: measured}
work.queue: {value: 1000000, source: "measured: it accepts every connection at once"}
ignored:
  - '-A|app|(no-)?(debug|debugger|reload)|use-(reloader|debugger)|extra-files|exclude-patterns|cert|key'
  - 'ssl-context|with-threads(?! (?i:false|0))|threaded True'
  - 'noreload|nostatic|insecure|skip-checks|settings|pythonpath|(no|force)-color|-6|ipv6'
