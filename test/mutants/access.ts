// Mutants for authorization and the audit log.

import { mutant, type Mutant } from "./mutant.ts";

const authorization = "test/planner/authorization.test.ts";
const sessions = "test/api/sessions.test.ts";

export const access: readonly Mutant[] = [
  mutant("H19a", "a change is applied after its permission was revoked", authorization, {
    file: "src/jobs/access/apply.ts",
    find: "  if (!isCurrent && !isRepeated(state, inner)) return stale;\n",
    put: "",
  }),
  mutant("H19a", "a token keeps permissions that its user has lost", authorization, {
    file: "src/jobs/access/principals.ts",
    find: "new Rights(row.grants, ...(owner === undefined ? [] : [owner.grants]))",
    put: "new Rights(row.grants)",
  }),
  mutant("H19c", "a personal token is audited as admin of everything", authorization, {
    file: "src/planner/access/authorization.ts",
    find: "isUnlimited ? principals.rows.get(row.owner) : row",
    put: "row",
  }),
  mutant("H19b", "the retry of a successful change is forbidden", authorization, {
    file: "src/planner/access/authorization.ts",
    find: "number === 0 || isRepeated ? everything",
    put: "number === 0 ? everything",
  }),
  mutant("H11a", "a renewed token doesn't find the keys of its name", "test/cluster/keyscopes.test.ts", {
    file: "src/jobs/tables/keys.ts",
    find: "if (key?.nameScope === undefined) return key;",
    put: 'if (key === undefined || key.scope !== "") return key;',
  }),
  mutant("H11a", "keys that an older version stored aren't looked up", "test/cluster/keyscopes.test.ts", {
    file: "src/jobs/tables/keys.ts",
    find: "for (const scope of scopesOf(state, key))",
    put: "for (const scope of scopesOf(state, key).slice(0, 1))",
  }),
  mutant("H19b", "a key that expires in flight bypasses permissions", authorization, {
    file: "src/planner/access/authorization.ts",
    find: "isRepeated ? UNJUDGED : ",
    put: "",
  }),
  mutant("H19c", "a retried change is audited again", authorization, {
    file: "src/jobs/access/apply.ts",
    find: '  if (reply?.kind !== "done" || reply.index !== index) return reply;\n',
    put: '  if (reply?.kind !== "done") return reply;\n',
  }),
  mutant("H19c", "changes that were only counted are forgotten with their minute", authorization, {
    file: "src/jobs/access/audit-log.ts",
    find: "if (first !== undefined) this.write(",
    put: "if (first !== undefined && more < 0) this.write(",
  }),
  mutant("H19d", "a session outlives the login that it was made from", sessions, {
    file: "src/api/access/login-tokens.ts",
    find: " || ended.id === parentId",
    put: "",
  }),
  mutant("H19d", "a session expires later than the credential that it was made from", sessions, {
    file: "src/api/access/login-tokens.ts",
    find: "validMs, expiresAtMs)",
    put: "validMs)",
  }),
  mutant("H19d", "a session of the old admin token is signed with the new one", sessions, {
    file: "src/api/access/login-tokens.ts",
    find: "this.signers.withKeyId(keyId) ?? ",
    put: "",
  }),
  mutant("H19d", "the admin's logout brings back the sessions that an earlier one had ended", sessions, {
    file: "src/api/routes/sign-in.ts",
    find: "{ ...present, ...withoutLogin",
    put: "{ ...withoutLogin",
  }),
  mutant("H19e", "a restored cluster accepts the logins of the old one", sessions, {
    file: "src/jobs/access/logins.ts",
    find: "clusterId.startsWith(RESTORED_PREFIX) ? clusterId : ",
    put: "",
  }),
];
