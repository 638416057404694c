// Goes through every bulk action in every interface. A list shows what the action takes with the same filter, and a dry run changes
// nothing. An action or a call that is added without a row here fails the test.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { createClient } from "../../src/client/index.ts";
import type { TransportRequest } from "../../src/client/transport.ts";
import { bulkActions } from "../../src/jobs/operations/table.ts";
import { connect } from "../../src/library/index.ts";
import { face } from "../api/harness.ts";
import { needsPython, runPython } from "../python/python.ts";
import { inTurn } from "./application.ts";
import { Shop } from "./shop.ts";

/** `letters` means that the action selects dead letters. `method` is the libraries' name for it, if they have it. */
type Row = {
  readonly request: { readonly action: string; readonly steps?: "resume"; readonly final?: true };
  readonly status?: string;
  readonly letters?: true;
  readonly commands: readonly string[];
  readonly method?: string;
};

const rows: readonly Row[] = [
  { request: { action: "pause" }, status: "scheduled", commands: ["job pause"] },
  { request: { action: "resume" }, status: "paused", commands: ["job resume"] },
  { request: { action: "trigger" }, status: "scheduled", commands: ["job trigger"] },
  { request: { action: "wake" }, status: "sleeping", commands: ["job wake"], method: "wake" },
  { request: { action: "cancel" }, status: "sleeping", commands: ["job rm"], method: "cancel" },
  { request: { action: "cancel", final: true }, commands: ["job rm --final"], method: "cancel" },
  {
    request: { action: "redrive", steps: "resume" },
    letters: true,
    commands: ["job redrive --resume", "dead-letter redrive --resume"],
    method: "redrive",
  },
  { request: { action: "put_aside" }, letters: true, commands: ["dead-letter aside --reason handled"], method: "setAside" },
];

type Labels = { readonly customer: string; readonly region: string };
/** `act` returns how many jobs it changed, or would have. */
type Interface = { readonly list: () => Promise<string[]>; readonly act: (isDry: boolean) => Promise<number> };
type InterfaceOf = (shop: Shop, row: Row, labels: Labels) => Interface;

const listed = ({ customer, region }: Labels): string => `customer=${customer},region=${region}`;
const idsOf = (items: readonly { readonly job_id: string }[]): string[] => items.map(({ job_id: id }) => id);

const client: InterfaceOf = (shop, { request, status, letters }, labels) => {
  const { jobs, deadLetters, operations } = shop.pawl.client;
  const filter = { labels: listed(labels), ...(status && { status }) } as never;
  return {
    list: async () => idsOf((await (letters ? deadLetters.page(filter) : jobs.page(filter))).items),
    async act(isDry) {
      const { operation_id: id } = await operations.begin({ ...request, select: { labels, status }, dry_run: isDry } as never);
      await shop.pawl.advance("2s");
      return (await operations.get(id)).done;
    },
  };
};

function commandLine(command: string): InterfaceOf {
  return (shop, { status, letters }, labels) => {
    const filter = ["--select", listed(labels), ...(status ? ["--status", status] : []), "--json"];
    const json = async <T>(line: string): Promise<T> => JSON.parse((await shop.type(`${line} ${filter.join(" ")}`)).stdout) as T;
    return {
      list: async () => idsOf(await json(letters ? "dead-letter ls" : "job ls")),
      async act(isDry) {
        // Its named form has a dry run too.
        const [id] = isDry ? idsOf(await json(letters ? "dead-letter ls" : "job ls")) : [];
        if (id !== undefined) assert.equal((await shop.type(`${command} ${id} --dry-run`)).code, 0);
        const reply = await json<Record<string, number>>(isDry ? `${command} --dry-run` : command);
        return reply["done"] ?? (Object.values(reply)[0] as number);
      },
    };
  };
}

const node: InterfaceOf = (shop, { request: { steps, final }, status, letters, method = "" }, labels) => {
  const set = shop.pawl.jobs();
  const filter = { labels, ...((status ?? letters) && { status: status ?? "failed" }) };
  const call = set[method as "cancel"] as (given: object) => ReturnType<typeof set.cancel>;
  return {
    async list() {
      const ids: string[] = [];
      for await (const { id } of set.list(filter as never)) ids.push(id);
      return ids;
    },
    act: async (dryRun) => (await call({ ...filter, ...(steps && { steps }), ...(final && { final }), dryRun })).changed,
  };
};

const PYTHON = `
import json, sys, pawl
method, given = sys.argv[1], json.loads(sys.argv[2])
with pawl.connect(namespace="default") as jobs:
    result = getattr(jobs.jobs(), method)(**given)
    print(json.dumps([each.id for each in result] if method == "list" else result.changed))
`;

const python: InterfaceOf = (shop, { request: { steps, final }, status, letters, method = "" }, labels) => {
  const filter = { labels, status: letters ? "failed" : status };
  const call = async <T>(name: string, given: object): Promise<T> =>
    JSON.parse(await runPython(["-c", PYTHON, name.replace("setAside", "set_aside"), JSON.stringify(given)], shop.env)) as T;
  return { list: () => call("list", filter), act: (isDry) => call(method, { ...filter, steps, final, dry_run: isDry }) };
};

async function check(t: TestContext, row: Row, interfaces: readonly InterfaceOf[]): Promise<void> {
  const customers = interfaces.map((_, at) => `c${at}`);
  await using shop = await Shop.open(t, [...customers, "other"]);
  await inTurn(interfaces, async (open, at) => {
    const { list, act } = open(shop, row, { customer: `c${at}`, region: "eu" });
    // A filter triggers only recurring jobs.
    const oneOffs = row.request.action === "trigger" ? await list() : [];
    await inTurn(oneOffs, async (id) => void (await shop.pawl.client.jobs.update(id, { schedule: { cron: "0 6 1 1 *" } })));
    const [ids, before] = [(await list()).toSorted(), await shop.snapshot()];
    const about = `${JSON.stringify(row.request)} in interface ${at}`;
    assert.ok(ids.length > 0 && ids.every((id) => id.includes(`c${at}-eu`)), `${about} lists ${ids.join()}`);
    assert.deepEqual([await act(true), await shop.changedSince(before)], [ids.length, []], `a dry run of ${about}`);
    assert.deepEqual([await act(false), await shop.changedSince(before)], [ids.length, ids], about);
  });
}

test("every bulk action has a row", () => {
  assert.deepEqual(new Set(rows.map(({ request }) => request.action)), new Set(bulkActions));
});

test("an action takes what the list shows, and its dry run changes nothing: client, command line and Node.js", async (t) => {
  await inTurn(rows, (row) => check(t, row, [client, ...row.commands.map(commandLine), ...(row.method ? [node] : [])]));
});

test("the same holds in Python", needsPython(), async (t) => {
  await inTurn(rows, async (row) => row.method && check(t, row, [python]));
});

/** The calls of a connection, without those that only a test has. */
function connectionOf(pawl: object): object {
  const names = Object.keys(connect({ servers: ["http://127.0.0.1"], token: "a-token-for-tests" }));
  return Object.fromEntries(Object.entries(pawl).filter(([name]) => names.includes(name)));
}

test("no other call of the library changes anything if it is given a dry run", async (t) => {
  await using shop = await Shop.open(t, ["c0"]);
  const { pawl, order, mail } = shop;
  const [key, failed] = ["c0-eu-sleeping", "c0-eu-failed"];
  const id = await pawl.idOf(order, key);
  // oxlint-disable-next-line unicorn/no-thenable -- the option that names a summary
  await pawl.enqueueMany(mail, [undefined], { key: "done", then: mail });
  await pawl.advance("1s");
  await pawl.enqueueMany(mail, [undefined], { key: "later", in: "1d" });
  await pawl.queue("default").pause();
  const written: unknown[] = [];
  const outbox = pawl.outbox((row) => void written.push(row));
  const [queue, group, set] = [pawl.queue("default"), pawl.group(mail, "later"), pawl.jobs()];
  // The arguments before the options. Null stands for a call that changes nothing, or that another row tries.
  // oxfmt-ignore
  const calls: readonly (readonly [object, Readonly<Record<string, readonly (readonly unknown[])[] | null>>])[] = [
    [connectionOf(pawl), {
      enqueue: [[mail, undefined]], enqueueMany: [[mail, [undefined]]], set: [[mail, undefined]], setSchedules: [["set", []]],
      cancel: [[order, key], [id], [id, undefined]], wake: [[order, key], [id]], signal: [[id, "topic", 1]], erase: [[order, failed]],
      sendOutbox: [[{}]], group: null, jobs: null, queue: null, outbox: null, result: null, status: null, idOf: null,
      work: null, close: null,
    }],
    [outbox, {
      enqueue: [[mail, undefined]], set: [[mail, undefined]], cancel: [[order, key]], signal: [[id, "topic", 1]],
      erase: [[{ label: "user=1" }]],
    }],
    [queue, { set: [[], [{ concurrency: 1 }]], pause: [[], [{ reason: "r" }]], resume: [[]], status: null, jobs: null }],
    [group, { cancel: [[], [{}]], summarize: null, status: null }],
    [pawl.group(mail, "done"), { cancel: null, summarize: [[]], status: null }],
    [set, {
      cancel: [[], [{}]], wake: [[{ status: "sleeping" }]], redrive: [[{ steps: "resume" }]], setAside: [[], [{}]],
      pause: [[], [{}]], resume: [[], [{}]], list: null, counts: null,
    }],
  ];
  const [before, limits] = [await shop.snapshot(), await queue.status()];
  for (const [object, table] of calls) {
    assert.deepEqual(Object.keys(object).toSorted(), Object.keys(table).toSorted());
    const methods = object as Record<string, (...given: unknown[]) => Promise<unknown>>;
    for (const [name, given] of Object.entries(table).flatMap(([each, lists]) => lists?.map((list) => [each, list] as const) ?? [])) {
      for (const options of [{ dryRun: true }, { dry_run: true }]) {
        await Promise.allSettled([(async () => methods[name]?.(...given, options))()]);
        assert.deepEqual([await shop.changedSince(before), await queue.status(), written], [[], limits, []], name);
      }
    }
  }
  await assert.rejects(pawl.cancel({ id, dryRun: true } as never), { code: "invalid" });
  assert.deepEqual(await shop.changedSince(before), []);
  const foreseen = [[key, true], [failed], ["missing"]] as const;
  const dry = await inTurn(foreseen, ([each, final]) => pawl.cancel(order, each, { final, dryRun: true }));
  assert.deepEqual([dry, await inTurn(foreseen, ([each, final]) => pawl.cancel(order, each, { final }))], [[true, true, false], dry]);
});

const PYTHON_CALLS = `
from functools import partial
import pawl
order = pawl.define_job("order", input=str)
with pawl.connect(namespace="default") as jobs:
    print([jobs.cancel(order, key, final=final, dry_run=True) for key in ("c0-eu-sleeping", "c0-eu-failed") for final in (False, True)])
    for call, given in [
        (jobs.enqueue, [order, "a"]), (jobs.enqueue_many, [order, ["a"]]), (partial(jobs.set, key="k"), [order, "a"]),
        (jobs.wake, [order, "c0-eu-sleeping"]),
        (jobs.signal, [order, "c0-eu-sleeping", "topic"]), (jobs.queue("default").pause, []), (jobs.client.enqueue, ["noop"]),
    ]:
        try:
            call(*given, dry_run=True)
            print("accepted", call)
        except (TypeError, pawl.PawlError):
            pass
`;

test("a row's own column, or an option that is switched off in words, is no dry run", async (t) => {
  await using shop = await Shop.open(t, []);
  const { pawl, mail } = shop;
  const cancels: readonly ((id: string) => Promise<unknown>)[] = [
    (id) => pawl.cancel({ id, customer: 7, dryRun: true } as never),
    (id) => pawl.client.jobs.cancel(id, { dryRun: "0" } as never),
  ];
  for (const cancel of cancels) {
    const { id } = await pawl.enqueue(mail, undefined, { in: "1d" });
    await cancel(id);
    assert.equal(await pawl.cancel(id), false, String(cancel));
  }
});

test("Python's cancel has a dry run, and its other calls refuse one", needsPython(), async (t) => {
  await using shop = await Shop.open(t, ["c0"]);
  const before = await shop.snapshot();
  assert.equal((await runPython(["-c", PYTHON_CALLS], shop.env)).trim(), "[True, True, True, True]");
  assert.deepEqual(await shop.changedSince(before), []);
});

function callsIn(object: object): ((...given: unknown[]) => unknown)[] {
  return Object.values(object).flatMap((member) => (typeof member === "function" ? member : callsIn(member)));
}

test("no call of the client sends a change without the dry run that it was given", async () => {
  const changes: string[] = [];
  const send = async ({ method, path, headers, body = "" }: TransportRequest) => {
    if ("idempotency-key" in headers && !/dry_run(?:":|=)true/.test(`${path} ${String(body)}`)) changes.push(`${method} ${path}`);
    return { status: 400, header: () => undefined, body: (async function* () {})(), text: '{"code": "invalid"}' };
  };
  const own = createClient({ server: "http://127.0.0.1", token: "t", transport: { send, close: async () => undefined } });
  const tryAll = (options: object): Promise<unknown> =>
    Promise.allSettled(
      callsIn(own).flatMap((call) =>
        (call === own.executions.saveCheckpoint ? [3] : [0, 1, 2, 3]).map(async (count) =>
          call(...Array.from({ length: count }, () => "a"), options),
        ),
      ),
    );
  await tryAll({ dryRun: true });
  await tryAll({ dry_run: true });
  assert.deepEqual(changes, []);
  await own.executions.saveCheckpoint("a", "1", { dryRun: true }).catch(() => undefined);
  assert.equal(changes.length, 1, "a value of the user's may have any field");
});

test("a route has a dry run that some test covers, or accepts no unknown field", async () => {
  const { api } = await face({ ids: () => assert.fail("not called"), get: () => assert.fail("not called") });
  const dry = api.routes.flatMap(({ method, path, query, body, change }) => {
    const schemas = body === undefined ? [query] : [query, body];
    const isClosed = schemas.every((schema) => "additionalProperties" in schema && schema.additionalProperties === false);
    assert.ok(isClosed || !change, `${method} ${path} would ignore a dry run`);
    return schemas.some(({ properties }) => "dry_run" in properties) ? path.replace("/api/v1/", "") : [];
  });
  const covered = ["cluster/space/expire", "cluster/space/free", "erasures", "jobs/batch", "jobs/{job_id}/backfill", "operations"];
  assert.deepEqual(dry.toSorted(), covered);
});
