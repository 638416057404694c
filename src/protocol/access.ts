// Request and response schemas for users, tokens, grants and audit records.

import Type from "typebox";
import type { Static } from "typebox";
import { roles } from "../jobs/access.ts";
import { books } from "../jobs/access/audit-record.ts";
import { limits } from "../limits.ts";
import { consistency, input, instant, text } from "./schema-parts.ts";

const instantOrNull = Type.Union([instant, Type.Null()]);

const NAME = "^(?!admin$)[a-z0-9][a-z0-9._@+-]{0,62}$";
const name = Type.String({ pattern: NAME, description: "1 to 63 characters from a-z, 0-9, . _ @ + and - (admin is reserved)" });
/** Also accepts the name of a personal token, which has the form "user:token". */
export const isPrincipalName = (value: string): boolean => value.split(":").every((part) => new RegExp(NAME).test(part));

const grant = Type.String({
  maxLength: 100,
  description: `ROLE@NAMESPACE, with * for all namespaces. ROLE is a permission or one of ${Object.keys(roles).join(", ")}`,
  examples: ["submitter@reports"],
});
const grants = Type.Array(grant, { maxItems: limits.grantsMax });
const rate = Type.Integer({ minimum: 1, maximum: limits.rateMax, description: "Requests per second, per node" });
const password = Type.String({ maxLength: 4 * limits.passwordMaxChars });

export const login = input({
  name: Type.Optional(Type.String({ maxLength: 256 })),
  password: Type.Optional(password),
  code: Type.Optional(Type.String({ maxLength: 128, description: "A one-time code, for a new password or from `pawl dashboard`" })),
  token: Type.Optional(Type.String({ maxLength: 1_024, description: "The admin token" })),
  cookie: Type.Optional(Type.Boolean({ description: "For browsers: set a cookie instead of returning a token" })),
});
export type LoginBody = Static<typeof login>;
export const newPassword = input({ password, new_password: password });

export const newUser = input({ name, grants: Type.Optional(grants), rate: Type.Optional(rate) });
export const userChange = input({ grants: Type.Optional(grants), rate: Type.Optional(Type.Union([rate, Type.Null()])) });
export const user = Type.Object({
  name: text,
  grants: Type.Array(text),
  rate: Type.Union([rate, Type.Null()]),
  made_at: instant,
  made_by: text,
  has_password: Type.Boolean({ description: "False until the user first logs in with a code" }),
  code_expires_at: instantOrNull,
  company: Type.Optional(Type.Literal(true, { description: "Present if the user logs in with a company account" })),
});
export const users = Type.Array(user);
export const userCode = Type.Object({
  name: text,
  code: Type.Union([text, Type.Null()], { description: "Returned only once; null if the request is a repeat" }),
  expires_at: instant,
});
export const deleted = Type.Object({ status: Type.Literal("deleted"), name: text });

export const tokenRequest = input({
  name,
  grants: Type.Optional(grants),
  expires: Type.Optional(Type.String({ maxLength: 64, description: "Its lifetime, like 90d or P90D. Default: 365d" })),
  rate: Type.Optional(rate),
  own: Type.Optional(Type.Boolean({ description: "Create a personal token, which never has more permissions than its user" })),
});
export type NewTokenBody = Static<typeof tokenRequest>;
export const createdToken = Type.Object({
  id: text,
  name: text,
  expires_at: instant,
  token: Type.Union([text, Type.Null()], { description: "Returned only once; null if the request is a repeat" }),
});
export const token = Type.Object({
  id: text,
  name: text,
  owner: Type.Union([text, Type.Null()]),
  grants: Type.Array(text),
  rate: Type.Union([rate, Type.Null()]),
  made_at: instant,
  made_by: text,
  expires_at: instantOrNull,
});
export const tokens = Type.Array(token);

export const auditQuery = input({
  consistency,
  book: Type.Optional(Type.Enum([...books], { description: "access (default): permissions and the cluster; work: jobs" })),
  principal: Type.Optional(Type.String({ maxLength: 128 })),
  search: Type.Optional(
    Type.String({
      maxLength: limits.searchMaxChars,
      description: "Words in the principal, action, target, namespace or address, in any case",
    }),
  ),
  from: Type.Optional(Type.String({ maxLength: 64 })),
  to: Type.Optional(Type.String({ maxLength: 64 })),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: limits.pageMax })),
  cursor: Type.Optional(Type.String({ maxLength: 512 })),
});
// oxfmt-ignore
export const auditRecord = Type.Object({
  number: Type.Integer(), at: instant, book: Type.Enum([...books]), principal: text,
  via: Type.Optional(text), from: Type.Optional(text), node: Type.Optional(text), action: text, target: Type.Optional(text),
  namespace: Type.Optional(text),
  count: Type.Optional(Type.Integer({ description: "How many events this record combines; `until` is the time of the last" })),
  until: Type.Optional(text),
  change: Type.Optional(Type.Record(text, Type.Array(Type.Unknown()), { description: "The values before and after" })),
  previous: text,
  hash: Type.String({ description: "Hex SHA-256 of this record's JSON without this field" }),
});
export const auditRecords = Type.Array(auditRecord);

// Request and response schemas for OIDC login and group mappings.

const optional = (description: string, maxLength = 3_000): Type.TOptional<Type.TString> =>
  Type.Optional(Type.String({ maxLength, description }));

export const offer = Type.Object({
  enabled: Type.Boolean(),
  dashboard_url: optional("The address at which a browser must begin"),
  cluster_name: optional("Shown on the login page"),
});

export const begin = input({
  flow: Type.Enum(["dashboard", "browser", "device"], { description: "browser and device are for the command line" }),
  back: optional("dashboard: the path to return to", limits.companyBackMaxChars),
  silent: Type.Optional(Type.Boolean({ description: "dashboard: come back at once if the provider would have to ask" })),
  port: Type.Optional(Type.Integer({ minimum: 1_024, maximum: 65_535, description: "browser: where the caller listens on 127.0.0.1" })),
});

export const begun = Type.Object({
  url: Type.String({ description: "The provider's page to open" }),
  expires_at: instant,
  pending: optional("Send this to finish. The dashboard gets a cookie instead"),
  user_code: optional("device: the code to enter on that page"),
  interval_seconds: Type.Optional(Type.Integer({ description: "device: how long to wait between calls to finish" })),
});

export const finish = input({
  pending: optional("From begin"),
  answer: optional("The query string that the provider sent the browser back with", 3_500),
});

export const finished = Type.Object({
  name: text,
  expires_at: instant,
  token: optional("For the command line"),
  back: optional("For the dashboard"),
});

export const waiting = Type.Object({
  status: Type.Enum(["pending", "slow_down"], { description: "After slow_down, wait 5 seconds longer between calls" }),
});

export const mapping = input({
  grants: Type.Array(Type.String({ maxLength: 100, examples: ["submitter@reports"] }), { minItems: 1, maxItems: limits.grantsMax }),
});
export const group = Type.Object({
  group: text,
  grants: Type.Array(text),
  made_at: instant,
  made_by: text,
  users: Type.Integer({ description: "Users who were in this group at their last login" }),
});
export const groups = Type.Array(group);

const GROUP_NAME = new RegExp(`^(?!\\s)\\P{C}{1,${limits.groupNameMaxChars}}(?<!\\s)$`, "u");

export function isGroupName(value: string): boolean {
  return GROUP_NAME.test(value);
}
