// Checks that docs/install matches the output of `pawl install`, and uses only flags, variables, routes and Secret keys that exist.

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { allKeys } from "../../src/config/keys.ts";
import { loadConfig } from "../../src/config/config.ts";
import { flagOf, variableOf } from "../../src/config/place.ts";
import { ask, face } from "../api/harness.ts";
import { folder, ranWith } from "../cli/helpers.ts";
import { installed } from "./installed.ts";
import { root } from "./pages.ts";

const cliVariables = ["PAWL_SERVER", "PAWL_TOKEN_FILE", "PAWL_CA_FILE", "PAWL_IN_CONTAINER"];

test("the manual shows the generated files, and their settings exist", () => {
  const variables = new Set([...allKeys.map(({ path }) => variableOf(path)), ...cliVariables]);
  const flags = new Set(["--config", ...allKeys.map(({ path }) => flagOf(path))]);
  for (const { path, text } of installed) {
    assert.ok(readFileSync(join(root, path), "utf8") === text, `${path} is behind the code: run \`npm run docs\``);
    for (const [name] of text.matchAll(/\bPAWL_[A-Z_]+/g)) assert.ok(variables.has(name), `${path}: there is no ${name}`);
    const started = [...text.matchAll(/ start (--.*)/g)].flatMap(([, line]) => (line as string).match(/--[a-z-]+/g) ?? []);
    for (const flag of started) assert.ok(flags.has(flag), `${path}: there is no ${flag}`);
  }
});

type Mount = { readonly name: string; readonly mountPath: string };
type Item = { readonly key: string; readonly path: string };
type Probe = { readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: string } };
type Container = Readonly<Record<"startupProbe" | "livenessProbe" | "readinessProbe", Probe>> & {
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly Mount[];
};
type Manifest = {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly template: {
      readonly spec: {
        readonly containers: readonly [Container];
        readonly volumes: readonly { readonly name: string; readonly secret: { readonly items: readonly Item[] } }[];
      };
    };
  };
};

test("on Kubernetes each node starts with its own certificates, created as documented, and its probes succeed", async (t) => {
  const text = installed.find(({ kind }) => kind === "kubernetes")?.text ?? "";
  const documents = parseAllDocuments(text).map((each) => {
    assert.deepEqual(each.errors, []);
    return each.toJS() as Manifest;
  });
  assert.deepEqual(
    documents.map(({ kind }) => kind),
    ["Service", "PodDisruptionBudget", "StatefulSet"],
  );
  const [service, , set] = documents as [Manifest, Manifest, Manifest];
  assert.equal(set.spec.serviceName, service.metadata.name);
  const {
    containers: [container],
    volumes,
  } = set.spec.template.spec;
  assert.deepEqual(container.args, ["start"]);

  const dir = folder(t);
  const exported = Object.fromEntries([...text.matchAll(/export (\w+)=(\S+)/g)].map(([, name, value]) => [name, value]));
  const made = await ranWith(["cluster", "certs", "--out", join(dir, "certs")], { env: exported });
  assert.equal(made.code, 0, made.stderr);
  writeFileSync(join(dir, "admin.token"), "0123456789abcdef-0123", { mode: 0o600 });
  const files = new Map([
    ["admin.token", "admin.token"],
    ["ca.pem", "certs/pawl-0/ca.pem"],
  ]);
  for (let at = 0; at < set.spec.replicas; at++) {
    files.set(`pawl-${at}.pem`, `certs/pawl-${at}/node.pem`).set(`pawl-${at}-key.pem`, `certs/pawl-${at}/node-key.pem`);
  }
  const items = volumes.flatMap(({ secret }) => secret.items);
  assert.deepEqual([...new Set(items.map(({ key }) => key))].sort(), [...files.keys()].sort());
  for (const { key, path } of items) {
    mkdirSync(join(dir, "secret", path, ".."), { recursive: true });
    copyFileSync(join(dir, files.get(key) ?? ""), join(dir, "secret", path));
  }
  for (let at = 0; at < set.spec.replicas; at++) {
    const id = `pawl-${at}`;
    const data = join(dir, id);
    mkdirSync(join(data, "tls"), { recursive: true });
    for (const file of ["ca.pem", "node.pem", "node-key.pem"]) copyFileSync(join(dir, "secret", id, file), join(data, "tls", file));
    const set = Object.fromEntries(container.env.map(({ name, value = id }) => [name, value]));
    const places = { PAWL_NODE_DATA_DIR: data, PAWL_AUTH_ADMIN_TOKEN_FILE: join(dir, "secret", "admin.token") };
    const { node, tls, cluster } = loadConfig({ flags: {}, env: { ...set, ...places } });
    assert.deepEqual([node.id, tls !== undefined, cluster.members.length], [id, true, 3]);
    const checked = await ranWith(["start", "--check"], { env: { ...set, ...places } });
    assert.equal(checked.code, 0, checked.stderr);
  }

  const { api } = await face();
  t.after(() => api.close());
  for (const probe of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
    assert.equal((await ask(api, "GET", probe.httpGet.path)).statusCode, 200);
  }
});
