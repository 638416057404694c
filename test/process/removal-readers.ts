// Everything besides the files that can give away a job's data: the API's responses, and the messages of each alert channel.

import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { alertForms } from "../../src/protocol/alert-channels.ts";
import { listed } from "../support/listed.ts";
import { TOKEN, until, type RealCluster } from "../support/processes.ts";
import { unpackedFiles } from "../support/stored-text.ts";

const EXTRAS = ["payload", "details", "actions"];

type Routes = Record<string, { readonly get?: { readonly parameters?: readonly { readonly name?: string }[] } }>;

/** Calls every GET route for every job and run, and accepts cached responses. Returns the bodies by their addresses. */
export async function everyResponse({ nodes, client }: RealCluster): Promise<Map<string, string>> {
  const headers = { authorization: `Bearer ${TOKEN}`, "cache-control": "max-age=60" };
  const get = (path: string): Promise<Response> => fetch(`${nodes[0]?.api}${path}`, { headers });
  const { paths } = (await (await get("/api/v1/openapi.json")).json()) as { paths: Routes };
  const isSample = ({ job_id: id }: { job_id: string }): boolean => !/^(?:batch-\d\d|alert-)/.test(id);
  const jobIds = (await listed(client.jobs, {})).filter(isSample).map(({ job_id: id }) => id);
  const runIds = (await listed(client.executions, {})).filter(isSample).flatMap(({ execution_id: id }) => id ?? []);
  const bodies = new Map<string, string>();
  for (const [route, { get: described }] of Object.entries(paths)) {
    if (described === undefined || /\/(?:live|events|backup)$/.test(route)) continue;
    const query = described.parameters?.flatMap(({ name = "" }) => (EXTRAS.includes(name) ? `${name}=true` : [])).join("&");
    const ids = route.includes("{job_id}") ? jobIds : route.includes("{execution_id}") ? runIds : ["none"];
    for (const path of ids.map((id) => `${route.replaceAll(/\{\w+\}/g, encodeURIComponent(id))}?${query ?? ""}`))
      bodies.set(path, await (await get(path)).text());
  }
  return bodies;
}

export const ALERT_SETTINGS =
  '[alerts]\ninclude_output = true\n[shell]\nenabled = true\n[email]\ninbox = "inbox"\nfrom = "pawl@example.org"\n';

/** Adds an alert for each channel, in a paused queue. The function that it returns lets them go, and resolves to their messages. */
export async function heldAlerts(t: TestContext, { client, folder }: RealCluster): Promise<() => Promise<Map<string, string>>> {
  const messages = new Map<string, string>();
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      messages.set(/\w+/.exec(request.url ?? "")?.[0] ?? "", body);
      response.end("ok");
    });
  });
  await new Promise<void>((resolve) => receiver.listen(0, "127.0.0.1", resolve));
  t.after(() => receiver.close().closeAllConnections());
  const [url, file] = [`http://127.0.0.1:${(receiver.address() as AddressInfo).port}`, join(folder, "told")];
  const forms = {
    ...Object.fromEntries((["slack", "teams", "discord", "webhook"] as const).map((name) => [name, alertForms[name](`${url}/${name}`)])),
    pagerduty: alertForms.pagerduty("0".repeat(32), `${url}/pagerduty`),
    email: alertForms.email("ops@example.org"),
    command: alertForms.command(`env > ${file}.part && mv ${file}.part ${file}`),
  };
  for (const [name, form] of Object.entries(forms))
    await client.jobs.submit({ job_id: `alert-${name}`, ...form, queue: "alerts", alert: { on: ["failed"] } });
  await client.queues.pause("alerts");
  return async () => {
    await client.queues.resume("alerts");
    const sent = (): Promise<unknown[]> => listed(client.executions, { status: "completed", search: "alert-" });
    await until("every alert has sent its message", 60_000, async () => (await sent()).length === Object.keys(forms).length);
    const mail = unpackedFiles(join(folder, "inbox")).map(([, bytes]) => bytes.toString().replaceAll("=\r\n", ""));
    return messages.set("email", mail.join()).set("command", existsSync(file) ? readFileSync(file, "utf8") : "");
  };
}
