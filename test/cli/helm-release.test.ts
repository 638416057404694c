// The chart's commands against a mock Kubernetes API server.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { testCertificate } from "../support/certificate.ts";
import { openRelease } from "../../src/cli/kubernetes/release.ts";
import { temporaryFolder } from "../support/processes.ts";

test("a release's objects are read and applied as the service account, and a proxy's 404 doesn't mean that one is missing", async (t) => {
  const { cert, key } = await testCertificate("kubernetes", ["127.0.0.1"]);
  const server = createServer({ cert, key }, (request, response) => {
    const { method, url = "", headers } = request;
    const [, status, sender] = /(\d+)-from-(\w+)/.exec(url) ?? [];
    if (status !== undefined) return void response.writeHead(Number(status)).end(sender === "proxy" ? "no" : '{"message":"no"}');
    const data = { call: `${method} ${url}`, token: headers.authorization, type: headers["content-type"] };
    void text(request).then((body) => response.end(JSON.stringify({ metadata: {}, data: { ...data, body } })));
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const folder = temporaryFolder(t);
  for (const [name, value] of Object.entries({ token: "t", namespace: "ops", "ca.crt": cert })) writeFileSync(join(folder, name), value);
  const env = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: String((server.address() as AddressInfo).port) };
  const release = await openRelease("pawl", env, folder);

  assert.equal((await release.get("StatefulSet", "pawl")).data?.["call"], "GET /apis/apps/v1/namespaces/ops/statefulsets/pawl");
  assert.deepEqual((await release.apply("Secret", "keys", "me", { a: "b" })).data, {
    call: "PATCH /api/v1/namespaces/ops/secrets/keys?fieldManager=me",
    token: "Bearer t",
    type: "application/apply-patch+yaml",
    body: '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"keys","labels":{"app":"pawl"}},"data":{"a":"b"}}',
  });
  await assert.rejects(release.get("Secret", "404-from-kubernetes"), { code: "not_found", message: "Kubernetes refused a request: no" });
  await assert.rejects(release.get("Secret", "403-from-kubernetes"), { code: "forbidden" });
  await assert.rejects(release.get("Secret", "404-from-proxy"), { code: "unavailable" });
  writeFileSync(join(folder, "ca.crt"), "not this server's CA");
  await assert.rejects(release.get("Secret", "keys"), { code: "unavailable", message: /self-signed/ });
});
