description: redis-py's from_url(), which does not retry
extends: redis-py
options:
  retries: {default: 0}
