// Answers after WAIT_MS, and finishes its requests after SIGTERM.
const http = require("http");

const server = http.createServer((request, response) => {
  const answer = () => response.writeHead(200, { "Content-Length": 3 }).end("ok\n");
  setTimeout(answer, Number(process.env.WAIT_MS));
}).listen(3000, () => console.log("ready"));

process.on("SIGTERM", () => server.close(() => process.exit()));
