description: Bitnami's Redis or Valkey Sentinel
extends: [sentinel]
images: [redis-sentinel, valkey-sentinel]
options:
  down_after_ms:
    directive: 'down-after-milliseconds \S+'
    variables: [REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS, VALKEY_SENTINEL_DOWN_AFTER_MILLISECONDS,
      SENTINEL_DOWN_AFTER]
    pattern: '([1-9]\d{0,6})'
    default: 60000
    source: https://github.com/bitnami/containers/tree/main/bitnami/redis-sentinel
