// A Fastify endpoint that lists 20 rows through a node-postgres pool.
const app = require("fastify")({ logger: true });
const pool = new (require("pg").Pool)({ host: "127.0.0.1", user: "postgres" });
app.get("/", async () => (await pool.query("SELECT * FROM articles ORDER BY id DESC LIMIT 20")).rows);
app.listen({ host: "127.0.0.1", port: 8080 });
