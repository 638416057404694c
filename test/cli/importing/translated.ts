// Helpers for the tests that import other schedulers' formats.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { scheduleSpecOf } from "../../../src/api/job-input/schedule.ts";
import type { ImportedFile } from "../../../src/cli/import/imported-jobs.ts";
import { readDocuments } from "../../../src/cli/import/documents/documents.ts";
import type { Schedule } from "../../../src/client/index.ts";
import { compileSchedule } from "../../../src/schedule/schedule.ts";
import { NOW_MS } from "../helpers.ts";

export function read(content: unknown, serverZone?: string, name = "/srv/My Shop/file"): ImportedFile {
  const text = typeof content === "string" ? content : JSON.stringify(content, undefined, 2);
  return readDocuments(text, name, { serverZone, prefix: "", nowMs: NOW_MS });
}

/** Asserts that the file yields exactly one job, and returns it with the notes. */
export function onlyJob(content: unknown, serverZone?: string): { job: Record<string, unknown>; notes: string } {
  const { jobs, refused, notes } = read(content, serverZone);
  assert.deepEqual([jobs.length, refused], [1, []]);
  return { job: { ...jobs[0]?.job }, notes: notes.join("\n") };
}

export function onlyReason(content: unknown, serverZone?: string): string {
  const { jobs, refused, notes } = read(content, serverZone);
  assert.deepEqual([jobs, refused.length, notes], [[], 1, []]);
  return refused[0]?.reason ?? "";
}

export function cronJob(spec: object = {}, job: object = {}, pod: object = {}, container: object = {}): object {
  const template = { spec: { containers: [{ name: "c", image: "busybox:1.28", ...container }], ...pod } };
  const whole = { schedule: "0 9 * * *", jobTemplate: { spec: { template, ...job } }, ...spec };
  return { apiVersion: "batch/v1", kind: "CronJob", metadata: { name: "report" }, spec: whole };
}

/** The rows of a table in recorded/. */
export function recorded(name: string): string[][] {
  const rows = readFileSync(new URL(`recorded/${name}`, import.meta.url), "utf8")
    .split("\n")
    .filter(Boolean);
  assert.ok(rows.length > 30);
  return rows.map((row) => row.split("\t"));
}

/** Returns the next ten due times, formatted as in the recorded tables. */
export function nextTen(schedule: unknown, after: string): string {
  const compiled = compileSchedule(scheduleSpecOf(schedule as Schedule));
  const times: string[] = [];
  for (let atMs = compiled.nextAfter(Date.parse(after)); atMs !== undefined && times.length < 10; atMs = compiled.nextAfter(atMs)) {
    times.push(new Date(atMs).toISOString().replace(".000", ""));
  }
  return times.join(" ");
}
