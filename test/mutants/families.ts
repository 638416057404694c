// Mutants for actions on jobs that have relatives.

import { mutant, type Mutant } from "./mutant.ts";

const library = "test/library/families.test.ts";
const givingUp = "test/lifecycle/giving-up.test.ts";
const keep = "test/jobs/keep.test.ts";

// oxfmt-ignore
export const families: readonly Mutant[] = [
  mutant("H44a", "a bulk cancel goes by row", library, {
    file: "src/cluster/upkeep/operations.ts", find: "[...selector.deletedAncestors(job), job]", put: "[job]",
  }),
  mutant("H44a", "a workflow between two cancelled ones runs its catch", library, {
    file: "src/jobs/families/descendants.ts", find: "if (isDoomed && job !== 0)", put: "if (isDoomed && job < 0)",
  }, { file: "src/planner/lines/withheld.ts", find: " && isDoomed(state, job)", put: " && job < 0" }),
  mutant("H44b", "a redrive ignores an ancestor's hook", library, {
    file: "src/jobs/families/redrives.ts", find: "(abilities & abilityBit.onFailure) !== 0", put: "abilities < 0",
  }),
  mutant("H44b", "a redrive looks only one level up", library, {
    file: "src/jobs/families/redrives.ts", find: "below = ancestor;", put: "break;",
  }),
  mutant("H44c", "a deleted child silently repeats its steps", library, {
    file: "src/jobs/families/resumes.ts", find: "family.dropped?.includes(name) === true || ", put: "",
  }),
  mutant("H44c", "a retry doesn't reach a grandchild", library, {
    file: "src/jobs/families/calls.ts", find: "isNamed ? callsToStartOver(state, letter) : undefined", put: "undefined",
  }),
  mutant("H44d", "a summary doesn't claim an early item's result", keep, {
    file: "src/jobs/chains/linking.ts", find: "addReader(state, jobId, job);", put: ";",
  }),
  mutant("H44d", "a list's hash goes with its body", keep, {
    file: "src/jobs/finished/row.ts", find: "spec.labels[GROUP_LABEL]", put: "undefined",
  }),
  mutant("H44e", "a cancelled child reports before its descendants have ended", library, {
    file: "src/jobs/families/children.ts", find: "state.families.find(ownRoot)", put: "undefined",
  }),
  mutant("H44f", "a cancelled run that fails gets no onCancel", "test/jobs/hooks.test.ts", {
    file: "src/jobs/apply/executions.ts", find: "how === ending.failed && owesOnCancel(state, slot)", put: "false",
  }),
  mutant("H44f", "a final cancellation frees the id", library, {
    file: "src/jobs/families/kept-ids.ts", find: "keepsId: true, isOnHold", put: "keepsId: false, isOnHold",
  }),
  mutant("H44f", "a final cancellation in bulk frees the ids of unfinished jobs", givingUp, {
    file: "src/jobs/operations/apply.ts", find: "keepId(state, jobId)", put: "void 0",
  }),
  mutant("H44f", "a final cancellation in bulk leaves failed jobs alone", givingUp, {
    file: "src/jobs/operations/apply.ts", find: "operation.final === true && !isAtLetters(operation)", put: "false",
  }),
  mutant("H37f", "onCancel starts beside onFailure", givingUp, {
    file: "src/jobs/apply/admission.ts", find: "(hookAhead(state, job) || hookBeside(state, job))", put: "hookAhead(state, job)",
  }),
];
