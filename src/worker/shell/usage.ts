// Keeps the resource usage of this node's most recent command and container attempts, up to limits.usagesKept.

import type { Usage } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";

export class Usages {
  private readonly usages = new Map<string, Usage>();

  add(executionId: string, attempt: number, usage: Usage): void {
    const [oldest] = this.usages.keys();
    if (this.usages.size >= limits.usagesKept && oldest !== undefined) this.usages.delete(oldest);
    this.usages.set(`${executionId} ${attempt}`, usage);
  }

  of(executionId: string, attempt: number): Usage | undefined {
    return this.usages.get(`${executionId} ${attempt}`);
  }
}
