// Owns: which room may import which, as data, and the rules about the import graph: layers, cycles, files that nobody uses.
// A room is the first name under src without ending: src/raft/core.ts is in raft, src/node.ts in node.

import { posix } from "node:path";
import { isOlder } from "./files.ts";
import type { Import, SourceFile } from "./files.ts";

export type Finding = { readonly path: string; readonly line: number; readonly advice: string };

/** Pure rooms take plain values and return what should happen: no clock, no randomness, no waiting, no Node. */
export const pureRooms = ["definition", "raft", "wheel", "schedule", "jobs", "planner", "migrations", "descriptions"];

const everywhere = ["limits", "system"];
const below = [
  "base", "definition", "raft", "wheel", "schedule", "jobs", "planner", "storage", "net", "dispatch", "worker", "cluster", "client", "api",
  "protocol", "descriptions", "migrations",
];
const top = [...below, "handler", "limitchecks", "cli", "config", "threads", "node", "core", "embed", "workernode", ...everywhere];

/** It runs in a browser, which no simulated cluster holds: its clock and timers are the browser's. */
export const browserRoom = "dashboard";

/** Room -> rooms that it may import, besides itself. "worker:types" allows `import type` only, "client/a.ts" that file. */
export const layers: Readonly<Record<string, readonly string[]>> = {
  base: [],
  limits: ["base"],
  limitchecks: ["base", "limits"],
  system: ["base"],
  definition: ["base", ...everywhere],
  raft: ["base", ...everywhere],
  wheel: ["base", ...everywhere],
  schedule: ["base", "definition", "migrations/first-reading.ts", ...everywhere],
  jobs: ["base", "definition", "migrations", ...everywhere],
  // It reads the old formats of the rooms that call it, so here alone imports go both ways.
  migrations: ["base", "definition", "jobs", "schedule", "raft:types", ...everywhere],
  planner: ["base", "definition", "jobs", "schedule", "migrations", ...everywhere],
  descriptions: [
    "definition", "protocol:types", "api:types", "base/duration.ts", "base/values.ts", "schedule/cronwords.ts", "schedule/expression.ts",
  ],
  storage: ["base", "definition", "raft", "jobs", "migrations", ...everywhere],
  net: ["base", "raft", ...everywhere],
  handler: ["base", "definition", "jobs", ...everywhere],
  kubernetes: ["base", "definition", ...everywhere],
  worker: ["base", "definition", "schedule", "jobs", "kubernetes", "handler", "descriptions", "config/admin-token.ts", ...everywhere],
  dispatch: ["base", "definition", "jobs", "worker:types", ...everywhere],
  cluster: [
    "base", "definition", "raft", "wheel", "schedule", "jobs", "planner", "migrations", "storage", "net", "dispatch", "worker",
    "protocol/audit-labels.ts", ...everywhere,
  ],
  protocol: ["base", "definition", "jobs", ...everywhere],
  client: ["base", "definition", "jobs", "protocol", "api:types", ...everywhere],
  api: [
    "base", "definition", "jobs", "schedule", "protocol", "handler", "worker", "descriptions", "net/connections.ts",
    "migrations/resaved.ts", "migrations/old-errors.ts", ...everywhere,
  ],
  cli: [
    "base", "definition", "jobs", "schedule", "net", "client", "api", "config", "node", "offline", "workernode", "threads/logoutput.ts",
    "storage/disk/hold.ts", "testing/remote.ts", "kubernetes", "protocol", "descriptions", ...everywhere,
    "worker/kubernetes/executor.ts", "worker/kubernetes/api.ts", "worker/kubernetes/sweep.ts", "threads/restarts.ts",
  ],
  library: ["base", "client", "config", "handler", "protocol", "jobs/access.ts", "definition/steps.ts", "definition:types", ...everywhere],
  config: ["base", ...everywhere],
  packed: ["base:types"],
  dashboard: [
    "definition", "descriptions", "protocol", "api:types", "jobs/access.ts", "base/duration.ts", "base/values.ts", "base/clock-header.ts",
    "client:types", "schedule/cronwords.ts", "schedule/expression.ts", "base/backoff.ts", "base/abilities.ts", "client/erasures.ts",
    "client/stale-reads.ts", "base/label-lists.ts", "limits/erasure.ts",
  ],
  threads: top,
  node: top,
  offline: top,
  embed: top,
  workernode: top,
  core: top,
  testing: [...top, "library"],
  index: top,
};

/** What only files older than the linter may import besides: they stay where they are. */
const olderLayers: Readonly<Record<string, readonly string[]>> = { api: ["client"] };

/** The folders of jobs/ that hold one feature each: its rules, its tables and its commands. */
const subjects = [
  "access", "alerts", "chains", "dead-letters", "erasures", "every-node", "families", "finished", "keys", "managed", "operations", "pods",
  "schedules", "targets", "workflows",
];

/** Sub-folder of a room -> others of the same room that it may import. What stands at the top of a room all of its folders may use. */
export const folders: Readonly<Record<string, readonly string[]>> = {
  "cluster/leading": ["members", "time", "upkeep", "figures"],
  "cluster/upkeep": ["answers", "time", "figures"],
  "cluster/recovery": ["members"],
  "cluster/health": ["members", "upkeep", "answers"],
  "cluster/members": [],
  "cluster/answers": [],
  "cluster/snapshots": [],
  "cluster/time": [],
  "cluster/figures": [],
  "cluster/workers": ["leading"],
  "jobs/views": ["apply", "tables", ...subjects],
  "jobs/health": ["views", "apply", "tables", ...subjects],
  "jobs/apply": ["tables", ...subjects],
  "jobs/tables": subjects,
  ...Object.fromEntries(subjects.map((subject) => [`jobs/${subject}`, ["apply", "tables", ...subjects]])),
  "storage/backups": ["copies", "bodies"],
  "storage/copies": ["state", "history", "bodies", "disk", "log"],
  "storage/state": ["history", "filter"],
  "storage/filter": [],
  "storage/bodies": ["history"],
  "storage/history": [],
  "storage/log": [],
  "storage/disk": [],
};

/** Rooms that may import `node:` modules; the others see Node through base, system.ts or an interface handed to them. */
const nodeRooms = [
  "base", "system", "worker", "api", "cli", "net", "storage", "config", "threads", "node", "offline", "core", "embed", "workernode",
  "testing", "index", "packed", "library", "kubernetes", "handler",
];

/** Packages and Node modules with one home. Rooms that are pure import no other package than those named for them here. */
export const homes: Readonly<Record<string, readonly string[]>> = {
  "node:http": ["net", "api", "library"],
  "node:https": ["net", "api", "library"],
  "node:http2": ["net", "api"],
  "node:tls": ["base", "net", "api", "worker", "library"],
  "classic-level": ["storage"],
  level: ["storage"],
  aws4fetch: ["storage"],
  "@rgrove/parse-xml": ["storage"],
  "cron-parser": ["base", "migrations"],
  "smol-toml": ["config"],
  yaml: ["cli", "kubernetes"],
  "js-yaml": ["cli"],
  "@exodus/bytes": ["base"],
  "ical.js": ["cli"],
  "tar-stream": ["worker"],
  nodemailer: ["worker"],
  "openid-client": ["api"],
  "@zxcvbn-ts/core": ["api"],
  "@zxcvbn-ts/language-common": ["api"],
};

/** Files that something outside of src starts or imports. */
export const entryPoints = [
  "src/index.ts", "src/core.ts", "src/node.ts", "src/cli/main.ts", "src/client/index.ts", "src/testing/index.ts",
  "src/dashboard/main.tsx", "src/worker/remote/thread.ts", "src/worker/remote/guardian.ts", "src/packed/boot.ts",
  "src/library/index.ts", "src/library/fetch.ts",
];

export function roomOf(path: string): string | undefined {
  return /^src\/([^/.]+)/.exec(path)?.[1];
}

export function checkLayers(files: readonly SourceFile[]): Finding[] {
  return files.flatMap((file) => {
    const room = roomOf(file.path);
    if (room === undefined) return [];
    if (layers[room] === undefined) {
      const advice = `${room} is no room: put the file into one, or give the new room a row in test/tidy/layers.ts.`;
      return [{ path: file.path, line: 1, advice }];
    }
    const allowed = [...layers[room], ...(isOlder(file.path) ? (olderLayers[room] ?? []) : [])];
    return file.imports.flatMap((each) => {
      const advice = each.path === undefined ? packageAdvice(room, each.specifier) : roomAdvice(room, allowed, each);
      return advice === undefined ? [] : [{ path: file.path, line: each.line, advice }];
    });
  });
}

function roomAdvice(room: string, allowed: readonly string[], each: Import): string | undefined {
  const target = roomOf(each.path ?? "");
  if (target === undefined) return `src never imports ${each.path}: move what is needed into src.`;
  if (target === room || allowed.includes(target) || allowed.some((path) => `src/${path}` === each.path)) return undefined;
  if (allowed.includes(`${target}:types`)) {
    return each.typeOnly ? undefined : `${room} may use only types of ${target}: write \`import type\`, or take the value as an argument.`;
  }
  const may = allowed.length === 0 ? "nothing" : allowed.join(", ");
  return `${room} may import ${may}, not ${target}: declare a small interface in ${room} and take it as an argument.`;
}

function packageAdvice(room: string, specifier: string): string | undefined {
  const name = /^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier;
  const home = homes[name];
  if (home?.includes(room)) return undefined;
  if (home !== undefined) return `only ${home.join(" and ")} may import ${name}: ask that room through an interface.`;
  if (pureRooms.includes(room)) return `${room} is pure and may not import ${name}: take a plain value or go through base.`;
  if (!name.startsWith("node:") || nodeRooms.includes(room)) return undefined;
  return `${room} may not import ${name}: declare a small interface and let node.ts or core.ts fill it.`;
}

/** Arrows between the sub-folders of a room go the ways that `folders` names. */
export function checkFolders(files: readonly SourceFile[]): Finding[] {
  return files.flatMap((file) => {
    const own = folderOf(file.path);
    const allowed = folders[own ?? ""];
    if (own === undefined || allowed === undefined) return [];
    const [room = "", name = ""] = own.split("/");
    return file.imports.flatMap(({ path, line }) => {
      const [otherRoom, other] = folderOf(path ?? "")?.split("/") ?? [];
      if (otherRoom !== room || other === undefined || other === name || allowed.includes(other)) return [];
      const may = ["the top of the room", ...allowed].join(", ");
      return [{ path: file.path, line, advice: `${own} may import ${may}, not ${other}: move the file to where its imports are.` }];
    });
  });
}

function folderOf(path: string): string | undefined {
  return /^src\/([^/]+\/[^/]+)\//.exec(path)?.[1];
}

/** Cycles of imports. In src types count too: who reads one file must not need the other first. */
export function checkCycles(files: readonly SourceFile[]): Finding[] {
  const counted = ({ path, imports }: SourceFile): Import[] =>
    imports.filter((each) => each.path !== undefined && (!each.typeOnly || roomOf(path) !== undefined));
  const edges = new Map(files.map((file) => [file.path, counted(file)]));
  const done = new Set<string>();
  const stack: string[] = [];
  const found: Finding[] = [];
  function visit(path: string): void {
    stack.push(path);
    for (const each of edges.get(path) ?? []) {
      const target = each.path as string;
      const from = stack.indexOf(target);
      if (from >= 0) found.push({ path, line: each.line, advice: cycleAdvice([...stack.slice(from), target]) });
      else if (!done.has(target)) visit(target);
    }
    stack.pop();
    done.add(path);
  }
  for (const file of files) if (!done.has(file.path)) visit(file.path);
  return found;
}

function cycleAdvice(cycle: readonly string[]): string {
  const names = cycle.map((path) => posix.basename(path)).join(" -> ");
  return `import cycle ${names}: move what both need into a file of its own, or hand it over as an argument.`;
}

/** Files of src that no other file of src imports and nothing outside starts. */
export function checkDeadFiles(files: readonly SourceFile[]): Finding[] {
  const used = new Set(entryPoints);
  for (const file of files) {
    if (roomOf(file.path) === undefined) continue;
    for (const each of file.imports) if (each.path !== undefined && each.path !== file.path) used.add(each.path);
  }
  const advice = "no file of src imports this one: use it or delete it; what only tests need belongs under test.";
  return files
    .filter((file) => roomOf(file.path) !== undefined && !used.has(file.path))
    .map((file) => ({ path: file.path, line: 1, advice }));
}
