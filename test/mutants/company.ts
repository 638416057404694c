// Mutants for OIDC login and group grants.

import { SEEDS, mutant, type Mutant } from "./mutant.ts";

const state = "test/planner/groups.test.ts";
const logins = "test/api/oidc.test.ts";
const apply = "src/jobs/access/apply.ts";

// oxfmt-ignore
export const company: readonly Mutant[] = [
  mutant("H19f", "members keep the grants of a removed mapping", SEEDS, {
    file: apply, find: '    if (present?.kind === "group") regrant(state, index);\n', put: "",
  }),
  mutant("H19f", "a login brings its node's outdated grants", state, {
    file: apply, find: " || fields.company !== undefined) regrant", put: ") regrant",
  }),
  mutant("H19f", "a change that was judged by a removed mapping is applied", state, {
    file: apply, find: "{ ...row, grants, index }", put: "{ ...row, grants }",
  }),
  mutant("H19f", "a company account takes over the user of the same name", logins, {
    file: "src/api/oidc/flows.ts", find: "({ company }) => company?.subject === subject", put: "({ name }) => name === person.name",
  }),
  mutant("H19d", "a company login outlasts session_max", logins, {
    file: "src/api/oidc/flows.ts", find: "sessions.begin(user, bounded)", put: "sessions.begin(user)",
  }),
  mutant("H19d", "a company user makes a token that outlives their account", logins, {
    file: "src/api/access/token-routes.ts", find: "throw outlivesAccount();", put: "outlivesAccount();",
  }),
  mutant("H19f", "an ID token's signature isn't checked", logins, {
    file: "src/api/oidc/provider.ts", find: "oidc.enableNonRepudiationChecks, ", put: "",
  }),
  mutant("H19f", "the answer to somebody else's login reaches the provider", logins, {
    file: "src/api/oidc/provider.ts", find: "expectedState: state", put: "expectedState: oidc.skipStateCheck",
  }),
  mutant("H19d", "a pending login never expires", logins, {
    file: "src/api/oidc/flows.ts", find: " && pending.expiresAtMs > nowMs", put: "",
  }),
  mutant("H19f", "a login redirects to another site", logins, {
    file: "src/api/oidc/flows.ts", find: 'OWN_PATH.test(back) ? back : "/"', put: "back",
  }),
];
