#!/bin/sh
# service-agent 4.0.2 (npm) sends Node.js HTTP requests to the servers in a service's SRV records.
#
# Expected: Records with weights 90 and 10 split the requests 90 to 10, as RFC 2782 specifies. Equal
#   weights split them evenly.
# Actual: The second server in the DNS response gets about 98% of the requests, regardless of the
#   weights. The weighted selection advances one step too far, so a random number that belongs to
#   the first server selects the next one. With weights of 1, the split is correct.
# Impact: With servers of different sizes, or with the weights of Kubernetes DNS (50 each for two
#   servers), one server gets all the load while the other, possibly the larger one, is idle.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" service-agent@4.0.2 dns-packet@5.6.1
NODE_PATH=$dir/node_modules node - <<'JS'
const assert = require("node:assert");
const dgram = require("node:dgram");
const dns = require("node:dns");
const { once } = require("node:events");
const http = require("node:http");
const packet = require("dns-packet");
const ServiceAgent = require("service-agent");

const REQUESTS = 1000;

(async () => {
  const answered = [0, 0];
  const ports = [];
  for (const server of [0, 1]) {
    const listening = http.createServer((request, response) => {
      answered[server]++;
      response.end("ok");
    });
    await once(listening.listen(0, "localhost"), "listening");
    ports.push(listening.address().port);
  }

  let weights;
  const names = dgram.createSocket("udp4", (question, asker) => {
    const { id, questions } = packet.decode(question);
    const answers = weights.map((weight, server) => ({
      type: "SRV",
      name: questions[0].name,
      data: { priority: 0, weight, port: ports[server], target: "localhost" },
    }));
    names.send(packet.encode({ type: "response", id, questions, answers }), asker.port, asker.address);
  });
  names.bind(0, "127.0.0.1");
  await once(names, "listening");
  dns.setServers([`127.0.0.1:${names.address().port}`]);

  const agent = new ServiceAgent({ service: "_http._tcp." });
  for (weights of [[90, 10], [50, 50], [1, 1]]) {
    answered.fill(0);
    for (let i = 0; i < REQUESTS; i++) {
      const [response] = await once(http.get("http://shop.example/", { agent }), "response");
      await once(response.resume(), "end");
    }
    console.log(`weights ${weights.join(" and ")}: ${answered.join(" and ")} of ${REQUESTS} requests`);
    // Random variation changes these counts by about 30 at most.
    if (weights[0] > 1) assert(answered[0] < 0.1 * REQUESTS);
    else assert(Math.abs(answered[0] - REQUESTS / 2) < 0.1 * REQUESTS);
  }
  process.exit();
})();
JS
