// `pawl kubernetes`: the commands that the Helm chart runs inside its pods. Only `copy` is meant to be run by hand.

import { createReadStream, createWriteStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Command } from "commander";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { Client } from "../../client/index.ts";
import type { Context } from "../context.ts";
import { onStopSignal } from "../daemon/stop-signals.ts";
import { configOf } from "../directory.ts";
import { exitCodes } from "../exitcodes.ts";
import {
  leaveIfScaledDown,
  listedMembers,
  membersToml,
  prepareVolume,
  writeCertificate,
  type MemberPod,
  type PodContext,
} from "../kubernetes/membership.ts";
import { openRelease, persist, serversOf } from "../kubernetes/release.ts";
import { setUp } from "../kubernetes/setup.ts";

const SECRET_DIR = "/etc/pawl";

export function addKubernetes(program: Command, context: Context): void {
  const { env, system } = context.io;
  const group = program.command("kubernetes").description("work inside the Helm chart's pods");
  // Handle stop signals explicitly. The command may be PID 1 in its container, and PID 1 ignores signals that it has no handler for.
  group.hook("preAction", () => onStopSignal(context, () => context.exitNow(exitCodes.refused)));
  group
    .command("copy <from> <to>")
    .description("copy a file into or out of a pod, where `kubectl cp` lacks tar; - is standard input or output")
    .action((from: string, to: string) => copy(from, to, context));
  group
    .command("setup <release> <cluster> <servers> [secret]", { hidden: true })
    .action(async (name: string, cluster: string, servers: string, secret: string | undefined) =>
      setUp(await openRelease(name, env), cluster, servers.split(","), context, secret),
    );
  group
    .command("prepare <release> <settings-file> <domain> [hosts...]", { hidden: true })
    .action(async (name: string, file: string, domain: string, hosts: string[]) => {
      const member = await memberOf(name, context);
      await writeCertificate(member, domain, hosts, system.wallMs());
      const config = configOf({}, context);
      const parts = partsOf(name, context);
      await persist(context, () => prepareVolume(member, config, parts));
      writeFileSync(file, membersToml(member, listedMembers(member)));
    });
  group
    .command("leave <release>", { hidden: true })
    .action(async (name: string) => leaveIfScaledDown(await memberOf(name, context), partsOf(name, context)));
  group
    .command("uninstall <release> <pool> <namespaces...>", { hidden: true })
    .action(async (name: string, pool: string, namespaces: string[]) => {
      const { uninstall } = await import("../kubernetes/uninstall.ts");
      await uninstall(await openRelease(name, env), pool, namespaces, context);
    });
}

/** Describes this pod's member. Reads environment variables directly, since the settings can't be loaded until the certificate exists. */
async function memberOf(name: string, { io: { env } }: Context): Promise<MemberPod> {
  const release = await openRelease(name, env);
  const { PAWL_NODE_ID: id, PAWL_CLUSTER_NAME: cluster, PAWL_NODE_DATA_DIR: dataDir } = env;
  if (id && cluster && dataDir) return { release, id, cluster, dataDir, secretDir: SECRET_DIR };
  throw new PawlError("config", "set PAWL_NODE_ID, PAWL_CLUSTER_NAME and PAWL_NODE_DATA_DIR");
}

function partsOf(name: string, context: Context): PodContext {
  const clients = new Map<string, Client>();
  const connect = (ids: readonly string[]): Client => {
    const server = serversOf(name, ids).join(",");
    const client = clients.get(server) ?? context.connect({ server, tokenFile: join(SECRET_DIR, "admin.token") });
    clients.set(server, client);
    return client;
  };
  return { io: context.io, out: context.out, connect };
}

async function copy(from: string, to: string, { io }: Context): Promise<void> {
  try {
    const source: AsyncIterable<Uint8Array> = from === "-" ? io.input() : createReadStream(from);
    if (to !== "-") return await pipeline(source, createWriteStream(to, { mode: 0o600 }));
    for await (const part of source) await new Promise((resolve) => io.stdout.write(part, () => resolve(undefined)));
  } catch (error) {
    throw new PawlError("config", `can't copy ${from} to ${to}: ${messageOf(error)}`, { cause: error });
  }
}
