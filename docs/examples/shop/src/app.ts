// The shop's routes. They take the connection as an argument, so that tests can pass one whose clock they control.

import { FastifyOtelInstrumentation } from "@fastify/otel";
import Fastify from "fastify";
import { PawlError, type PawlConnection } from "pawl-jobs";
import { z } from "zod";
import { adminPage } from "./admin.ts";
import { digest, exportOrders, publish, reindex, remind, resize, scan, syncContact, welcome } from "./jobs.ts";
import { order, renew } from "./orders.ts";

type WithId = { Params: { id: string } };
const User = z.object({ userId: z.string(), email: z.email() });
const Series = User.extend({ title: z.string(), rrule: z.array(z.string()), timezone: z.string() });

export async function buildApp(pawl: PawlConnection) {
  const app = Fastify();
  await app.register(new FastifyOtelInstrumentation().plugin());

  app.setErrorHandler((error, _request, reply) => {
    if (error instanceof z.ZodError || (error instanceof PawlError && error.code === "invalid")) reply.code(400);
    if (error instanceof PawlError && error.code === "forbidden") reply.code(403);
    if (error instanceof PawlError && error.code === "not_found") reply.code(404);
    if (error instanceof PawlError && error.code === "conflict") reply.code(409);
    return reply.send(error);
  });

  app.post("/signup", async ({ body }) => {
    const { userId, email } = User.parse(body);
    await pawl.enqueue(welcome, { email }, { in: "10m", key: userId, labels: { user: userId } });
  });

  app.put("/digest", async ({ body }) => {
    const { userId, email, timezone } = User.extend({ timezone: z.string() }).parse(body);
    await pawl.set(digest, { email }, { key: userId, cron: "0 8 * * *", timezone, labels: { user: userId } });
  });

  app.put<WithId>("/events/:id", async ({ body, params: { id: eventId } }) => {
    const { userId, email, title, start } = User.extend({ title: z.string(), start: z.coerce.date() }).parse(body);
    await pawl.set(remind, { email, title }, { key: eventId, at: start, labels: { user: userId } });
  });

  app.put<WithId>("/events/:id/series", async ({ body, params: { id: eventId } }) => {
    const { userId, email, title, rrule, timezone } = Series.parse(body);
    await pawl.set(remind, { email, title }, { key: eventId, rrule, timezone, before: "10m", expires: "10m", labels: { user: userId } });
  });

  app.delete<WithId>("/events/:id", async ({ params: { id: eventId } }) => {
    await pawl.cancel(remind, eventId);
  });

  app.put<WithId>("/docs/:id", async ({ body, params: { id: doc } }) => {
    const { version } = z.object({ version: z.int() }).parse(body);
    await pawl.set(reindex, { doc, version }, { key: doc, in: "5s", atLatest: "1m" });
  });

  app.post("/exports", async ({ body }) => {
    const { year } = z.object({ year: z.int() }).parse(body);
    const job = await pawl.enqueue(exportOrders, { year });
    return { id: job.id };
  });

  app.get<WithId>("/exports/:id", ({ params }) => pawl.status(params.id));

  app.get<WithId>("/exports/:id/file", async ({ params }, reply) => {
    const { url } = await pawl.result<typeof exportOrders>(params.id, { timeout: "5m" });
    return reply.redirect(url);
  });

  app.put<WithId>("/albums/:id", async ({ body, params: { id: albumId } }) => {
    const images = z.array(z.string()).max(1000).parse(body);
    await pawl.enqueueMany(resize, images, { key: albumId, then: publish });
  });

  app.post<WithId>("/albums/:id/scan", async ({ params: { id: album } }) => {
    await pawl.enqueue(scan, { album }, { key: album, queue: "shop:scans" });
  });

  app.post("/contacts", async ({ body }) => {
    const { userId, email } = User.parse(body);
    await pawl.enqueue(syncContact, { email }, { labels: { user: userId } });
  });

  app.put<WithId>("/orders/:id", async ({ params: { id } }) => {
    await pawl.enqueue(order, { id }, { key: id });
  });

  app.delete<WithId>("/orders/:id", async ({ params: { id } }) => ({ cancelled: await pawl.cancel(order, id) }));

  app.put<WithId>("/renewals/:id", async ({ params: { id } }) => {
    await pawl.enqueue(renew, { id }, { key: id });
  });

  await app.register(adminPage, { pawl });

  return app;
}
