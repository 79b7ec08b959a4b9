// Passes each request on to BACKEND, with a timeout of 1 s and one retry.
async function get(path) {
  const url = `http://${process.env.BACKEND}:8000${path}`;
  const response = await fetch(url, { signal: AbortSignal.timeout(1000) });
  return response.text();
}

const server = require("node:http").createServer(async (request, response) => {
  try {
    await get(request.url).catch(() => get(request.url));
  } catch {
    response.statusCode = 504;
  }
  response.end("ok");
});
server.listen(8000, process.env.HOST);
