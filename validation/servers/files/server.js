// With HANDLER, it finishes its requests on SIGTERM and on SIGINT.
// With the argument "cancel", it stops a request whose connection closes.
const log = (mark) => require("node:fs").appendFileSync("handlers.log", mark);
const server = require("node:http").createServer((request, response) => {
  const body = JSON.stringify({ worker: process.pid, started_s: Date.now() / 1000 });
  log("(");
  const timer = setTimeout(() => {
    log(")");
    response.end(body);
  }, 1000 * request.url.slice(1));
  if (process.argv.includes("cancel")) response.on("close", () => clearTimeout(timer));
});
server.listen(process.env.PORT, "127.0.0.1");
for (const signal of process.env.HANDLER ? ["SIGTERM", "SIGINT"] : []) {
  process.on(signal, () => {
    server.close(() => process.exit(0));
    setInterval(() => server.closeIdleConnections(), 100);
  });
}
