# Tells health check commands that call the service from those that do not. Each entry is a regular
# expression that must match whole words of the command.
#
# A command that matches `calls_service` sends a request. Otherwise, it does not if each of its parts
# (separated by ;, &&, || or |) starts with an entry of `local` or `liveness`. Any other command, such
# as a script, is assumed to send a request. If each of its pipelines starts with an entry of `liveness`,
# it passes as soon as the process exists.
calls_service:
  source: the manuals of the clients. Each waits for a reply from the server process
  confidence: high
  patterns:
    - curl|wget|httpie|grpc[-_]health[-_]probe|grpcurl|cgi-fcgi|php-fpm-healthcheck
    - pg_isready|psql|mysql|mysqladmin|mariadb|mariadb-admin|mongo|mongosh|cqlsh|sqlcmd|clickhouse-client
    - redis-cli|valkey-cli|keydb-cli|etcdctl|rabbitmqctl|rabbitmq-diagnostics
    - https?://\S+
    # A request that is written directly to a socket.
    - (?:GET|HEAD) /\S*
    - (?:echo|printf) [^|;&]*\|\s*(?:nc|ncat|socat)
own_address:
  source: a command that names the container's own address connects to it, so that is no guess
  confidence: medium
  patterns:
    - localhost|127\.0\.0\.1|0\.0\.0\.0|hostname\(\)
local:
  source: the manuals of the commands. The kernel completes a TCP handshake without the server process
  confidence: high
  patterns:
    - test|\[\[?|stat|ls|cat|find|touch|grep|egrep|wc|awk|head|tail|date
    - netstat|ss|(?:nc|ncat) (?:\S+ )*-\w*z\w*|(?:exec )?\d*[<>]+ ?/dev/tcp/\S+
liveness:
  source: the manuals of the commands. They look at the process table, or at nothing
  confidence: high
  patterns:
    - "true|false|exit|echo|:|NONE"
    - pgrep|pidof|ps|kill -0|killall -0|pkill -0
