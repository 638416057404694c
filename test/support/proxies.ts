// Runs nginx or Caddy on loopback with its block from docs/proxies.md. Only addresses and paths are replaced.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { Agent, request, type Dispatcher } from "undici";
import { makeCertificates } from "../../src/net/certificates.ts";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { freePorts, temporaryFolder, until } from "./processes.ts";

export const PROXIES = ["nginx", "caddy"] as const;
export type ProxyName = (typeof PROXIES)[number];
/** The address that `send` connects from. The proxies connect from 127.0.0.1. */
export const CALLER = "127.0.0.7";

export type Upstreams = { readonly addresses: readonly string[]; readonly ca: string };
type Sent = { readonly method?: string; readonly headers?: Record<string, string>; readonly body?: string };
export type Received = { readonly status: number; readonly headers: Dispatcher.ResponseData["headers"]; readonly text: string };
/** `ca` signed the proxy's own certificate, and isn't the cluster's CA. */
export type RealProxy = { readonly url: string; readonly ca: string; send(path: string, sent?: Sent): Promise<Received> };

function nginxFile(block: string, port: number): string {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`).join("\n");
  return `daemon off; master_process off; pid pid; events {}
http {
access_log off;
${temporary}
${block.replace("listen 443", `listen 127.0.0.1:${port}`)}
}`;
}

function caddyFile(block: string, port: number): string {
  const site = block.replace("pawl.example.com {", `https://127.0.0.1:${port} {\nbind 127.0.0.1`);
  return `{\nadmin off\nauto_https off\nocsp_stapling off\n}\n${site}`;
}

export async function startProxy(
  t: TestContext,
  name: ProxyName,
  upstreams: Upstreams,
  edit = (block: string): string => block,
): Promise<RealProxy> {
  const [port = 0] = await freePorts(1);
  const { ca, nodes } = await makeCertificates("site", [{ id: "site", hosts: [] }], { days: 1, nowMs: Date.now() });
  const { cert, key } = nodes["site"] ?? assert.fail();
  const folder = temporaryFolder(t, async (): Promise<void> => {
    child.kill("SIGKILL");
    await Promise.all([ended, dispatcher.destroy()]);
  });
  const [shown = ""] = blocksOf(pageAt("docs/proxies.md"), name === "nginx" ? "nginx" : "caddyfile");
  const block = edit(shown)
    .replaceAll("/etc/pawl", folder)
    .replaceAll(/10\.0\.0\.(\d):7500/g, (_, number) => upstreams.addresses[Number(number) - 1] ?? assert.fail());
  const config = (name === "nginx" ? nginxFile : caddyFile)(block, port);
  const files = { config, "ca.pem": upstreams.ca, "site.pem": cert, "site-key.pem": key };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
  const args =
    name === "nginx"
      ? ["-p", folder, "-c", "config", "-e", "stderr", "-g", "error_log stderr;"]
      : ["run", "--adapter", "caddyfile", "--config", "config"];
  const child = spawn(name, args, { cwd: folder, env: { PATH: process.env["PATH"], HOME: folder }, stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(child, "close");
  let log = "";
  child.stderr.on("data", (text) => (log += text));
  const url = `https://127.0.0.1:${port}`;
  const dispatcher = new Agent({ localAddress: CALLER, allowH2: false, connect: { ca: ca.cert } });
  const send: RealProxy["send"] = async (path, sent) => {
    const { statusCode: status, headers, body } = await request(url + path, { ...sent, dispatcher });
    return { status, headers, text: await body.text() };
  };
  await until(`${name} responds`, 20_000, () => {
    assert.equal(child.exitCode, null, log);
    return send("/readyz").catch(() => undefined);
  });
  return { url, ca: ca.cert, send };
}
