// Turns Docker and Podman failures into readable error messages.

import { limits } from "../../limits.ts";
import { EngineError } from "./engine.ts";

const MISSING_IN_RUNC = /exec: "([^"]{1,200})": (?:executable file not found|stat .*no such file)/;
const MISSING_IN_CRUN = /executable file `([^`]{1,200})` not found/;

/** A failed step. Its message becomes the attempt's error. */
export class ContainerStepError extends Error {}

export async function step<T>(what: string, work: Promise<T>, explain = reasonOf): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw new ContainerStepError(`${what}: ${explain(error)}`, { cause: error });
  }
}

/** Rewords well-known engine errors and passes the rest through. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof EngineError)) return "Docker or Podman didn't send a complete response";
  const message = error.message.replaceAll(/[\p{Cc}\s]+/gu, " ").trim();
  if (/manifest unknown|not found: manifest|No such image/i.test(message)) return "image not found";
  const [, program] = MISSING_IN_RUNC.exec(message) ?? MISSING_IN_CRUN.exec(message) ?? [];
  if (program !== undefined) return `program ${JSON.stringify(program)} not found in the image`;
  const [, denied] = /exec: "([^"]{1,200})": (?:stat .*)?permission denied/.exec(message) ?? [];
  if (denied !== undefined) return `its program ${JSON.stringify(denied)} can't be executed: permission denied`;
  const [, kind, name] = /unable to find (user|group) ([\w.-]{1,200})/.exec(message) ?? [];
  if (name !== undefined) return `${kind} ${JSON.stringify(name)} not found in the image`;
  return message.slice(0, limits.engineWordsMaxChars) || `Docker or Podman returned status ${error.status}`;
}

/** Like `reasonOf`, but for a pull, the only step that involves a registry. */
export function pullReasonOf(error: unknown): string {
  const message = error instanceof EngineError ? error.message : "";
  // Exclude "permission denied", which comes from this machine's kernel rather than the registry.
  if (/(?<!permission )denied|unauthorized|authentication required|no basic auth credentials/i.test(message)) {
    return "image not found, or its registry requires different credentials in payload.registry";
  }
  if (/connection refused|no such host|i\/o timeout|Client\.Timeout|server misbehaving/i.test(message)) return "can't reach its registry";
  return reasonOf(error);
}
