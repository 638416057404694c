// `pawl install --for grafana` and `--for prometheus`: writes monitoring files to the current folder. Never prompts or overwrites.

import { PawlError } from "../../base/errors.ts";
import { findPlace } from "../connection.ts";
import type { Context, GlobalOptions } from "../context.ts";
import type { Machine } from "../install/machine.ts";
import { findLogin } from "../auth/login-file.ts";
import { dashboardText } from "../monitoring/grafana.ts";
import { exampleCluster, prometheusFiles, rulesText, scrapeText, type ScrapedCluster } from "../monitoring/rules.ts";
import { allNearby } from "../connect/local-clusters.ts";

type Options = GlobalOptions & { readonly print?: boolean; readonly from?: string };
type Parts = Pick<Context, "io" | "out" | "connect">;
type Bundle = { readonly files: Readonly<Record<string, string>>; readonly next: readonly string[] };

export async function installMonitoring(tool: "grafana" | "prometheus", options: Options, context: Parts, machine: Machine): Promise<void> {
  const { out } = context;
  if (options.from !== undefined) throw new PawlError("invalid", `--from works with systemd and OpenRC, not --for ${tool}`);
  if (options.print === true) return out.line((tool === "grafana" ? dashboardText() : rulesText()).trimEnd());
  const { files, next } = tool === "grafana" ? forGrafana() : forPrometheus(await clusterOf(options, context));
  const done: string[] = [];
  const left: string[] = [];
  for (const [file, text] of Object.entries(files)) {
    const present = machine.read(file);
    if (present === undefined) {
      machine.write(file, text, 0o644);
      done.push(`write ${file}`);
      if (options.json !== true) out.line(`Wrote ${file}`);
    } else if (present !== text) {
      left.push(`${file} differs and was left as it is. To replace it, move it away and run this again.`);
    }
  }
  if (options.json === true) return out.json({ file: Object.keys(files)[0], done, left, next });
  if (done.length + left.length === 0) out.line("The files are up to date.");
  for (const line of [...left, "Next:", ...next.map((step) => `  ${step}`)]) out.line(line);
}

function forGrafana(): Bundle {
  const file = "pawl-dashboard.json";
  return { files: { [file]: dashboardText() }, next: [`in Grafana, open Dashboards > New > Import and upload ${file}`] };
}

function forPrometheus(found: ScrapedCluster | undefined): Bundle {
  const { config, rules, token, ca } = prometheusFiles;
  const byHand = `no cluster was found: put your nodes' addresses into ${config}, and copy the cluster's ca.pem to ${ca}`;
  return {
    files: { [rules]: rulesText(), [config]: scrapeText(found ?? exampleCluster), ...(found?.ca !== undefined && { [ca]: found.ca }) },
    next: [
      ...(found === undefined ? [byHand] : []),
      `pawl token add prometheus --grant 'metrics:read@*' --out ${token}`,
      `prometheus --config.file=${config}      # or copy its two sections into your prometheus.yml`,
    ],
  };
}

/** Returns undefined if no cluster is specified or known on this machine. Throws if the cluster doesn't respond. */
async function clusterOf(options: Options, context: Parts): Promise<ScrapedCluster | undefined> {
  const { env } = context.io;
  const isKnown = options.server !== undefined || Boolean(env["PAWL_SERVER"]) || allNearby(env).length > 0 || findLogin(env, undefined);
  if (!isKnown) return undefined;
  const { members } = await context.connect(options).cluster.status();
  const {
    servers: [server = ""],
    ca,
  } = findPlace(options, env);
  const hasTls = server.startsWith("https:");
  // For a single node, use the address we connected to, because the node may report only a listen address like 0.0.0.0.
  const addressOf = (api: string): string => (members.length === 1 ? server : api).replaceAll(/^https?:\/\/|\/$/g, "");
  return { members: members.map(({ id, api }) => ({ id, address: addressOf(api) })), hasTls, ca: hasTls ? certificatesIn(ca) : undefined };
}

/** Extracts only the certificates, because the CA file may also hold a private key and the result will be world-readable. */
function certificatesIn(pem: string | undefined): string | undefined {
  return pem
    ?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)
    ?.map((block) => `${block}\n`)
    .join("");
}
