// Checks permissions in the browser with the server's rules (jobs/access.ts), and describes grants in plain English.

import { joinWithAnd } from "../../base/values.ts";
import { Rights, parseGrant, permissions, type Permission } from "../../jobs/access.ts";
import { SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";

export type { Permission };
/** The namespaces that an action affects: `ALL_NAMESPACES` for all of them, or undefined if unknown. */
export type Spaces = string | readonly string[] | undefined;

export const ALL_NAMESPACES = "*";

export function rightsOf(me: { readonly grants: readonly string[] } | undefined): Rights {
  return new Rights(me?.grants ?? []);
}

/** Returns a message like "Needs jobs:write in reports", or undefined if the user has the permission. */
export function missingPermission(rights: Rights, permission: Permission, spaces?: Spaces): string | undefined {
  const known = [...new Set([spaces ?? []].flat())];
  if (known.length === 0) return rights.mayAnywhere(permission) ? undefined : `Needs ${permission}`;
  if (known.includes(SYSTEM_NAMESPACE) && !rights.may("cluster:admin", ALL_NAMESPACES)) return "Needs cluster:admin in all namespaces";
  const missing = known.filter((space) => !rights.may(permission, space));
  if (missing.length === 0) return undefined;
  return `Needs ${permission} in ${missing.includes(ALL_NAMESPACES) ? "all namespaces" : joinWithAnd(missing)}`;
}

const ROLES: Readonly<Record<string, string>> = {
  viewer: "may view jobs and their output",
  submitter: "may edit and run jobs",
  operator: "may edit and run jobs, set secrets and mute alerts",
  admin: "may manage access and do everything with jobs",
};
/** Descriptions for `admin@*` and `operator@*`, which also have cluster-wide permissions. */
const GLOBAL_ROLES: Readonly<Record<string, string>> = {
  operator: "may edit and run jobs everywhere, set secrets, pause queues and drain nodes",
  admin: "may do everything",
};

const PERMISSIONS: Readonly<Record<Permission, string>> = {
  "jobs:read": "may view jobs",
  "jobs:write": "may edit jobs",
  "jobs:trigger": "may run jobs",
  "jobs:signal": "may send signals to workflows",
  "jobs:payload": "may view job payloads",
  "executions:read": "may view runs",
  "executions:cancel": "may cancel runs",
  "executions:verify": "may check whether a run is still valid",
  "executions:report": "may report a run's progress",
  "logs:read": "may read job output",
  "schedules:preview": "may preview schedules",
  "events:read": "may follow events",
  "cluster:read": "may view the cluster",
  "cluster:operate": "may pause the cluster and drain nodes",
  "cluster:admin": "may add and remove members, and create backups",
  "jobs:erase": "may erase the data of finished jobs permanently",
  "cluster:backup": "may download backups, which contain every namespace's jobs and payloads",
  "metrics:read": "may read metrics",
  "api:read": "may read the API description",
  "settings:write": "may edit queues and mute alerts",
  "queues:write": "may limit and pause its own queues",
  "secrets:write": "may set secrets",
  "access:admin": "may manage access",
  "audit:read": "may read the audit log",
  "shell:write": "may create jobs that run commands",
  "worker:run": "may run jobs as a worker",
};

/** Describes a grant, like "may edit jobs in reports". Invalid grants are returned unchanged. */
export function describeGrant(text: string): string {
  const grant = parseGrant(text);
  if (grant === undefined) return text;
  const { what, namespace } = grant;
  if (namespace === ALL_NAMESPACES && GLOBAL_ROLES[what] !== undefined) return GLOBAL_ROLES[what];
  return `${ROLES[what] ?? PERMISSIONS[what as Permission]} in ${namespace === ALL_NAMESPACES ? "all namespaces" : namespace}`;
}

/** Parses input like "submitter@reports viewer@*". Throws an error with a suggested fix if it is invalid. */
export function parseGrants(text: string): readonly string[] {
  const grants = text.split(/[\s,]+/).filter((each) => each !== "");
  const wrong = grants.find((each) => parseGrant(each) === undefined);
  if (wrong === undefined) return [...new Set(grants)];
  const [what = "", namespace] = wrong.split("@");
  const isKnown = Object.hasOwn(ROLES, what) || (permissions as readonly string[]).includes(what);
  if (isKnown && namespace === undefined) throw new Error(`${wrong}: add a namespace, like ${what}@reports, or ${what}@* for all`);
  if (isKnown) throw new Error(`${wrong}: a namespace can contain only a-z, 0-9 and -; use * for all namespaces`);
  throw new Error(`${wrong}: enter a role and a namespace, like submitter@reports; roles are ${Object.keys(ROLES).join(", ")}`);
}

export function whyCannotGrant(rights: Rights, grants: readonly string[]): string | undefined {
  const beyond = grants.find((each) => !rights.mayGrant(each));
  return beyond === undefined ? undefined : `You can't grant or revoke ${beyond}: it includes permissions that you don't have`;
}
