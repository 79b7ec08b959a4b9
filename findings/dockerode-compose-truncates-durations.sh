#!/bin/sh
# dockerode-compose 1.4.0 (npm) starts Compose files from Node.js through the Docker API.
#
# Expected: `start_period: 30s` gives a container 30 s to start before failed health checks count.
# Actual: The container gets 3 s. The last two characters of a duration are removed although the
#   unit has only one. 10s becomes one second, and 5s becomes empty, so Docker Engine uses its
#   default of 30 s. Only durations such as `1m30s` are parsed correctly.
# Impact: A slow-starting container (a database, a JVM) is marked unhealthy during startup, although
#   the same file works with `docker compose`. Health checks also run ten times as often.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" dockerode-compose@1.4.0 dockerode@4.0.2
cat > compose.yaml <<'YAML'
services:
  db:
    image: postgres:17
    healthcheck:
      test: pg_isready
      interval: 10s
      timeout: 5s
      start_period: 30s
YAML
NODE_PATH=$dir/node_modules node - <<'JS'
const assert = require("node:assert");
const http = require("node:http");
const Docker = require("dockerode");
const Compose = require("dockerode-compose");

// A fake Docker Engine that records the body of the container creation request.
let created;
const engine = http.createServer(async (request, response) => {
  let body = "";
  for await (const part of request) body += part;
  if (request.url.startsWith("/containers/create")) created = JSON.parse(body);
  response.statusCode = request.url.endsWith("/start") ? 204 : request.method === "POST" ? 201 : 200;
  response.setHeader("Content-Type", "application/json");
  response.end(response.statusCode === 204 ? "" : request.method === "POST" ? '{"Id": "c1"}' : "[]");
});
engine.listen("docker.sock", async () => {
  await new Compose(new Docker({ socketPath: "docker.sock" }), "compose.yaml", "shop").up();
  engine.close();
  const { Interval, Timeout, StartPeriod } = created.Healthcheck;
  const seconds = [Interval, Timeout, StartPeriod].map((nanoseconds) => nanoseconds / 1e9);
  console.log("10s, 5s and 30s, as sent to the daemon (s):", ...seconds);
  assert.deepStrictEqual(seconds, [1, 0, 3]);
  process.exit();
});
JS
