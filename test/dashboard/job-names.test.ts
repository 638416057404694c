// The names that people see for jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { hookId } from "../../src/base/abilities.ts";
import { derivedId, itemId, summaryId } from "../../src/base/derived-ids.ts";
import { jobName, mayHaveName } from "../../src/definition/job-names.ts";
import fc from "../support/fc.ts";

const UUID = "01a2c8a9-fe1f-7dc1-a14d-c2cebfea7a46";

test("a job goes by its type and key, unless a person chose its id", async () => {
  const rows = [
    [UUID, "webhook", "webhook …bfea7a46"],
    ["default:welcome:ann_40example.com", "welcome", "welcome ann@example.com"],
    [await itemId("shop", "resize_v2", "album 7", 3), "resize_v2", "resize_v2 album 7 #3"],
    [await summaryId("shop", "resize", "album 7", "publish"), "publish", "publish album 7"],
    [hookId("default:order:7", "onFailure", 99), "order~onFailure", "order 7 onFailure"],
    ["billing:invoices:daily", "shell", "billing:invoices:daily"],
    ["nightly_40", "shell", "nightly_40"],
  ] as const;
  for (const [id, type, name] of rows) assert.equal(jobName(id, type), name);
});

test("every key comes back as it was written, and a long one by its beginning", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme", minLength: 1, maxLength: 20 }), async (key) => {
      const id = await derivedId("shop", "mail", key);
      const name = jobName(id, "mail");
      assert.ok(mayHaveName(id));
      if (id.includes("::")) assert.ok(name.endsWith(`…${id.slice(-8)}`) && `mail ${key}`.startsWith(name.slice(0, -9)), name);
      else assert.equal(name, `mail ${key}`);
    }),
  );
});
