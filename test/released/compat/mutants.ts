// `npm run compat -- --mutants`: plants changes that break programs although no name goes, and checks that a test catches each one.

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
  {
    name: "types: `connect` returns one more member, while every named type stays",
    edit: { file: "src/library/index.ts", find: "): PawlConnection {", put: "): PawlConnection & { ping(): void } {" },
    killer: "meaning/fakes",
    failure: /connect\(\)\.ping is newly required/,
  },
  {
    name: "Node.js library: a hook's context lists one more key",
    edit: { file: "src/library/handlers.ts", find: "    hook,\n", put: "    hook,\n    ended,\n" },
    killer: "meaning/handlers",
    failure: /onFailure lists ended/,
  },
  {
    name: "Python library: an attempt gains a property that can't be assigned",
    edit: {
      file: "clients/python/src/pawl/_attempt.py",
      find: "    def raise_if_cancelled(",
      put: "    user = property(lambda self: None)\n\n    def raise_if_cancelled(",
    },
    killer: "meaning/handlers",
    failure: /python: a workflow can't assign user/,
  },
  {
    name: "Node.js library: a run that returns bytes gets a warning",
    edit: { file: "src/handler/values.ts", find: "|ArrayBuffer|", put: "|ArrayBuffer|Uint8Array|" },
    killer: "meaning/handlers",
    failure: /plain:bytes is warned/,
  },
];

/** A killer's mutants share one build, since each has a failure of its own. */
async function failuresWith(planted: readonly Mutant[], release: string, killer: string): Promise<readonly string[]> {
  const copy = mkdtempSync(join(tmpdir(), "pawl-compat-"));
  try {
    for (const part of ["src", "bin", "clients", "package.json", "tsconfig.json"])
      cpSync(join(root, part), join(copy, part), { recursive: true });
    for (const { edit } of planted) writeFileSync(join(copy, edit.file), edited(readFileSync(join(copy, edit.file), "utf8"), edit));
    compile(copy);
    using stage = new Stage({ release, server: copy, packages: copy });
    return (await stage.run(killer)).failures;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** If `killers` names any files, only their mutants are planted. */
export async function catchesMutants(release: string, killers: readonly string[]): Promise<boolean> {
  let caughtAll = true;
  for (const [killer, planted] of Map.groupBy(mutants, (mutant) => mutant.killer)) {
    if (killers.length > 0 && !killers.includes(killer)) continue;
    const failures = await failuresWith(planted, release, killer);
    for (const { name, failure } of planted) {
      const caught = failures.some((text) => failure.test(text));
      console.log(`${caught ? "caught" : "MISSED"}  ${name} (${killer})`);
      caughtAll &&= caught;
    }
  }
  return caughtAll;
}
