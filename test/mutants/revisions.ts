// Mutants for job revisions and rollback.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const kept = "test/jobs/revisions.test.ts";
const route = "test/api/rollback.test.ts";

export const revisions: readonly Mutant[] = [
  mutant("H23e", "a debounced job keeps all its revisions", "test/jobs/revisions.test.ts", {
    file: "src/jobs/past.ts",
    find: "if (revision <= limits.fewRevisionsMax) return",
    put: "return",
  }),
  mutant("H23e", "a change that leaves the schedule alone isn't kept", SEEDS, {
    file: "src/jobs/apply/applychanges.ts",
    find: 'turn ?? (undo && ({ did: "edit", by } as const))',
    put: "turn",
  }),
  mutant("H23e", "the unchanged start and end of a field overlap", kept, {
    file: "src/jobs/past.ts",
    find: "while (head + tail < most &&",
    put: "while (tail < most &&",
  }),
  mutant("H23e", "revisions are kept whatever their size", kept, {
    file: "src/jobs/past.ts",
    find: "limits.revisionsKeptMax && !isLarge",
    put: "limits.revisionsKeptMax",
  }),
  mutant("H23e", "a pause is forgotten with its revision", kept, {
    file: "src/jobs/past.ts",
    find: '...(did === "edit" ? [] : [{ atMs, did, by, schedule }])',
    put: "...[]",
  }),
  mutant("H23e", "state version 2 keeps revisions too", kept, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (state.version < 3) return pastWith(",
    put: "if (state.version < 2) return pastWith(",
  }),
  mutant("H23e", "an apply without a commit is credited to the commit before it", kept, {
    file: "src/jobs/managed/types.ts",
    find: "isCommitInherited === true ? undefined : commit?.id",
    put: "commit?.id",
  }),
  mutant("H23f", "a rollback ignores If-Match", route, {
    file: "src/api/revisions/routes.ts",
    find: "      if (condition !== undefined) checkCondition(condition, job);\n",
    put: "",
  }),
  mutant("H23f", "a viewer sees how a payload changed", kept, {
    file: "src/api/revisions/routes.ts",
    find: "const others = seesPayload ? all :",
    put: "const others = all.length > 0 ? all :",
  }),
];
