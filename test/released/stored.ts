// Has one build store everything that a state version can hold, and any build read it back.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { DatedNode } from "./dated.ts";
import { fillCluster, fillSingleNode, type Filled } from "./fill.ts";
import { BACKUPS } from "./fill4.ts";
import { ids, openAlone, openLater, openMember, pack, unpack } from "./opened.ts";
import { takeSnapshot, type ApiSnapshot } from "./seen.ts";
import { readRecords, resume } from "./seen2.ts";
import { readV3 } from "./seen3.ts";
import { readV4, restoreV4 } from "./seen4.ts";
import { readV5 } from "./seen5.ts";
import { readV6 } from "./seen6.ts";
import { readV7, restoreV7 } from "./seen7.ts";
import { readV8 } from "./seen8.ts";
import type { Version } from "./versions.ts";

const LOOPBACK = `[http]\nallow_addresses = ["127.0.0.0/8"]\n`;

/** `file` is an archive of the data directories and backups. */
export type Written = Filled<ApiSnapshot> & { readonly version: Version; readonly file: string };
/** Sees each node before it starts. */
type Prepare = (node: DatedNode) => void;

function clusters(
  build: string,
  folder: string,
  prepare?: Prepare,
): (names: readonly string[], more?: string) => Promise<readonly DatedNode[]> {
  return async (names, more) => {
    const nodes = await DatedNode.cluster(build, folder, names, more);
    for (const node of nodes) prepare?.(node);
    return nodes;
  };
}

export async function writeData(version: Version, build: string, folder: string, file: string, prepare?: Prepare): Promise<Written> {
  const cluster = clusters(build, folder, prepare);
  const isV4 = version.number > 3;
  const backups = isV4 ? `[backup]\nfolders = [${JSON.stringify(join(folder, BACKUPS))}]\n` : "";
  const [alone] = (await cluster([ids.alone], LOOPBACK + backups)) as [DatedNode];
  const filled = await fillSingleNode(alone, version, takeSnapshot);
  await fillCluster(await cluster([ids.member, "b", "c"]), takeSnapshot);
  pack(folder, file, [...Object.values(ids), ...(isV4 ? [BACKUPS] : [])]);
  return { ...filled, version, file };
}

/** Opens a copy of the data in a new folder, and returns what the build answers. */
export async function readData(written: Written, build: string, folder: string, prepare?: Prepare): Promise<object> {
  const { version, file, seen: before, credentials } = written;
  const cluster = clusters(build, folder, prepare);
  const isV4 = version.number > 3;
  mkdirSync(folder);
  unpack(file, folder);
  const [first] = (await cluster([ids.alone])) as [DatedNode];
  const opened = await openAlone(first);
  const second = version.number > 1 ? { credentials, records: await readRecords(first), resumed: await resume(first, credentials) } : {};
  const third = version.number > 2 ? { third: await readV3(first) } : {};
  const [restored] = (await cluster(["restored"])) as [DatedNode];
  const fourth = isV4 ? { fourth: await readV4(first), restored: await restoreV4(restored) } : {};
  const fifth = version.number > 4 ? { fifth: await readV5(first), fifthRestored: await readV5(restored) } : {};
  const sixth = version.number > 5 ? { sixth: await readV6(first), sixthRestored: await readV6(restored) } : {};
  const eighth = version.number > 7 ? { eighth: await readV8(first), eighthRestored: await readV8(restored) } : {};
  const [incremental] = (await cluster(["incremental"])) as [DatedNode];
  const seventh =
    version.number > 6
      ? { seventh: await readV7(first), seventhRestored: await readV7(restored), incremental: await restoreV7(incremental) }
      : {};
  await incremental.end("SIGKILL");
  await restored.end("SIGKILL");
  await first.end("SIGKILL");
  const { next } = await openLater(first);
  await first.end("SIGKILL");
  const [member] = (await cluster([ids.member])) as [DatedNode];
  const recovered = await openMember(member, build);
  await member.end("SIGKILL");
  const tokens = Object.entries(before.executions).map(([id, { fencing_token: token }]) => [id, token]);
  const singleNode = { tokens: Object.fromEntries(tokens), ...opened.lasting, repeated: opened.repeated, next };
  return {
    alone: singleNode,
    ...second,
    ...third,
    ...fourth,
    ...fifth,
    ...sixth,
    ...seventh,
    ...eighth,
    member: { told: recovered.told, ...recovered.lasting },
  };
}
