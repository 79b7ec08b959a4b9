const server = require("http").createServer((request, response) => {
  response.writeHead(200, { "Content-Length": 3 }).end("ok\n");
});

// It needs 3 s to load its data, and has no handler for SIGTERM.
setTimeout(() => server.listen(3000), 3000);
