// Owns: who may do what: permissions, the roles that stand for several of them, and grants, each of which is one text, "role@namespace".
// Instead of a role it may name a single permission, and * for every namespace. Who has which grants is tables/principals.ts's.
// (G1) Nobody can grant what he lacks, in a namespace that he lacks.

// oxfmt-ignore
export const permissions = [
  "jobs:read", "jobs:write", "jobs:trigger", "executions:read", "executions:cancel", "logs:read",
  "schedules:preview", "events:read", "cluster:read", "cluster:admin", "metrics:read", "api:read",
  "executions:verify", "jobs:payload", "settings:write", "secrets:write", "cluster:operate",
  "access:admin", "audit:read", "shell:write", "worker:run", "executions:report",
] as const;
export type Permission = (typeof permissions)[number];

// oxfmt-ignore
const viewer: readonly Permission[] = [
  "jobs:read", "executions:read", "executions:verify", "logs:read", "events:read", "schedules:preview", "cluster:read", "metrics:read",
  "api:read",
];
const submitter: readonly Permission[] = [
  ...viewer,
  "jobs:write",
  "jobs:payload",
  "jobs:trigger",
  "executions:cancel",
  "executions:report",
];
const operator: readonly Permission[] = [...submitter, "settings:write", "secrets:write", "cluster:operate"];
const admin: readonly Permission[] = [...operator, "access:admin", "audit:read"];

export const roles = { viewer, submitter, operator, admin } as const;
/** What only somebody may who is admin everywhere: it concerns all namespaces, or is worth as much. */
const ofAll: readonly Permission[] = ["cluster:admin", "shell:write", "worker:run"];

/** Whether a job of this type runs programs on the machine of a node, which shell:write allows. */
export function runsPrograms(jobType: string): boolean {
  return jobType === "shell" || jobType === "container";
}

export type Grant = { readonly what: string; readonly namespace: string; readonly may: ReadonlySet<Permission> };

const NAMESPACE = /^(?:\*|[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)$/;

/** Undefined for what is no grant. */
export function grantIn(text: string): Grant | undefined {
  const at = text.lastIndexOf("@");
  const [what, namespace] = [text.slice(0, at), text.slice(at + 1)];
  if (at < 1 || !NAMESPACE.test(namespace)) return undefined;
  if ((permissions as readonly string[]).includes(what)) return { what, namespace, may: new Set([what as Permission]) };
  if (!Object.hasOwn(roles, what)) return undefined;
  const own = roles[what as keyof typeof roles];
  return { what, namespace, may: new Set(what === "admin" && namespace === "*" ? [...own, ...ofAll] : own) };
}

/** What somebody may do: what all of these grants allow together, those of a token and those of the user whose it is. */
export class Rights {
  private readonly holders: readonly (readonly Grant[])[];
  /** By permission: asked for each line of a list. */
  private readonly places = new Map<Permission, ReadonlySet<string> | undefined>();

  constructor(...holders: readonly (readonly string[])[]) {
    this.holders = holders.map((texts) => texts.flatMap((text) => grantIn(text) ?? []));
  }

  /** In a namespace; "*" asks for all of them. */
  may(permission: Permission, namespace: string): boolean {
    return this.holders.every((grants) => {
      return grants.some((grant) => grant.may.has(permission) && (grant.namespace === "*" || grant.namespace === namespace));
    });
  }

  /** The namespaces in which that is allowed; undefined for every one. */
  where(permission: Permission): ReadonlySet<string> | undefined {
    if (!this.places.has(permission)) this.places.set(permission, this.placesOf(permission));
    return this.places.get(permission);
  }

  private placesOf(permission: Permission): ReadonlySet<string> | undefined {
    const named = this.holders
      .map((grants) => grants.filter(({ may }) => may.has(permission)).map(({ namespace }) => namespace))
      .filter((spaces) => !spaces.includes("*"));
    const [first, ...others] = named;
    return first && new Set(first.filter((space) => others.every((each) => each.includes(space))));
  }

  /** In any namespace at all. */
  mayAnywhere(permission: Permission): boolean {
    return (this.where(permission)?.size ?? 1) > 0;
  }

  /** (G1) */
  mayGrant(text: string): boolean {
    const grant = grantIn(text);
    return grant !== undefined && [...grant.may, "access:admin" as const].every((permission) => this.may(permission, grant.namespace));
  }
}

/** Those of the admin's token. */
export const everything = new Rights(["admin@*"]);
