// Tables fit a terminal, with the jobs of an application. A pipe gets the layout that scripts know.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { fittedLines, widthOf } from "../../src/cli/format/fit-table.ts";
import { withLongTime, withShortTimes } from "../../src/cli/format/timestamps.ts";
import type { DeadLetter, Job, ListedJob } from "../../src/client/index.ts";
import { troubledShop } from "../lifecycle/troubled-shop.ts";
import fc from "../support/fc.ts";
import { ranWith } from "./helpers.ts";

const now = { weekday: "Sat", day: "2026-11-21", time: "10:30:00", zone: "CET" };
const fitted = (head: string[], rows: string[][], width: number): string[] =>
  fittedLines(head, rows, { width, now, paint: (_, text) => text });

test("an application's tables fit 100 columns, with names and whole ids", async (t) => {
  await using app = await troubledShop();
  const server = createServer(async ({ url = "" }, response) => {
    const body = await app.send("GET", url.replace("/api/v1", ""));
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  const env = { PAWL_SERVER: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, PAWL_TOKEN: "a-token-for-tests", TZ: "UTC" };
  const piped = async (command: string): Promise<string> => (await ranWith(command.split(" "), { env })).stdout;
  const shown = async (command: string): Promise<string> => {
    const { code, stdout, stderr } = await ranWith(command.split(" "), { env, isTTY: true, columns: 100 });
    assert.equal(code, 0, stderr);
    const text = stripVTControlCharacters(stdout);
    // Only an id that is wider than the terminal may be.
    for (const line of text.split("\n")) assert.ok(line.length <= 100 || /^ *\S{99,}$/.test(line), `${command}:\n${text}`);
    return text;
  };

  const [jobs, letters] = [await shown("job ls"), await shown("dead-letter ls")];
  for (const { job_id: id } of await app.send<ListedJob[]>("GET", "/jobs")) assert.ok(jobs.split(/\s/).includes(id), id);
  for (const { job_id: id } of await app.send<DeadLetter[]>("GET", "/dead-letters")) assert.ok(letters.split(/\s/).includes(id), id);
  for (const text of [jobs, letters, await shown("execution ls")]) {
    for (const name of [/sync-contact …\w{8}/, /order 2001 \/ label/, /photo open #1/]) assert.match(text, name);
  }
  assert.match(await shown("job ls --type order"), /^JOB +NAME +STATUS +LAST RUN\ndefault:order:2001 +order 2001 +failed /);
  assert.match(await piped("job ls --type order"), /^JOB +TYPE +STATUS +SCHEDULE +NEXT RUN +LAST RUN +LAST RESULT +RUNNING +NAME\n/);
  for (const command of ["dead-letter ls --by-error", "dead-letter ls --by-type", "job types --wide", "job history default:order:2001"])
    await shown(command);

  const get = `execution get ${(await app.send<Job>("GET", "/jobs/default:album:busy")).execution_id}`;
  const timeline = await shown(get);
  assert.match(timeline, /^name +album busy$[^]*^IMG 2\.jpg +retrying .*busy/m);
  assert.doesNotMatch(timeline, /^children/m);
  assert.match(await piped(get), /^IMG 2\.jpg +waiting .* for the job /m);
});

test("a table that fits stays as it is, and one that doesn't gives up the least useful first", () => {
  const head = ["RUN", "SCHEDULED", "STATUS", "TOKEN", "NODE"];
  const rows = [
    ["r-1", "2026-11-21 09:00:00 CET", "failed", "1234567", ""],
    ["r-2", "2026-11-02 09:00:00 UTC+5:30", "missed", "", ""],
  ];
  assert.equal(fitted(head, rows, 100)[1], "r-1  2026-11-21 09:00:00 CET       failed  1234567");
  assert.deepEqual(fitted(head, rows, 45), [
    "RUN  SCHEDULED             STATUS  TOKEN",
    "r-1  09:00:00 CET          failed  1234567",
    "r-2  Nov 2 09:00 UTC+5:30  missed",
  ]);
  assert.deepEqual(fitted(head, rows, 35).slice(2, 4), ["r-2  Nov 2 09:00 UTC+5:30  missed", "Too narrow for TOKEN; widen the"]);
});

test("a shortened time can be pasted into an option, and a path is never broken", () => {
  for (const long of ["2026-11-21 09:00:07 CET", "2026-07-02 09:00:00 CEST", "2027-01-05 09:00:00 CET"])
    assert.equal(withLongTime(withShortTimes(long, now), now), long);
  for (const typed of ["09:00:07", "09:00 CET", "2026-11-21 09:00"]) assert.equal(withLongTime(typed, now), typed);
  const path = `s3://backups/${"folder/".repeat(9)}file`;
  assert.ok(fitted(["SIZE", "LOCATION"], [["1 MiB", path]], 60).some((line) => line.includes(path)));
});

test("wrapping loses no text, also of wide characters", async () => {
  const anyWord = fc.string({ unit: fc.constantFrom("a", "{", "é", "e\u0301", "注", "📷"), maxLength: 60 }).map((word) => `{${word}`);
  await fc.assert(
    fc.property(fc.array(anyWord, { minLength: 1 }), fc.integer({ min: 20, max: 120 }), (words, width) => {
      const lines = fitted(["FIELD", "VALUE"], [["payload", words.join(" ")]], width);
      assert.ok(lines.every((line) => widthOf(line) <= width));
      assert.equal(lines.slice(1).join("").replaceAll(" ", ""), `payload${words.join("")}`);
    }),
  );
});
