description: redis-py's Sentinel.master_for(), which does not retry
extends: redis-py-url
