#!/bin/sh
# undici 7.16.0 (npm) is the HTTP client in Node.js. Its BalancedPool distributes requests over
# several servers.
#
# Expected: After a short outage, a recovered server receives its third of the requests again.
# Actual: It receives one request in fourteen for as long as the connection stays open. Each failed
#   attempt subtracts 15 from the server's weight of 100, and only a new connection adds 15 back. A
#   client that sends one request at a time opens only one connection. With eight concurrent
#   requests, the distribution is nearly even again.
# Impact: After a rolling update, the first server is nearly idle and the others handle its load,
#   although all health checks pass.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" undici@7.16.0
NODE_PATH=$dir/node_modules node - <<'JS'
const assert = require("node:assert");
const { once } = require("node:events");
const http = require("node:http");
const { BalancedPool } = require("undici");

const answered = {};
const start = async (name, port = 0) => {
  const server = http.createServer((request, response) => {
    answered[name] = (answered[name] ?? 0) + 1;
    response.end("ok");
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return server;
};

(async () => {
  const servers = [await start("first"), await start("second"), await start("third")];
  const ports = servers.map((server) => server.address().port);
  const pool = new BalancedPool(ports.map((port) => `http://127.0.0.1:${port}`));
  const shares = async (requests) => {
    for (const name in answered) answered[name] = 0;
    let failed = 0;
    for (let i = 0; i < requests; i++) {
      try {
        await (await pool.request({ path: "/", method: "GET" })).body.text();
      } catch {
        failed++;
      }
    }
    return { ...answered, failed };
  };
  const before = await shares(3000);
  servers[0].close();
  servers[0].closeAllConnections();
  const without = await shares(3000);
  await start("first", ports[0]);
  const after = await shares(30000);
  console.log("before, of 3000:", before);
  console.log("the first is down, of 3000:", without);
  console.log("it is back, of 30000:", after);
  assert.deepStrictEqual(before, { first: 1000, second: 1000, third: 1000, failed: 0 });
  assert(without.failed < 60);
  assert(after.failed === 0 && after.first < 3000);
  process.exit();
})();
JS
