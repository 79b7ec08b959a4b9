description: a MongoDB driver that follows the specifications, with their defaults
options:
  heartbeatFrequencyMS: {type: count, default: 10000}
  connectTimeoutMS: {type: count, default: 10000}
  serverSelectionTimeoutMS: {type: count, default: 30000}
  socketTimeoutMS: {type: count}
  maxPoolSize: {type: count, default: 100}
  waitQueueTimeoutMS: {type: count}
  retryWrites: {type: flag, default: true}
  w: {type: ['1', '2', '3', majority]}
settings:
  confirmations:
    formula: "w | int if w and w != 'majority' else w"
    source: https://www.mongodb.com/docs/manual/reference/write-concern/
  connection:
    formula: "{'pool': maxPoolSize, 'order': 'lifo', 'on_error': 'discard_all'}"
    source: the specification of Connection Monitoring and Pooling
  connection.keepalive:
    formula: "{'interval': heartbeatFrequencyMS / 1000, 'timeout': connectTimeoutMS / 1000}"
    source: >-
      measured: an operation on a silent server waits until the driver's monitor gives up, which
      takes the rest of a heartbeat plus the connect timeout
  connect_timeout: {formula: connectTimeoutMS / 1000, source: documented}
  timeout: {formula: "socketTimeoutMS / 1000 if socketTimeoutMS else none", source: documented}
  connection.timeout_from:
    formula: "'send' if socketTimeoutMS else none"
    source: "documented: socketTimeoutMS applies to the operations on a socket"
  connection.pool_timeout:
    formula: "waitQueueTimeoutMS / 1000 if waitQueueTimeoutMS else none"
    source: "documented: no limit by default"
  retries:
    formula: >-
      {'max': [serverSelectionTimeoutMS // 500, 100] | min, 'backoff': 0.5, 'exponential': false,
      'retry_on': 'connection-error' if retryWrites else 'no-connection'}
    source: >-
      stands for server selection, which looks for a primary every 500 ms until its timeout, and for
      the one retry of a write
fixes:
  dead_connection: {heartbeatFrequencyMS: 2000, connectTimeoutMS: 2000}
