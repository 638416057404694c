// Helpers that send requests which must succeed, and wait for the resulting executions.

import assert from "node:assert/strict";
import { until } from "../support/processes.ts";
import type { DatedNode } from "./dated.ts";

export const WAIT_MAX_MS = 60_000;
export const later = { schedule_time: "2096-02-29T12:00:00+01:00" };
export const now = { schedule_time: "2026-10-25T00:00:00Z" };
export const long = { duration_ms: 3_600_000 };
export const tenMinutes = { every: "PT10M", anchor: "2026-10-24T00:00:00Z" };

export class Filler {
  readonly node: DatedNode;

  constructor(node: DatedNode) {
    this.node = node;
  }

  /** Sends a request, asserts that it succeeded, and returns the response body. */
  async send<T = unknown>(method: string, path: string, body?: unknown, headers: Readonly<Record<string, string>> = {}): Promise<T> {
    const response = await this.node.ask({ method, path: `/api/v1${path}`, body, headers });
    assert.ok(response.status < 300, `${method} ${path}: ${JSON.stringify(response.body)}`);
    return response.body as T;
  }

  /** Waits until each job has runs with the given status. For example, "failed" means one failed run, and "failed 2" means two. */
  async see(wanted: Readonly<Record<string, string>>): Promise<void> {
    for (const [id, words] of Object.entries(wanted)) {
      const [status, count = "1"] = words.split(" ");
      await until(`${id} is ${words}`, WAIT_MAX_MS, async () => {
        const { body } = await this.node.ask({ method: "GET", path: `/api/v1/jobs/${id}/executions?status=${status}` });
        return (body as readonly unknown[]).length >= Number(count);
      });
    }
  }
}
