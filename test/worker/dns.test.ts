// Tests how DNS lookups queue when some are slow (N1 to N3), and that the helper process resolves names like the system.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LookupAddress } from "node:dns";
import { limits } from "../../src/limits.ts";
import { startNamesApart, type Resolved } from "../../src/worker/http/namehelper.ts";
import { NameResolver } from "../../src/worker/http/dns.ts";
import { TestSystem } from "./fixtures.ts";

const OWN_MAX = 2;
const found: LookupAddress[] = [{ address: "127.0.0.1", family: 4 }];

/** Fake lookups that the test completes, either in this process (`here`) or in helper processes (`apart`). */
class Stage {
  readonly system = new TestSystem();
  readonly here = new Map<string, Resolved>();
  readonly apart: { readonly asked: Map<string, Resolved>; readonly ready: () => void; readonly ended: () => void; closed: boolean }[] = [];
  readonly answers: string[] = [];
  readonly names = new NameResolver({
    system: this.system,
    ownMax: OWN_MAX,
    resolve: (name, _options, done) => void this.here.set(name, done),
    startApart: (ready, ended) => {
      const helper = { asked: new Map<string, Resolved>(), ready, ended, closed: false };
      this.apart.push(helper);
      return { find: (name, _options, done) => void helper.asked.set(name, done), close: () => void (helper.closed = true) };
    },
  });

  ask(...all: readonly string[]): void {
    for (const name of all) {
      this.names.find(name, { all: true }, (error, addresses) => void this.answers.push(error?.message ?? `${name} ${addresses.length}`));
    }
  }

  /** Fills the in-process slots with slow lookups and queues one more, which starts a helper process. */
  fill(): void {
    this.ask("slow-1", "slow-2", "waits");
    this.system.advance(limits.nameSlowMs);
  }

  take(): string[] {
    return this.answers.splice(0);
  }
}

test("requests for the same name share a lookup, and further names wait for a slot (N1, N2)", () => {
  const stage = new Stage();
  stage.ask("a", "b", "a", "c", "a");
  assert.deepEqual([...stage.here.keys()], ["a", "b"]);
  stage.here.get("a")?.(null, found);
  assert.deepEqual(stage.take(), ["a 1", "a 1", "a 1"]);
  assert.deepEqual([...stage.here.keys()], ["a", "b", "c"]);
  stage.here.get("b")?.(new Error("no such name"), []);
  stage.here.get("c")?.(null, found);
  assert.deepEqual(stage.take(), ["no such name", "c 1"]);
  assert.deepEqual([stage.apart.length, stage.system.timersCount], [0, 0]);
});

test("slow lookups start a helper process only when another lookup would have to wait", () => {
  const stage = new Stage();
  stage.ask("slow-1", "slow-2");
  stage.system.advance(limits.nameTimeoutMs);
  assert.deepEqual([stage.apart.length, stage.take().length], [0, 2]);
  stage.ask("good");
  assert.equal(stage.apart.length, 1, "they hang, though nobody waits for them any more");
  stage.here.get("slow-1")?.(null, found);
  stage.here.get("good")?.(null, found);
  assert.deepEqual(stage.take(), ["good 1"], "a place here is free sooner");
});

test("hung lookups time out and block no others, which go to a helper process (N2)", () => {
  const stage = new Stage();
  stage.ask("dead-1", "dead-2", "good");
  stage.system.advance(limits.nameSlowMs);
  assert.deepEqual([stage.apart.length, stage.take()], [1, []]);
  const helper = stage.apart[0];
  helper?.ready();
  helper?.asked.get("good")?.(null, found);
  assert.deepEqual(stage.take(), ["good 1"]);
  stage.ask("later");
  helper?.asked.get("later")?.(null, found);
  assert.deepEqual(stage.take(), ["later 1"]);
  stage.system.advance(limits.nameTimeoutMs - limits.nameSlowMs);
  assert.deepEqual(
    stage.take(),
    [1, 2].map((n) => `the name dead-${n} was not resolved within 5 s`),
  );
  stage.here.get("dead-1")?.(null, found);
  assert.deepEqual(stage.take(), [], "nobody waits for it any more");
  stage.system.advance(limits.nameHelperIdleMs);
  assert.equal(helper?.closed, true);
});

test("a helper with too many hung lookups is replaced, and pending lookups are retried (N3)", () => {
  const stage = new Stage();
  stage.fill();
  stage.apart[0]?.ready();
  stage.ask(...Array.from({ length: limits.namesHangingMax }, (_, n) => `dead-${n}`));
  stage.system.advance(limits.nameTimeoutMs - 1);
  stage.ask("good");
  stage.system.advance(1);
  assert.deepEqual([stage.take().length, stage.apart.length, stage.apart[0]?.closed], [limits.namesHangingMax + 3, 2, true]);
  stage.apart[1]?.ready();
  stage.apart[1]?.asked.get("good")?.(null, found);
  assert.deepEqual(stage.take(), ["good 1"]);
});

test("if the helper exits, its lookups run in-process, and the next slow one starts a new helper", () => {
  const stage = new Stage();
  stage.fill();
  stage.apart[0]?.ready();
  assert.deepEqual([...stage.here.keys()], ["slow-1", "slow-2"]);
  stage.apart[0]?.ended();
  assert.equal(stage.apart.length, 1, "where none can be started, none is asked for without end");
  stage.here.get("slow-1")?.(null, found);
  stage.here.get("waits")?.(null, found);
  assert.deepEqual(stage.take(), ["slow-1 1", "waits 1"]);
  stage.ask("more", "and more");
  assert.equal(stage.apart.length, 2);
  stage.names.close();
  assert.deepEqual([stage.take().length, stage.apart[1]?.closed, stage.system.timersCount], [3, true, 0]);
});

test("more names than limits.namesMax are refused by name", async () => {
  const stage = new Stage();
  stage.ask(...Array.from({ length: limits.namesMax }, (_, n) => `n${n}`), "n1", "one more");
  await Promise.resolve();
  assert.deepEqual(stage.take(), [`one more was not looked up: ${limits.namesMax} other DNS lookups are in progress`]);
});

test("the helper returns the system's results and errors, and exits when closed", async () => {
  let apart: ReturnType<typeof startNamesApart> | undefined;
  const ended = new Promise<void>((resolve, reject) => {
    const ready = (): void =>
      apart?.find("localhost", { all: true, family: 4 }, (error, addresses) => {
        if (error !== null || addresses[0]?.address !== "127.0.0.1") reject(error ?? new Error(JSON.stringify(addresses)));
        // This label is too long to be valid, so no DNS query is sent.
        apart?.find(`${"x".repeat(70)}.invalid`, { all: true }, (failure) => {
          if (failure === null || !("code" in failure)) reject(new Error("it was found"));
          apart?.close();
        });
      });
    apart = startNamesApart(ready, resolve);
  });
  await ended;
});
