// Owns: what the face adds to a scrape: its thread, how late executions start here, and what concerns the whole process: processor time,
// memory by kind, open files, bytes on disk. All of it is read when somebody asks, on this thread: the core has no part in it.
// (F1) Files are looked at one after the other, so that the log's writes find a free thread of libuv's pool.

import { readFileSync, readdirSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { Exposition } from "../base/exposition.ts";
import type { Histogram } from "../base/histogram.ts";
import { memoryUsage } from "../base/machine.ts";
import { orElse } from "../base/values.ts";
import type { System } from "../system.ts";
import { ThreadMetrics } from "./threadmetrics.ts";

/** Folders of the data directory by what is stored there. */
const stores = { log: /^log-/, state: /^state-/, history: /^history$/ } as const;

/** What others know of the process. */
export type AboutProcess = {
  readonly droppedLogLines: () => number;
  /** Undefined without TLS. */
  readonly certificateExpiresAtMs?: () => number | undefined;
  /** By what it is about: 1 for what an operator should mend. */
  readonly warnings?: () => readonly (readonly [about: string, is: number])[];
  /** Targets of http jobs that are given a rest. */
  readonly openCircuits?: () => number;
  readonly missedHeartbeats?: () => number;
  readonly isOfNodeAlone?: boolean | undefined;
  /** Of what executions write. */
  readonly outputs?: () => { readonly keptBytes: number; readonly droppedBytes: number };
};

export class FaceMetrics {
  private readonly thread: ThreadMetrics;
  private readonly lateness: Histogram;
  private readonly dataDir: string;
  private readonly startedAtMs: number;
  private readonly about: AboutProcess;
  private readonly system: System;
  private sizes: Promise<ReadonlyMap<string, number>> | undefined;

  constructor(system: System, lateness: Histogram, dataDir: string, about: AboutProcess = { droppedLogLines: () => 0 }) {
    this.thread = new ThreadMetrics("face", system, [lateness], about.isOfNodeAlone);
    this.lateness = lateness;
    this.dataDir = dataDir;
    this.startedAtMs = system.wallMs();
    this.system = system;
    this.about = about;
  }

  start(): void {
    this.thread.start();
  }

  stop(): void {
    this.thread.stop();
  }

  async text(): Promise<string> {
    const sizes = await this.stored();
    const about = "Time from a run's scheduled time until its handler is called, for first attempts on this node.";
    const out = new Exposition().durations("start_lateness", about, this.lateness);
    const { user, system } = process.cpuUsage();
    out
      .counter("pawl_process_cpu_seconds_total", "CPU time of the process, all threads.", (user + system) / 1e6)
      .gauge("pawl_process_start_time_seconds", "Start time of the node, in seconds since the Unix epoch.", this.startedAtMs / 1000)
      .gauge("pawl_process_resident_memory_bytes", "Resident memory.", memoryUsage().rss);
    this.linux(out);
    out.counter("pawl_log_lines_dropped_total", "Log lines dropped because they weren't read in time.", this.about.droppedLogLines());
    const { openCircuits = () => 0, missedHeartbeats = () => 0, warnings } = this.about;
    const silent = "Attempts that this node stopped because they sent no heartbeat within their job's heartbeat_timeout.";
    out.counter("pawl_heartbeats_missed_total", silent, missedHeartbeats());
    const { keptBytes, droppedBytes } = this.about.outputs?.() ?? { keptBytes: 0, droppedBytes: 0 };
    out.gauge("pawl_output_bytes", "Size of the run output kept on this node.", keptBytes);
    const dropped = "Output dropped because the disk was full or slow, or deleted before its `keep_output` expired.";
    out.counter("pawl_output_dropped_bytes_total", dropped, droppedBytes);
    const certificateExpiresAtMs = this.about.certificateExpiresAtMs?.();
    const resting = "HTTP job targets that this node couldn't connect to and is backing off from.";
    out.gauge("pawl_circuits_open", resting, openCircuits());
    if (certificateExpiresAtMs !== undefined) {
      const leftMs = certificateExpiresAtMs - this.system.wallMs();
      out.gauge("pawl_certificate_expiry_seconds", "With TLS: time until the first certificate in use expires.", leftMs / 1000);
    }
    const open = "1 if a secret of this node is readable by others or easy to guess, or a certificate is unused. See the node's log.";
    if (warnings !== undefined) out.labelled("pawl_warning", "gauge", open, "about", warnings());
    const zones = "Always 1. The label is the version of the time zone data that this node uses for schedules.";
    out.labelled("pawl_timezone_data_info", "gauge", zones, "version", [[process.versions["tz"] ?? "unknown", 1]]);
    out.labelled("pawl_stored_bytes", "gauge", "Bytes of files in the data directory.", "store", [...sizes]);
    return out.text + this.thread.text();
  }

  /** What only Linux tells: memory by kind, and open files. */
  private linux(out: Exposition): void {
    if (process.platform !== "linux") return;
    const status = orElse(() => readFileSync("/proc/self/status", "utf8"), "");
    if (status === "") return;
    const kinds = (["anon", "file", "shmem"] as const).map((kind) => [kind, residentBytes(status, kind)] as const);
    out
      .labelled("pawl_resident_bytes", "gauge", "Resident memory by kind; file is mapped and can be reclaimed.", "kind", kinds)
      .gauge("pawl_process_open_fds", "Open files and sockets.", orElse(() => readdirSync("/proc/self/fd").length, Number.NaN));
  }

  /** Scrapes at the same time share one look at the files. */
  private stored(): Promise<ReadonlyMap<string, number>> {
    this.sizes ??= bytesOf(this.dataDir).finally(() => (this.sizes = undefined));
    return this.sizes;
  }
}

function residentBytes(status: string, kind: "anon" | "file" | "shmem"): number {
  const name = { anon: "RssAnon", file: "RssFile", shmem: "RssShmem" }[kind];
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, "m").exec(status)?.[1] ?? Number.NaN) * 1024;
}

async function bytesOf(dataDir: string): Promise<ReadonlyMap<string, number>> {
  const names = await readdir(dataDir);
  const sizes = new Map<string, number>();
  for (const [store, pattern] of Object.entries(stores)) {
    let bytes = 0;
    for (const name of names) if (pattern.test(name)) bytes += await bytesBelow(join(dataDir, name));
    sizes.set(store, bytes);
  }
  return sizes;
}

/** (F1) What is gone by the time it is looked at counts as nothing. */
async function bytesBelow(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder, { recursive: true }).catch(() => [])) {
    const found = await stat(join(folder, name)).catch(() => undefined);
    if (found?.isFile()) bytes += found.size;
  }
  return bytes;
}
