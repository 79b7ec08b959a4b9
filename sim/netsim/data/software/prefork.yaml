description: a server with a fixed number of single-threaded processes
variables: [WEB_CONCURRENCY]
options:
  workers:
    variables: [WEB_CONCURRENCY]
    source: >-
      the number of processes of gunicorn, uvicorn and Puma; see their files
work.forks: {value: true, source: "documented: each worker process runs the application, with its own connections"}
work.threads:
  formula: workers
  source: >-
    documented: each process of these servers runs application code on one CPU at a time
