// Serves the gateway to sensors. 202 means that the request is on disk. After 503 or no response, the sensor sends it again.

import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { startGateway } from "./gateway.js";

const BAD_INPUT = [undefined, "invalid", "unprocessable", "too_large"];

const gateway = await startGateway();
const actions = new Map([
  ["POST /readings", gateway.store],
  ["POST /water", gateway.water],
]);

const server = createServer(async (request, response) => {
  const action = actions.get(`${request.method} ${request.url}`);
  if (action === undefined) return response.writeHead(404).end();
  try {
    await action(await json(request));
    response.writeHead(202).end();
  } catch (error) {
    response.writeHead(BAD_INPUT.includes(error.code) ? 400 : 503).end(`${error.message}\n`);
  }
});
server.listen(process.env.PORT ?? 3000, "127.0.0.1", () => console.log("listening"));

process.once("SIGTERM", () => {
  server.close();
  void gateway.stop();
});
