// Tests where `pawl secret` reads its values from. Also checks that it prints only values that it has generated itself.

import assert from "node:assert/strict";
import { test } from "node:test";
import { promptHidden } from "../../src/cli/auth/password-prompt.ts";
import { fakeServer, ranWith } from "./helpers.ts";

const path = "/api/v1/secrets/stripe";
const set = { name: "stripe", namespace: "default", revision: 1 };

test("a value is read from stdin without its final newline, never from the command line", async (t) => {
  const { env, asked } = await fakeServer(t, { [`PUT ${path}`]: { body: set } });
  for (const [input, value] of [
    ["a\nb\r\n", "a\nb"],
    ["plain", "plain"],
    ["two\n\n", "two\n"],
  ] as const) {
    const done = await ranWith(["secret", "set", "stripe", "--namespace", "reports"], { env, input });
    assert.deepEqual(done, { code: 0, stdout: "stripe set in default, revision 1\n", stderr: "" });
    assert.deepEqual(asked.at(-1)?.body, { namespace: "reports", value });
  }
  const typed = await ranWith(["secret", "set", "stripe", "sk_live_1"], { env });
  assert.equal(typed.code, 2);
  assert.ok(!`${typed.stdout}${typed.stderr}`.includes("sk_live_1"), typed.stderr);
  assert.equal(asked.length, 3);
});

test("a value is decoded like any file, but keeps its line endings", async (t) => {
  const { env, asked } = await fakeServer(t, { [`PUT ${path}`]: { body: set } });
  const argv = ["secret", "set", "stripe"];
  for (const encoding of ["utf8", "utf16le"] as const) {
    assert.equal((await ranWith(argv, { env, input: "\ufeffä\r\nb\r\n", encoding })).code, 0);
    assert.deepEqual(asked.at(-1)?.body, { value: "ä\r\nb" });
  }
  assert.match((await ranWith(argv, { env, input: "pässword", encoding: "latin1" })).stderr, /standard input: can't be decoded as UTF-8/);
  assert.equal(asked.length, 2);
});

test("a generated signing secret is printed alone on stdout", async (t) => {
  const { env, asked } = await fakeServer(t, { [`PUT ${path}`]: { body: set } });
  const { stdout } = await ranWith(["secret", "set", "stripe", "--generate"], { env });
  assert.match(stdout, /^whsec_[\w+/]{43}=\n$/);
  assert.deepEqual(asked[0]?.body, { value: stdout.trim() });
});

test("the list marks unreadable secrets", async (t) => {
  const row = { ...set, readable: false, updated_at: "2026-11-21T09:00:00.000Z", updated_by: "anna" };
  const deleted = { status: "deleted", ...set };
  const { env, asked } = await fakeServer(t, { "GET /api/v1/secrets": { body: [row] }, [`DELETE ${path}`]: { body: deleted } });
  const { stdout } = await ranWith(["secret", "ls", "--namespace", "default"], { env });
  assert.match(stdout, /^stripe +default +1 +unreadable +2026-11-21 09:00:00Z +anna$/m);
  assert.equal((await ranWith(["secret", "rm", "stripe", "--namespace", "default"], { env })).stdout, "stripe deleted from default\n");
  assert.deepEqual(
    asked.map(({ url }) => url),
    ["/api/v1/secrets?namespace=default", `${path}?namespace=default`],
  );
});

test("terminal input isn't echoed, and Ctrl-C changes nothing", async () => {
  const modes: boolean[] = [];
  let shown = "";
  const ask = (text: string): void => {
    assert.equal(text !== "Value: " || modes.at(-1), true, "who types at once is not shown either");
    shown += text;
  };
  const typing = (...keys: readonly string[]) => {
    const terminal = {
      isTTY: true,
      setRawMode: (isRaw: boolean) => modes.push(isRaw),
      async *[Symbol.asyncIterator]() {
        for (const key of keys) yield Buffer.from(key);
      },
    };
    return promptHidden({ input: () => terminal, stderr: { write: ask } }, "Value: ");
  };
  assert.equal(await typing("se", "cx\u007f", "ret\r", "more"), "secret");
  await assert.rejects(typing("sec", "\u0003"), { code: "invalid" });
  assert.deepEqual([shown, modes], ["Value: \nValue: \n", [true, false, true, false]]);
});
