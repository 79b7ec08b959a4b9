// Sleeps in PostgreSQL, through a pool with the options in POOL.
const { Pool } = require("pg");

const pool = new Pool({ user: "postgres", ...JSON.parse(process.env.POOL) });
pool.on("error", () => {});
const server = require("node:http").createServer(async (request, response) => {
  const seconds = Number(request.url.slice(2));
  try {
    await pool.query(`select pg_sleep(${seconds} + pg_read_file('/run/delay-db')::float)`);
  } catch {
    response.statusCode = 500;
  }
  response.end("ok");
});
server.listen(8000, process.env.HOST);
