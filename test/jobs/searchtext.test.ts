// A search reads a job's type and namespace from its stored JSON, usually without parsing it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { storedTexts } from "../../src/jobs/views/searchtext.ts";

const decoy = { first: 1, type: "decoy", namespace: "decoy" };
const schedules = [{ at: 1 }, { alert: decoy }, { several: [decoy] }, { cron: ',"type":"decoy"' }];
const payloads = [undefined, decoy, [decoy], { namespace: "decoy" }, { ',"namespace': "decoy" }, JSON.stringify(decoy), "}"];
const endings = [{}, { paused: true }, { inputs: decoy }];

test("only a job's own type and namespace are searched, whatever its other fields contain", () => {
  const others = schedules.flatMap((schedule) => payloads.flatMap((payload) => endings.map((ending) => ({ schedule, payload, ending }))));
  for (const { schedule, payload, ending } of others) {
    for (const [type, namespace] of [["mail"], ["mail", "shop"], ['a"b', "c\\d"]]) {
      const json = JSON.stringify({ ...schedule, type, payload, namespace, ...ending });
      const { shown } = storedTexts({ uid: 1, createdAtMs: 0, jobId: "job", specJson: utf8Bytes(json) });
      assert.deepEqual(shown().split(/\s+/).filter(Boolean), ["job", type, namespace].filter(Boolean), json);
    }
  }
});
