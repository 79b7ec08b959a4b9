// For `bun fetch.mjs` and `deno serve fetch.mjs`. Deno's workers are threads of one process.
import { appendFileSync } from "node:fs";

const worker = Math.random();
const log = (mark) => {
  try {
    appendFileSync("handlers.log", mark);
  } catch {} // Deno may lack the permission.
};
export default {
  hostname: "127.0.0.1",
  async fetch(request) {
    const body = JSON.stringify({ worker, started_s: Date.now() / 1000 });
    const delay = 1000 * new URL(request.url).pathname.slice(1);
    log("(");
    await new Promise((resolve) => setTimeout(resolve, delay));
    log(")");
    return new Response(body);
  },
};
