// What a good file means, which source wins, and the example file.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, homedir, totalmem } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { testCertificate } from "../support/certificate.ts";
import { dashboardUrlIn, memberUrl } from "../../src/config/alerts.ts";
import { readAuthorities } from "../../src/config/authorities.ts";
import { usualLogMemoryMib } from "../../src/config/config.ts";
import { readToml } from "../../src/config/toml.ts";
import { allKeys, memberFields, pluginFields } from "../../src/config/keys.ts";
import { formatAddress, isLoopback } from "../../src/base/address.ts";
import { isCidr, parseAddress } from "../../src/config/address.ts";
import type { KeyKind } from "../../src/config/keys.ts";
import { folder, load, put, putTls, refusal } from "./helpers.ts";

const alone = '[node]\nid = "a"\ndata_dir = "data"\n[cluster]\nname = "test"\n';
const example = join(import.meta.dirname, "../../cluster.example.toml");

/** What a node has that says nothing else: its processors, and 80 % of its memory. */
const ofMachine = {
  cpu: availableParallelism(),
  memoryMb: Math.floor((0.8 * Math.min(totalmem(), process.constrainedMemory() || Infinity)) / 2 ** 20),
  outputMib: 1_024,
  graceMs: 10_000,
};

test("defaults of a node alone", (t) => {
  const dir = folder(t);
  const config = load(put(join(dir, "c.toml"), alone));
  assert.deepEqual(config, {
    node: { id: "a", dataDir: join(dir, "data") },
    api: { host: "127.0.0.1", port: 7500 },
    peer: { host: "127.0.0.1", port: 7600 },
    dashboard: true,
    trustedProxies: [],
    cluster: {
      name: "test", shards: 1, join: false,
      members: [{ id: "a", peer: { host: "127.0.0.1", port: 7600 }, api: "127.0.0.1:7500", isImplied: true }],
    },
    auth: { adminTokenFile: join(dir, "data", "admin.token") },
    worker: { slots: 100, tags: [], ...ofMachine },
    http: { allowAddresses: [], refuseAddresses: [], caFile: undefined },
    shell: { enabled: false },
    alerts: { includesOutput: true, dashboardUrl: undefined, timeZone: undefined },
    history: { retentionDays: undefined },
    storage: { logKeepMib: 64, logMemoryMib: 128, jobCapacity: 10_000_000 },
    log: { level: "info" },
    plugins: [],
    tls: undefined,
    listing: config.listing,
  });
});

test("a file as Windows saves it means the same", (t) => {
  const dir = folder(t);
  const file = join(dir, "c.toml");
  const plain = load(put(file, alone));
  const windows = `\ufeff${alone.replaceAll("\n", "\r\n")}`;
  for (const encoding of ["utf8", "utf16le"] as const) {
    writeFileSync(file, windows, encoding);
    assert.deepEqual(load(file), plain, encoding);
  }
});

test("a flag wins over a variable, a variable over the file", (t) => {
  const dir = folder(t);
  const text = `${alone}[worker]\nslots = 1\ntags = ["file"]\n[shell]\nenabled = true\n`;
  const file = put(join(dir, "c.toml"), text);
  const env = { PAWL_WORKER_SLOTS: "2", PAWL_WORKER_TAGS: "env, more", PAWL_SHELL_ENABLED: "", PAWL_LOG_LEVEL: "debug" };
  const fromFile = load(file);
  assert.deepEqual([fromFile.worker, fromFile.shell], [{ slots: 1, tags: ["file"], ...ofMachine }, { enabled: true }]);
  const fromEnv = load(file, { env });
  assert.deepEqual([fromEnv.shell, fromEnv.log.level], [{ enabled: true }, "debug"]);
  assert.deepEqual(fromEnv.worker, { slots: 2, tags: ["env", "more"], ...ofMachine });
  const fromFlag = load(file, { env, flags: { "worker-slots": "3", "shell-enabled": "false", "worker-tags": "" } });
  assert.deepEqual([fromFlag.worker, fromFlag.shell], [{ slots: 3, tags: [], ...ofMachine }, { enabled: false }]);
});

test("a mail server has its port, its login and its TLS out of one URL", (t) => {
  const dir = folder(t);
  const file = put(join(dir, "c.toml"), `${alone}[email]\nfrom = "Pawl <pawl@example.com>"\n`);
  assert.equal(load(file).email, undefined);
  const from = { name: "Pawl", address: "pawl@example.com" };
  const plain = { host: "mail.example.com", port: 587, isSecure: false, tls: "offered" };
  const cases: [string, object | undefined][] = [
    ["smtp://mail.example.com", plain],
    ["smtps://mail.example.com/", { ...plain, port: 465, isSecure: true }],
    ["smtp://a%40b:p%2F:w%@mail.example.com:25?tls=required",
      { ...plain, port: 25, tls: "required", login: { user: "a@b", password: "p/:w%" } }],
    ["smtp://a:p%2Fw@[::1]:25?tls=never", { ...plain, host: "::1", port: 25, tls: "never", login: { user: "a", password: "p/w" } }],
  ];
  for (const [url, server] of cases) assert.deepEqual(load(file, { env: { PAWL_EMAIL_URL: url } }).email, { server, from }, url);
  for (const url of ["mail.example.com:25", "smtp://", "smtp://a/b", "smtp://a?tls=maybe", "smtp://u:secret"]) {
    const refused = { code: "config", message: /^PAWL_EMAIL_URL: expected smtp:\/\/user:password@host:port or smtps:\/\/\.\.\.; set/ };
    assert.throws(() => load(file, { env: { PAWL_EMAIL_URL: url } }), refused, url);
  }
});

test("~ is the home folder where no shell has read the path, unless a folder is really called so", (t) => {
  const dir = folder(t);
  const file = put(join(dir, "c.toml"), alone.replace('"data"', '"~/.pawl-of-a-test/data"'));
  assert.equal(load(file).node.dataDir, join(homedir(), ".pawl-of-a-test", "data"));
  assert.equal(load(file, { env: { PAWL_NODE_DATA_DIR: "~" } }).node.dataDir, homedir());
  const own = join(dir, "~", ".pawl-of-a-test", "data");
  mkdirSync(own, { recursive: true });
  assert.equal(load(file).node.dataDir, own, "data that are there open");
});

test("every key can be given without a file", (t) => {
  const dir = folder(t);
  const token = put(join(dir, "token"), "0123456789abcdef");
  const plugin = put(join(dir, "report.js"), "");
  const env = {
    PAWL_NODE_ID: "b", PAWL_NODE_DATA_DIR: join(dir, "env"), PAWL_CLUSTER_NAME: "test", PAWL_CLUSTER_SHARDS: "1",
    PAWL_CLUSTER_MEMBERS: "a=127.0.0.1:1/127.0.0.1:2,b=127.0.0.1:3/[::1]:4", PAWL_AUTH_ADMIN_TOKEN_FILE: token,
    PAWL_HTTP_ALLOW_ADDRESSES: "10.0.0.0/8,fd00::/8", PAWL_PLUGINS: `report=${plugin}`, PAWL_PEER_LISTEN: "127.0.0.1:5",
  };
  const config = load(undefined, { env, flags: { "data-dir": join(dir, "flag") } });
  assert.deepEqual(config.node, { id: "b", dataDir: join(dir, "flag") });
  assert.deepEqual(config.api, { host: "::1", port: 4 });
  assert.deepEqual(config.peer, { host: "127.0.0.1", port: 5 });
  assert.deepEqual(config.cluster.members[1], { id: "b", peer: { host: "127.0.0.1", port: 3 }, api: "[::1]:4" });
  assert.deepEqual(config.http.allowAddresses, ["10.0.0.0/8", "fd00::/8"]);
  assert.deepEqual(config.plugins, [{ type: "report", module: plugin }]);
  assert.equal(config.auth.adminTokenFile, token);
});

test("http.ca_file: certificates as people have them, beside the settings; anything else is refused by name", async (t) => {
  const dir = folder(t);
  const [first, second] = await Promise.all(["one", "two"].map((name) => testCertificate(name)));
  assert.ok(first && second);
  const file = put(join(dir, "c.toml"), `${alone}[http]\nca_file = "ca.pem"\n`);
  const withFile = (content: string | Uint8Array): string => {
    writeFileSync(join(dir, "ca.pem"), content);
    return refusal(dir, () => assert.equal(load(file).http.caFile, join(dir, "ca.pem")));
  };
  const bundle = `# Our two\r\n${first.cert}\r\n${second.cert}`;
  const binary = Buffer.from(first.cert.replaceAll(/-.*-|\s/g, ""), "base64");
  for (const content of [first.cert, bundle, `\ufeff${bundle}`, Buffer.from(`\ufeff${bundle}`, "utf16le"), binary]) {
    assert.equal(withFile(content), "accepted");
  }
  assert.equal([...readAuthorities(put(join(dir, "two.pem"), bundle)).matchAll(/BEGIN/g)].length, 2);
  assert.match(readAuthorities(join(dir, "ca.pem")), /^-----BEGIN CERTIFICATE-----\n/);
  const fix = "use a PEM file with the certificate of your targets' CA";
  const line = file.replace(`${dir}/`, "");
  const refused: [content: string, problem: string][] = [
    ["", "ca.pem contains no certificate (-----BEGIN CERTIFICATE-----)"],
    [first.key, "ca.pem contains no certificate (-----BEGIN CERTIFICATE-----); it starts with a private key"],
    [`${first.cert}\n${second.cert.replace(/\n...../, "\n")}`, "ca.pem: certificate 2 of 2 is damaged"],
  ];
  for (const [content, problem] of refused) assert.equal(withFile(content), `${line}: [http] ca_file: ${problem}; ${fix}`);
  const flags = { "node-id": "a", "cluster-name": "t", "data-dir": dir, "http-ca-file": "/none" };
  assert.match(refusal(dir, () => load(undefined, { flags })), /^--http-ca-file: \/none: cannot be read \(ENOENT\); .*use a PEM file/);
});

test("the example has every key, none besides, and is accepted on each of its machines", (t) => {
  const dir = folder(t);
  const text = readFileSync(example, "utf8");
  // Whatever has a default is a comment.
  const unset = /^# (?=\[\[plugins\]\]$|[a-z_]+ = )/gm;
  const shown = text.replaceAll(unset, "");
  assert.notEqual(shown, text);
  const pathsIn = (value: unknown, path: string): string[] => {
    const rows = [value].flat().filter((row) => typeof row === "object" && row !== null);
    return rows.length === 0 ? [path] : rows.flatMap(Object.entries).flatMap(([name, inner]) => pathsIn(inner, `${path}.${name}`));
  };
  const written = new Set(pathsIn(readToml(put(join(dir, "all.toml"), shown)).root, "").map((path) => path.slice(1)));
  const fields: Partial<Record<KeyKind, readonly string[]>> = { members: memberFields, plugins: pluginFields };
  const inFile = allKeys.filter(({ isEnvOnly }) => !isEnvOnly);
  const wanted = inFile.flatMap(({ path, kind }) => fields[kind]?.map((field) => `${path}.${field}`) ?? [path]);
  assert.deepEqual([...written].sort(), [...wanted].sort());
  const file = put(join(dir, "cluster.toml"), text);
  put(join(dir, "admin.token"), "0123456789abcdef");
  for (const id of ["node-a", "node-b", "node-c"]) {
    putTls(join(dir, id));
    const config = load(file, { flags: { "node-id": id, "data-dir": join(dir, id) } });
    assert.equal(config.node.id, id);
    assert.deepEqual(config.cluster.members.map((member) => member.id), ["node-a", "node-b", "node-c"]);
    assert.deepEqual(config.worker, { slots: 100, tags: [], ...ofMachine });
    assert.deepEqual(config.http.allowAddresses, []);
    assert.deepEqual(config.plugins, []);
  }
});

test("addresses and networks", () => {
  assert.deepEqual(parseAddress("a-1.example:80"), { host: "a-1.example", port: 80 });
  assert.equal(formatAddress({ host: "::1", port: 80 }), "[::1]:80");
  assert.deepEqual(parseAddress("127.0.0.1:0", 0), { host: "127.0.0.1", port: 0 });
  for (const bad of ["", ":80", "a:", "a:x", "::1:80", "[a]:80", "127.0.0.1:0", "1.2.3:80", "-a:80", "a b:80", "http://a:80"]) {
    assert.equal(parseAddress(bad), undefined, bad);
  }
  assert.deepEqual(["127.9.9.9", "::1", "localhost", "0.0.0.0", "::", "127.example", "10.0.0.1"].map(isLoopback),
    [true, true, true, false, false, false, false]);
  assert.deepEqual(["10.0.0.0/8", "::/0"].map(isCidr), [true, true]);
  assert.deepEqual(["10.0.0.0/33", "10.0.0.0", "x/8", "fd00::/129"].map(isCidr), [false, false, false, false]);
});

test("the part of the log that is in memory follows what the machine has", () => {
  for (const [memoryMib, expected] of [[64, 16], [256, 16], [1_024, 64], [2_048, 128], [65_536, 128]] as const) {
    assert.equal(usualLogMemoryMib(memoryMib), expected, `${memoryMib} MiB`);
  }
});

test("alerts link to the address that is set, or else to the member's own if others can reach it", () => {
  assert.equal(dashboardUrlIn("https://example.com/pawl/"), "https://example.com/pawl");
  const refused = ["example.com", "ftp://example.com", "https://u:p@example.com", "https://example.com/?a", "https://example.com/#a"];
  for (const url of refused) assert.equal(dashboardUrlIn(url), undefined, url);
  const urls = ["10.0.0.1:7500", "127.0.0.1:7500", "0.0.0.0:7500"].map((api) => memberUrl(api, true));
  assert.deepEqual(urls, ["https://10.0.0.1:7500", undefined, undefined]);
});

test("a hold comes only from the environment, which an older release can start with", (t) => {
  const dir = folder(t);
  const file = put(join(dir, "c.toml"), alone);
  const held = (value: string, from = file) => () => load(from, { env: { PAWL_CLUSTER_MAX_STATE_VERSION: value } }).cluster.heldVersion;
  assert.deepEqual([held("8")(), held("9")(), held("")()], [8, 9, undefined]);
  for (const value of ["10", "0.7.0"]) assert.match(refusal(dir, held(value)), /expected a state version from 8 to 9/);
  assert.match(refusal(dir, held("7")), /remove it or set it to 8, which ends the way back to 0\.7\.0/);
  const advice = /would refuse to start with this; remove it, and set PAWL_CLUSTER_MAX_STATE_VERSION=8 in the environment/;
  assert.match(refusal(dir, held("8", put(join(dir, "d.toml"), `${alone}max_state_version = 8\n`))), advice);
  assert.match(refusal(dir, () => load(file, { flags: { "cluster-max-state-version": "8" } })), advice);
});
