// Request and response schemas for OIDC login and group mappings.

import Type from "typebox";
import { limits } from "../limits.ts";
import { input, instant, text } from "./schema-parts.ts";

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
