// Tests that each YAML value is either read as its author intended or rejected with a line number. Also tests that the fast parser and the
// full parser give the same results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { plainEntries } from "../../../src/cli/apply/fast-yaml.ts";
import { read } from "./translated.ts";

const job = (payload: string): string => `job_type: shell\npayload:\n  ${payload}\n`;

test("a value that YAML would change is refused with its line", () => {
  const cases: readonly (readonly [RegExp, ...string[]])[] = [
    [/YAML tag/, "command: ! pgrep backup && start", "PW: !Xy7", "command: !include foo.sh", "a: !", "a: !!binary aGk=", "a: !!set {b}"],
    [/YAML tag/, "a: !!timestamp 2027-01-01", "a: !!omap [b: 1]", "a: !!int many", "a: !vault {b: 1}", "a: !! b", "!key a: 1"],
    [/YAML anchor/, "PW: &Xy7"],
    [/YAML alias/, "PW: *Xy7"],
    [/cuts this value short/, 'command: echo "issue #42"', "command: echo 'a # b'", "channel: #ops", '"channel": #ops'],
    [/has no value/, "body: {text: hello, world}", "body: {count:1}"],
    [/finite number/, "a: .inf", "a: -.inf", "a: .nan", "a: 1e999"],
    [/too many digits/, "a: 9007199254740993"],
    [/inside the value that it refers to/, "a: &a {b: *a}"],
    [/already set on line 3/, "{a: 1, a: 2}", '{1: a, "1": b}'],
    [/placeholder/, "command: {{ script }}"],
    [/starts with @ needs quotes in YAML: "@daily"$/, "cron: @daily", "a: {cron: @daily}"],
    [/starts with \[ needs quotes/, "command: [ -f x ] && run"],
    [/contains ": " needs quotes/, "command: echo note: done"],
    [/nested deeper than 256/, `a: ${"[".repeat(300)}${"]".repeat(300)}`, `a: ${"[".repeat(5_000)}${"]".repeat(5_000)}`],
  ];
  for (const [reason, ...payloads] of cases) {
    for (const payload of payloads) {
      const message = new RegExp(`^f: line 3: .*${reason.source}`);
      assert.throws(() => read(job(payload), undefined, "f"), { code: "config", message }, payload.slice(0, 40));
      if (!reason.source.startsWith("nested")) assert.equal(plainEntries(job(payload)), undefined, payload);
    }
  }
});

test("a number that loses its spelling, and a comment that may be text, get a note from both readers", () => {
  for (const value of ["01234", "1.10", "+4930123456", "0x1F", "1e3", "Deploy #42 is done"]) {
    const { notes } = read(job(`a: ${value}`), undefined, "f");
    assert.match(notes.join("\n"), /^line 3: .* in quotes$/, value);
    assert.deepEqual(plainEntries(job(`a: ${value}`))?.notes, notes, value);
  }
});

test("a value that may well be meant is read, with a note", () => {
  const values = { "&who ops": "ops", "Bob's job # don't move": "Bob's job", "{red, green}": { red: null, green: null } };
  for (const [written, a] of Object.entries(values)) {
    const { jobs, notes } = read(job(`a: ${written}`));
    assert.deepEqual(jobs[0]?.job.payload, { a });
    assert.match(notes.join(), /^line 3: /);
  }
  assert.match(read(`%OTHER\n---\n${job("a: 1")}`).notes.join(), /^line 1: .*directive/);
});

test("a long file is read in pieces, up to its first obstacle", () => {
  const long = "x".repeat(300_000);
  const text = `- a: ${long}\n  b:\n  - 1\n- a: 2\n---\na: ${long}\nb:\n- 3\n---\n  - a: ${long}\n  - a: 4\n`;
  const found = plainEntries(text)?.entries.map(({ line, value }) => `${line}:${JSON.stringify(value).replace(long, "")}`);
  assert.deepEqual(found, ['1:{"a":"","b":[1]}', '4:{"a":2}', '6:{"a":"","b":[3]}', '10:{"a":""}', '11:{"a":4}']);
  const obstacles: unknown[] = [];
  plainEntries(`${text.replace("a: 2", "a: &n 2")}]`, (obstacle) => obstacles.push(obstacle));
  assert.deepEqual(obstacles, [{ line: 4, what: "an anchor, alias or tag" }]);
});

test("lines that YAML joins for lack of a | get a note from both readers", () => {
  const text = job("command:\n    cd /tmp\n    rm old");
  assert.match(read(text).notes.join("\n"), /^line 4: .*joins these lines/);
  assert.deepEqual(plainEntries(text)?.notes, read(text).notes);
  assert.deepEqual(read(job("command: a long line\n    that a tool wrapped")).notes, []);
});

test("unambiguous values get no note", () => {
  const fields = ["a: &n 1.5 # why", "b: *n", "c: '! #x'", "d: !!str 010", "010: it's # fine", "null: 1", "<<: {e: 2}"];
  const text = `${job(fields.join("\n  "))}priority: low #x\n`;
  const { jobs, notes } = read(text, undefined, "f");
  assert.deepEqual([jobs[0]?.job.payload, notes], [{ a: 1.5, b: 1.5, c: "! #x", d: "010", "010": "it's", null: 1, e: 2 }, []]);
  assert.deepEqual(read(`%YAML 1.1\n---\n${job("a: 2027-01-04")}`).jobs[0]?.job.payload, { a: "2027-01-04" });
});

test("all problems of a file are reported together", () => {
  const text = `${job("a: !x 1\n  b: .nan")}job_type: noop\n---\ncron: @daily\n`;
  assert.throws(() => read(text, undefined, "f"), { message: /^f: line 3: .*\nf: line 4: .*\nf: line 5: .*"- ".*\nf: line 7: .*$/ });
});

test("aliases that multiply are refused in plain words", () => {
  const levels = Array.from({ length: 9 }, (_, at) => `a${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`).join(", ")}]`);
  assert.throws(() => read(["a0: &a0 x", ...levels].join("\n"), undefined, "f"), { message: /^f: line 1: its aliases repeat a value/ });
});
