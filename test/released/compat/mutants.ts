// `npm run compat -- --mutants`: plants changes of meaning that keep every name and shape, and checks that CI's share catches each one.

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { edited, type Edit } from "../../mutants/mutant.ts";
import { root } from "../../support/processes.ts";
import { compile } from "./builds.ts";
import { Stage } from "./stage.ts";

/** `killer` is a test file, and `failure` is what it must report, so that failing for another reason doesn't count. */
type Mutant = { readonly name: string; readonly edit: Edit; readonly killer: string; readonly failure: RegExp };

export const mutants: readonly Mutant[] = [
  {
    name: "server: a search ignores all but its first word",
    edit: { file: "src/jobs/views/searchtext.ts", find: "[...new Set(terms)]", put: "terms.slice(0, 1)" },
    killer: "meaning/server",
    failure: /search=TEAM\+b/,
  },
  {
    name: "command line: deleting a job always stops its runs",
    edit: { file: "src/cli/commands/job-actions.ts", find: 'running ? "cancel" : "leave"', put: '"cancel"' },
    killer: "cli/job",
    failure: /running=cancel/,
  },
  {
    name: "Node.js library: a summary gets its items' type as the group's key",
    edit: { file: "src/library/groups.ts", find: "options.thenPayload : { key }", put: "options.thenPayload : { key: job.type }" },
    killer: "meaning/library",
    failure: /gives a summary[^]*\+ +'echo'/,
  },
  {
    name: "Python library: a plain number means minutes",
    edit: {
      file: "clients/python/src/pawl/_job.py",
      find: "isinstance(given, str) else given)",
      put: "isinstance(given, str) else given * 60)",
    },
    killer: "meaning/library",
    failure: /PT1M30S/,
  },
];

async function isCaught(release: string, { edit, killer, failure }: Mutant): Promise<boolean> {
  const copy = mkdtempSync(join(tmpdir(), "pawl-compat-"));
  try {
    for (const part of ["src", "bin", "clients", "package.json", "tsconfig.json"])
      cpSync(join(root, part), join(copy, part), { recursive: true });
    writeFileSync(join(copy, edit.file), edited(readFileSync(join(copy, edit.file), "utf8"), edit));
    compile(copy);
    using stage = new Stage({ release, server: copy, packages: copy });
    return (await stage.run(killer)).failures.some((text) => failure.test(text));
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

export async function catchesMutants(release: string): Promise<boolean> {
  let caughtAll = true;
  for (const mutant of mutants) {
    const caught = await isCaught(release, mutant);
    console.log(`${caught ? "caught" : "MISSED"}  ${mutant.name} (${mutant.killer})`);
    caughtAll &&= caught;
  }
  return caughtAll;
}
