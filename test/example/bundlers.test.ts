// Builds the example gateway with esbuild and Next.js as the manual says, and sends a reading through each build.

import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../support/processes.ts";
import { Cloud } from "./device/cloud.ts";
import { post } from "./device/site.ts";
import { installGateway, runSection } from "./gateway.ts";

test("the example gateway under bundlers", async (t) => {
  const cloud = await Cloud.start(t);
  const { workspace, urls, env } = await installGateway(t, `http://127.0.0.1:${cloud.port}/readings`);

  async function forward(file: string, id: string): Promise<void> {
    const program = workspace.start(`node ${file}`, { ...env, HOSTNAME: "127.0.0.1" });
    await until("the gateway accepts a reading", 30_000, async () => {
      assert.equal(program.child.exitCode, null, program.output);
      return (await post(`${urls.gateway}/readings`, { id })) === 202;
    });
    await until("the reading arrives", 30_000, () => cloud.keys.has(id));
    assert.match(await (await fetch(urls.api)).text(), /<title>Pawl/);
    program.child.kill("SIGTERM");
    await program.closed;
  }

  await t.test("esbuild's bundle works", async () => {
    await runSection(workspace, "With esbuild");
    await forward("dist/gateway.mjs", "esbuild");
  });

  await t.test("a bundle that contains Pawl says what to do", async () => {
    for (const [format, file] of Object.entries({ esm: "dist/whole.mjs", cjs: "dist/whole.cjs" })) {
      await workspace.run({ line: `npx esbuild gateway.js --bundle --platform=node --format=${format} --outfile=${file}` });
      const program = workspace.start(`node ${file}`);
      await program.closed;
      assert.match(program.output, /PawlError: .*--external:pawl.*serverExternalPackages/);
    }
  });

  await t.test("the standalone output of Next.js works away from its project", async () => {
    await runSection(workspace, "With Next.js");
    renameSync(join(workspace.project, ".next/standalone"), join(workspace.project, "../standalone"));
    await forward("../standalone/server.js", "next");
  });
});
