description: a Python server with a single process
extends: [python]
role: app
commands: ['manage\.py runserver', 'flask( \S+)* run']
work.threads:
  value: 1
  source: >-
    documented: the global interpreter lock lets a process run Python code on one CPU at a time
