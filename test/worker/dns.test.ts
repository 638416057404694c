// Tests how DNS lookups are queued when some are slow (N1 to N3), and that the helper process agrees with the system resolver.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LookupAddress } from "node:dns";
import { limits } from "../../src/limits.ts";
import { startDnsHelper, type ResolveCallback } from "../../src/worker/http/namehelper.ts";
import { NameResolver } from "../../src/worker/http/dns.ts";
import { TestSystem } from "./fixtures.ts";

const OWN_MAX = 2;
const found: LookupAddress[] = [{ address: "127.0.0.1", family: 4 }];

/** Fakes DNS lookups, which the test completes by hand. `here` is for in-process lookups, and `apart` for helper processes. */
class Fixture {
  readonly system = new TestSystem();
  readonly here = new Map<string, ResolveCallback>();
  readonly apart: {
    readonly asked: Map<string, ResolveCallback>;
    readonly ready: () => void;
    readonly ended: () => void;
    closed: boolean;
  }[] = [];
  readonly answers: string[] = [];
  readonly names = new NameResolver({
    system: this.system,
    ownMax: OWN_MAX,
    resolve: (name, _options, done) => void this.here.set(name, done),
    startApart: (ready, ended) => {
      const helper = { asked: new Map<string, ResolveCallback>(), ready, ended, closed: false };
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
  const fixture = new Fixture();
  fixture.ask("a", "b", "a", "c", "a");
  assert.deepEqual([...fixture.here.keys()], ["a", "b"]);
  fixture.here.get("a")?.(null, found);
  assert.deepEqual(fixture.take(), ["a 1", "a 1", "a 1"]);
  assert.deepEqual([...fixture.here.keys()], ["a", "b", "c"]);
  fixture.here.get("b")?.(new Error("no such name"), []);
  fixture.here.get("c")?.(null, found);
  assert.deepEqual(fixture.take(), ["no such name", "c 1"]);
  assert.deepEqual([fixture.apart.length, fixture.system.timersCount], [0, 0]);
});

test("slow lookups start a helper process only when another lookup would have to wait", () => {
  const fixture = new Fixture();
  fixture.ask("slow-1", "slow-2");
  fixture.system.advance(limits.nameTimeoutMs);
  assert.deepEqual([fixture.apart.length, fixture.take().length], [0, 2]);
  fixture.ask("good");
  assert.equal(fixture.apart.length, 1, "they hang, though nobody waits for them any more");
  fixture.here.get("slow-1")?.(null, found);
  fixture.here.get("good")?.(null, found);
  assert.deepEqual(fixture.take(), ["good 1"], "a place here is free sooner");
});

test("hung lookups time out and block no others, which go to a helper process (N2)", () => {
  const fixture = new Fixture();
  fixture.ask("dead-1", "dead-2", "good");
  fixture.system.advance(limits.nameSlowMs);
  assert.deepEqual([fixture.apart.length, fixture.take()], [1, []]);
  const helper = fixture.apart[0];
  helper?.ready();
  helper?.asked.get("good")?.(null, found);
  assert.deepEqual(fixture.take(), ["good 1"]);
  fixture.ask("later");
  helper?.asked.get("later")?.(null, found);
  assert.deepEqual(fixture.take(), ["later 1"]);
  fixture.system.advance(limits.nameTimeoutMs - limits.nameSlowMs);
  assert.deepEqual(
    fixture.take(),
    [1, 2].map((n) => `the name dead-${n} was not resolved within 5 s`),
  );
  fixture.here.get("dead-1")?.(null, found);
  assert.deepEqual(fixture.take(), [], "nobody waits for it any more");
  fixture.system.advance(limits.nameHelperIdleMs);
  assert.equal(helper?.closed, true);
});

test("a helper with too many hung lookups is replaced, and pending lookups are retried (N3)", () => {
  const fixture = new Fixture();
  fixture.fill();
  fixture.apart[0]?.ready();
  fixture.ask(...Array.from({ length: limits.namesHangingMax }, (_, n) => `dead-${n}`));
  fixture.system.advance(limits.nameTimeoutMs - 1);
  fixture.ask("good");
  fixture.system.advance(1);
  assert.deepEqual([fixture.take().length, fixture.apart.length, fixture.apart[0]?.closed], [limits.namesHangingMax + 3, 2, true]);
  fixture.apart[1]?.ready();
  fixture.apart[1]?.asked.get("good")?.(null, found);
  assert.deepEqual(fixture.take(), ["good 1"]);
});

test("if the helper exits, its lookups run in-process, and the next slow one starts a new helper", () => {
  const fixture = new Fixture();
  fixture.fill();
  fixture.apart[0]?.ready();
  assert.deepEqual([...fixture.here.keys()], ["slow-1", "slow-2"]);
  fixture.apart[0]?.ended();
  assert.equal(fixture.apart.length, 1, "where none can be started, none is asked for without end");
  fixture.here.get("slow-1")?.(null, found);
  fixture.here.get("waits")?.(null, found);
  assert.deepEqual(fixture.take(), ["slow-1 1", "waits 1"]);
  fixture.ask("more", "and more");
  assert.equal(fixture.apart.length, 2);
  fixture.names.close();
  assert.deepEqual([fixture.take().length, fixture.apart[1]?.closed, fixture.system.timersCount], [3, true, 0]);
});

test("more names than limits.namesMax are refused by name", async () => {
  const fixture = new Fixture();
  fixture.ask(...Array.from({ length: limits.namesMax }, (_, n) => `n${n}`), "n1", "one more");
  await Promise.resolve();
  assert.deepEqual(fixture.take(), [`one more was not looked up: ${limits.namesMax} other DNS lookups are in progress`]);
});

test("the helper returns the system's results and errors, and exits when closed", async () => {
  let apart: ReturnType<typeof startDnsHelper> | undefined;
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
    apart = startDnsHelper(ready, resolve);
  });
  await ended;
});
