// A scripted cluster for the job library's tests, and a small Standard Schema.

import { Readable } from "node:stream";
import { CHECK_PATH } from "../../src/client/silence.ts";
import { TransportError, type Transport, type TransportRequest } from "../../src/client/transport.ts";
import { createConnection } from "../../src/library/connection.ts";
import type { PawlConnection, StandardSchema } from "../../src/library/index.ts";
import { ClusterLink } from "../../src/library/link.ts";
import { ProcessWorkers, runWorker } from "../../src/library/node/work.ts";
import { seeded } from "../../src/testing/clock.ts";
import { TestSystem } from "../worker/fixtures.ts";

type Fields = Record<string, unknown>;

/** A request that waits for the test to answer it. `lines` are the JSON values in its body. */
export type Exchange = TransportRequest & {
  readonly lines: Fields[];
  reply(...lines: object[]): void;
  refuse(status: number, code: string, field?: string, detail?: string, reason?: string): void;
  lose(): void;
};

export class Scripted {
  readonly system = new TestSystem();
  readonly requests: Exchange[] = [];
  readonly warnings: string[] = [];
  readonly pawl: PawlConnection;
  /** What the cluster says when it is asked for its version. Those requests are only counted. */
  version = "0.8.0";
  versionReads = 0;

  constructor({ namespace }: { readonly namespace?: string } = { namespace: "shop" }) {
    const system = Object.assign(this.system, { random: seeded(1) });
    const transport: Transport = { send: (request) => this.hold(request), close: async () => undefined };
    const warn = (text: string): void => void this.warnings.push(text);
    const link = new ClusterLink({ servers: ["a", "b", "c"], token: "t", namespace, patienceMs: 15_000, system, transport, warn });
    const host = { workers: new ProcessWorkers(process), isAwaited: () => true };
    this.pawl = createConnection(link, { work: (jobs, options, stop) => runWorker(link, jobs, { ...options, signal: stop }, stop, host) });
  }

  private hold(request: TransportRequest): ReturnType<Transport["send"]> {
    return new Promise((resolve, reject) => {
      const answer = (status: number, lines: object[]): void =>
        resolve({ status, header: () => undefined, body: Readable.from(lines.map((line) => Buffer.from(`${JSON.stringify(line)}\n`))) });
      if (request.path === CHECK_PATH) {
        this.versionReads++;
        return answer(200, [{ version: this.version, grants: [] }]);
      }
      const lose = (): void => reject(new TransportError("connection reset", true, undefined));
      if (request.signal?.aborted === true) return lose();
      request.signal?.addEventListener("abort", lose);
      const texts = Buffer.from(request.body ?? "")
        .toString()
        .split("\n");
      this.requests.push({
        ...request,
        lines: texts.filter(Boolean).map((text) => JSON.parse(text) as Fields),
        reply: (...lines) => answer(200, lines),
        refuse: (status, code, field, detail = field ? `${field}: unknown field` : code, reason?) =>
          answer(status, [{ code, field, detail, outcome: "rejected", ...(reason && { reason, type: `urn:pawl:problem:${code}` }) }]),
        lose,
      });
    });
  }

  /** Lets `ms` pass, and returns the requests that have been made since the last call. */
  async sent(ms = 0): Promise<Exchange[]> {
    for (let turn = 0; turn < 8; turn++) {
      await new Promise(setImmediate);
      this.system.turn();
      if (turn === 3) this.system.advance(ms);
    }
    return this.requests.splice(0);
  }

  async one(ms = 0): Promise<Exchange> {
    const all = await this.sent(ms);
    if (all.length !== 1) throw new Error(`expected one request, got ${JSON.stringify(all.map(({ path }) => path))}`);
    return all[0] as Exchange;
  }
}

/** A schema that converts the payload's `when` from a JSON string back to a Date. */
export const dated: StandardSchema<{ when: Date | string }, { when: Date }> = {
  "~standard": {
    version: 1,
    validate(value) {
      const when = new Date((value as { when?: string } | undefined)?.when ?? "");
      return Number.isNaN(when.getTime()) ? { issues: [{ message: "expected a date", path: [{ key: "when" }] }] } : { value: { when } };
    },
  },
};
