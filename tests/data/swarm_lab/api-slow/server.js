const http = require("http");

const server = http.createServer((request, response) => {
  response.writeHead(200, { "Content-Length": 3 }).end("ok\n");
});
setTimeout(() => server.listen(3000, () => console.log("ready")), 4000);
