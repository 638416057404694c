// Starts the web server.

import { connect } from "pawl-jobs";
import { buildApp } from "./app.ts";
import { startTracing } from "./start-tracing.ts";

startTracing();
const app = await buildApp(connect({ namespace: "shop" }));
process.once("SIGTERM", () => void app.close());
console.log(await app.listen({ host: "127.0.0.1", port: Number(process.env.PORT ?? 3000) }));
