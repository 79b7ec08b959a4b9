const http = require("http");

http.createServer((request, response) => {
  response.writeHead(200, { "Content-Length": 3 }).end("ok\n");
}).listen(3000, () => console.log("ready"));
