// Input that the release accepts is still accepted, and read the same way. The release's tests of its parsers call internals, so this takes
// every text in those tests, gives it to both builds, and compares. This checkout's tests add the texts that it has learned to refuse.

import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { runInThisContext } from "node:vm";
import { realSystem } from "../../../src/system.ts";
import { NOW_MS, ranWith, type RunOptions } from "../../cli/helpers.ts";
import { assertNone, builds, startServer, type Server } from "./support.ts";

type Side = Server & { readonly program: NonNullable<RunOptions["program"]> };
/** Returns how a build understood the text, or undefined if it refused it. */
type Reader = (side: Side, text: string, index: number) => Promise<unknown>;

const LITERAL = /"(?:[^"\\\n]|\\.)*"|(?<!\w)'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`|\/\/.*|\/\*[^]*?\*\//g;
/** YAML values that parsers disagree about. */
const SCALARS = "yes no on ~ null True 012 0o17 0x1F 1e3 1_000 1.10 +49 12:30 2027-01-01 a#b [1,2] 'it''s'".split(" ");
const LATER = "2096-01-01T00:00:00Z";

function textsIn(pattern: string, wanted: RegExp): readonly string[] {
  const files = [builds.release, builds.server].flatMap((build) => globSync(join(build, "test", pattern)));
  const literals = files.flatMap((file) => readFileSync(file, "utf8").match(LITERAL) ?? []);
  const constants = new Set(literals.filter((literal) => !/^\/|\$\{|\\(?:\d|u(?![\da-f{]))/i.test(literal)));
  return [...new Set(Array.from(constants, (literal) => String(runInThisContext(literal))))].filter((text) => wanted.test(text));
}

function preview(field: "cron" | "when"): Reader {
  return async ({ send }, text) => {
    // This is just before daylight saving time begins.
    const schedule = { [field]: text, timezone: "Europe/Berlin", after: "2027-03-27T23:00:00Z", count: 8 };
    const { body } = await send<{ results?: { next?: string[] }[] }>("POST /schedules/preview", { schedules: [schedule] });
    return body.results?.[0]?.next;
  };
}

/** Submits a paused job whose field has the JSON that `toJson` returns, and reads that field back. */
function stored(field: string, toJson: (text: string) => string = JSON.stringify): Reader {
  return async ({ send }, text) => {
    const others = JSON.stringify({ job_type: "noop", paused: true, schedule_time: LATER, [field]: undefined }).slice(1);
    const { status, body } = await send("POST /jobs", `{"${field}": ${toJson(text)}, ${others}`);
    return status === 201 ? (await send(`GET /jobs/${String(body["job_id"])}`)).body[field] : undefined;
  };
}

async function runImport({ folder, env, program }: Side, name: string, text: string, ...flags: string[]): Promise<string | undefined> {
  writeFileSync(join(folder, name), text);
  const options = { env, program, system: { ...realSystem, wallMs: () => NOW_MS } };
  const { code, stdout } = await ranWith(["job", "import", join(folder, name), "--json", ...flags], options);
  return code === 0 ? stdout : undefined;
}

const yamlPayload: Reader = async (side, text, index) => {
  const job = `job_id: yaml-${index}\njob_type: noop\nschedule_time: "${LATER}"\npayload:\n  data:\n    ${text}\n`;
  return (await runImport(side, "job.yaml", job)) && (await side.client.jobs.get(`yaml-${index}`)).payload;
};

const crontab: Reader = async (side, text) => {
  const output = await runImport(side, "crontab", `${text}\n`, "--crontab", "--dry-run", "--tz", "UTC");
  return output && (JSON.parse(output) as { jobs: Record<string, unknown>[] }).jobs.map(({ job_id: id, next }) => ({ id, next }));
};

const kinds: Readonly<Record<string, readonly [texts: readonly string[], read: Reader]>> = {
  "cron expressions": [textsIn("schedule/*.ts", /^(?:@\w+|[\d*H?]\S*(?: \S+){4,6})$/), preview("cron")],
  "schedules in words": [textsIn("schedule/{phrase,readings,meaning,manuals}*.ts", /^[^*\n]{3,80}$/), preview("when")],
  durations: [textsIn("{api,base,cli}/*.ts", /^(?:[Pp][Tt\d]\S*|[\d.]+ ?[a-zA-Z]+(?: ?\d+ ?[a-z]+)*)$/), stored("timeout")],
  times: [textsIn("{api,base}/*.ts", /^\d{4}-\d\d-\d\d.{0,25}$/), stored("schedule_time")],
  "JSON payloads": [textsIn("{api,cli/importing}/*.ts", /^[[{].*[\]}]$/s), stored("payload", (text) => `{"data": ${text}}`)],
  "YAML values": [[...textsIn("cli/**/*yaml*.ts", /^\S+: .+$/), ...SCALARS.map((scalar) => `a: ${scalar}`)], yamlPayload],
  crontabs: [textsIn("cli/importing/*.ts", /^(?:@[a-z]+|[\d*]\S*(?: \S+){4}) +[a-z/]/m), crontab],
};

test("input keeps its meaning", async (t) => {
  const sideOf = async (build: string): Promise<Side> => {
    const { run } = (await import(pathToFileURL(join(build, "dist/cli/program.js")).href)) as { run: Side["program"] };
    return { ...(await startServer(t, "[shell]\nenabled = true\n", build)), program: run };
  };
  const [released, current] = await Promise.all([sideOf(builds.release), sideOf(builds.server)]);
  for (const [kind, [texts, read]] of Object.entries(kinds)) {
    await t.test(kind, async () => {
      const changes: string[] = [];
      let accepted = 0;
      for (const [index, text] of texts.entries()) {
        const was = await read(released, text, index);
        if (was === undefined) continue;
        accepted++;
        const now = await read(current, text, index);
        // If the release disagrees with itself, the text depends on the clock, like "in 2 hours".
        if (isDeepStrictEqual(was, now) || !isDeepStrictEqual(was, await read(released, text, index))) continue;
        changes.push(`${JSON.stringify(text)} was ${JSON.stringify(was)}, now ${JSON.stringify(now) ?? "refused"}`);
      }
      assert.ok(accepted >= 10, `the release accepted only ${accepted} of ${texts.length} texts`);
      assertNone(changes);
    });
  }
});
