// Owns: getting an image that this machine does not have.
// - A login goes with the pull alone: into no file, no container and no command line.

import type { RunContext } from "../executor.ts";
import { EngineError, linesOf, type Engine } from "./engine.ts";
import type { RegistryLogin } from "./payload.ts";

/** Resolves when it is there. Throws EngineError; ends at once when the attempt does. */
export async function pull(engine: Engine, image: string, login: RegistryLogin | undefined, context: RunContext): Promise<void> {
  context.output.write("log", `info pulling ${image}\n`);
  const { name, tag } = partsOf(image);
  const headers = login === undefined ? undefined : { "x-registry-auth": loginText(login, name) };
  const answer = await engine.stream("/images/create", {
    method: "POST",
    query: { fromImage: name, tag },
    signal: context.signal,
    ...(headers && { headers }),
  });
  for await (const line of linesOf(answer)) {
    context.heartbeat?.();
    const { error } = lineOf(line);
    if (error !== undefined) throw new EngineError(500, error);
  }
}

/** Without a tag the engine would pull every one of them. */
export function partsOf(image: string): { readonly name: string; readonly tag: string } {
  const [named = "", digest] = image.split("@");
  const at = named.lastIndexOf(":");
  const hasTag = at > named.lastIndexOf("/");
  return { name: hasTag ? named.slice(0, at) : named, tag: digest ?? (hasTag ? named.slice(at + 1) : "latest") };
}

/** For the registry that the image is named after; without one that is Docker's own. */
function loginText({ user, password }: RegistryLogin, name: string): string {
  const [host = ""] = name.split("/");
  const isHost = name.includes("/") && (/[.:]/.test(host) || host === "localhost");
  const login = { username: user, password, serveraddress: isHost ? host : "https://index.docker.io/v1/" };
  // With the = at the end, which Node leaves away in "base64url" and the engine wants.
  return Buffer.from(JSON.stringify(login)).toString("base64").replaceAll("+", "-").replaceAll("/", "_");
}

/** The news of a pull are lines of JSON, its failure among them. */
function lineOf(line: string): { readonly error?: string } {
  if (line.trim() === "") return {};
  const { error } = JSON.parse(line) as { readonly error?: unknown };
  if (error === undefined) return {};
  return { error: typeof error === "string" ? error : JSON.stringify(error) };
}
