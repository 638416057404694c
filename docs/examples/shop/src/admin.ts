// A page on which the shop's staff see, pause, limit and clear its queues.

import type { FastifyInstance } from "fastify";
import type { PawlConnection, QueueHandle } from "pawl-jobs";
import { z } from "zod";

const QUEUES = ["shop", "shop:scans"] as const;
const FAILURES_SHOWN = 10;
const PAGE_JOBS = 20;

const Form = z.object({
  queue: z.enum(QUEUES),
  action: z.enum(["pause", "resume", "limit", "retry", "redrive", "dismiss", "empty"]),
  concurrency: z.string().default(""),
});
const Page = z.object({ queue: z.enum(QUEUES), after: z.string() }).partial();
type Form = z.infer<typeof Form>;

const actions: Record<Form["action"], (queue: QueueHandle, form: Form) => Promise<unknown>> = {
  pause: (queue) => queue.pause({ reason: "paused on the admin page" }),
  resume: (queue) => queue.resume(),
  limit: (queue, { concurrency }) => queue.set({ concurrency: concurrency === "" ? null : z.coerce.number().parse(concurrency) }),
  retry: (queue) => queue.jobs().wake(),
  // A job's onFailure hook may have undone its work, so Pawl leaves it alone. A scan's hook only marks its album.
  redrive: (queue, form) => queue.jobs().redrive({ force: form.queue === "shop:scans" }),
  dismiss: (queue) => queue.jobs().setAside(),
  empty: (queue) => queue.jobs().cancel({ status: "waiting" }),
};

const escape = (text: string) => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
const button = (action: Form["action"], label: string) => `<button name="action" value="${action}">${label}</button>`;

async function failures(queue: QueueHandle) {
  const items: string[] = [];
  for await (const { type, key, id, error } of queue.jobs().list({ status: "failed", order: "newest", limit: FAILURES_SHOWN })) {
    items.push(`<li>${escape(`${type} ${key ?? id}: ${error}`)}</li>`);
  }
  return items.join("");
}

async function completed(name: string, queue: QueueHandle, after?: string) {
  const rows: string[] = [];
  let older = "";
  const jobs = queue.jobs().list({ status: "completed", order: "newest", limit: PAGE_JOBS, after, details: true });
  for await (const { type, key, id, details, cursor = "" } of jobs) {
    const cells = [`${type} ${key ?? id}`, details?.finishedAt?.toISOString(), details?.attempts ?? ""];
    rows.push(`<tr>${cells.map((cell) => `<td>${escape(String(cell))}`).join("")}`);
    older = `<a href="/admin?${escape(String(new URLSearchParams({ queue: name, after: cursor })))}">Older</a>`;
  }
  return `<table><tr><th>Job<th>Completed<th>Attempts${rows.join("")}</table>${rows.length === PAGE_JOBS ? older : ""}`;
}

async function section(name: string, queue: QueueHandle, after?: string) {
  const [{ paused, concurrency }, counts] = await Promise.all([queue.status(), queue.jobs().counts({ completed: true })]);
  const totals = Object.entries(counts).map(([status, count]) => `${count} ${status}`);
  return `
    <h2>${name}</h2>
    <p>${totals.join(", ")}</p>
    ${paused ? `<p><strong>${escape(`Paused by ${paused.by}: ${paused.reason}`)}</strong></p>` : ""}
    <form method="post">
      <input type="hidden" name="queue" value="${name}">
      <label>At once <input name="concurrency" type="number" min="1" value="${concurrency ?? ""}"></label> ${button("limit", "Save")}
      ${paused ? button("resume", "Resume") : button("pause", "Pause")}
      ${button("empty", "Cancel waiting")} ${button("retry", "Retry now")}
      ${button("redrive", "Run failed again")} ${button("dismiss", "Dismiss failed")}
    </form>
    <ul>${await failures(queue)}</ul>
    ${await completed(name, queue, after)}`;
}

export async function adminPage(app: FastifyInstance, { pawl }: { pawl: PawlConnection }) {
  app.addContentTypeParser("application/x-www-form-urlencoded", { parseAs: "string" }, async (_request: unknown, body: string) =>
    Object.fromEntries(new URLSearchParams(body)),
  );

  app.get("/admin", async ({ query }, reply) => {
    const { queue, after } = Page.parse(query);
    const sections = await Promise.all(QUEUES.map((name) => section(name, pawl.queue(name), name === queue ? after : undefined)));
    return reply.type("text/html; charset=utf-8").send(`<!doctype html><html lang="en"><title>Queues</title><h1>Queues</h1>${sections.join("")}`);
  });

  app.post("/admin", async ({ body }, reply) => {
    const form = Form.parse(body);
    await actions[form.action](pawl.queue(form.queue), form);
    return reply.redirect("/admin", 303);
  });
}
