// Implements --unset, which resets a job's field to its default.

import { PawlError } from "../../base/errors.ts";
import { recordOf, type JobBody } from "./payload.ts";

/** Unsets `path` by sending null. To remove a key from labels, inputs or payload, sends the whole object without that key. */
export function takenBack(body: JobBody, current: JobBody, path: string): JobBody {
  const [name = ""] = path.split(".", 1);
  const inner = path.slice(name.length + 1);
  if (inner === "") return { ...body, [name]: null };
  const isFreeForm = name === "labels" || name === "inputs" || name === "payload";
  const value = recordOf(body[name] ?? current[name]);
  return { ...body, [name]: isFreeForm ? without(value, inner, path) : nulled(value, inner) };
}

/** Finds the key that `path` starts with. Keys such as label names may contain dots. */
function nameIn(value: JobBody, path: string): string | undefined {
  return path in value ? path : Object.keys(value).find((name) => path.startsWith(`${name}.`));
}

function without(value: JobBody, path: string, fullPath: string): JobBody {
  const name = nameIn(value, path);
  if (name === undefined) throw new PawlError("invalid", `--unset: the job has no ${fullPath}; \`pawl job get\` shows its fields`);
  const { [name]: field, ...rest } = value;
  return name === path ? rest : { ...rest, [name]: without(recordOf(field), path.slice(name.length + 1), fullPath) };
}

function nulled(value: JobBody, path: string): JobBody {
  const name = nameIn(value, path);
  if (name === undefined || name === path) return { ...value, [path]: null };
  return { ...value, [name]: nulled(recordOf(value[name]), path.slice(name.length + 1)) };
}
