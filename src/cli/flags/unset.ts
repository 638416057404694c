// Implements --unset, which resets a job's field to its default.

import { PawlError } from "../../base/errors.ts";
import { recordOf, type JobBody } from "./payload.ts";

/** Resets the field at `path`. Labels, inputs and payload are resent without it, and other fields are set to null. */
export function takenBack(body: JobBody, present: JobBody, path: string): JobBody {
  const [name = ""] = path.split(".", 1);
  const inner = path.slice(name.length + 1);
  if (inner === "") return { ...body, [name]: null };
  const isOwn = name === "labels" || name === "inputs" || name === "payload";
  const value = recordOf(body[name] ?? present[name]);
  return { ...body, [name]: isOwn ? without(value, inner, path) : nulled(value, inner) };
}

/** Finds the key that `path` starts with. Keys such as label names may contain dots. */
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
