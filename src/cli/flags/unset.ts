// Owns: --unset: a field of a job, named by its path, goes back to what it is in a new job.

import { PawlError } from "../../base/errors.ts";
import { recordOf, type JobBody } from "./payload.ts";

/** The body with that field taken back. Labels and payload are sent whole, without it; elsewhere null says so to the server. */
export function takenBack(body: JobBody, present: JobBody, path: string): JobBody {
  const [name = ""] = path.split(".", 1);
  const inner = path.slice(name.length + 1);
  if (inner === "") return { ...body, [name]: null };
  const isOwn = name === "labels" || name === "inputs" || name === "payload";
  const value = recordOf(body[name] ?? present[name]);
  return { ...body, [name]: isOwn ? without(value, inner, path) : nulled(value, inner) };
}

/** Names may have dots in them, as labels do. */
function nameIn(value: JobBody, path: string): string | undefined {
  return path in value ? path : Object.keys(value).find((name) => path.startsWith(`${name}.`));
}

function without(value: JobBody, path: string, whole: string): JobBody {
  const name = nameIn(value, path);
  if (name === undefined) throw new PawlError("invalid", `--unset: the job has no ${whole}; \`pawl job get\` shows its fields`);
  const { [name]: field, ...rest } = value;
  return name === path ? rest : { ...rest, [name]: without(recordOf(field), path.slice(name.length + 1), whole) };
}

function nulled(value: JobBody, path: string): JobBody {
  const name = nameIn(value, path);
  if (name === undefined || name === path) return { ...value, [path]: null };
  return { ...value, [name]: nulled(recordOf(value[name]), path.slice(name.length + 1)) };
}
