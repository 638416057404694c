// Builds a job's type and payload from --payload, the HTTP flags, or a shell or container command. The server validates the result.
// (W1) Each flag changes only its own field. The rest of the payload comes from --file or the existing job.

import { isObject } from "../../base/values.ts";
import { opaque, parseText } from "../../api/json.ts";
import { PawlError } from "../../base/errors.ts";
import { NAMESPACE } from "../../definition/fields.ts";

export type JobBody = Readonly<Record<string, unknown>>;
/** Reads a file, or standard input for "-". */
export type ReadText = (file: string) => Promise<string>;

export type WorkFlags = {
  readonly type?: string;
  readonly payload?: string;
  readonly url?: string;
  readonly method?: string;
  readonly header?: readonly string[];
  readonly body?: string;
  readonly stdin?: string;
  readonly image?: string;
  readonly containerUser?: string;
  readonly template?: string;
};

export type Work = {
  readonly type: string | undefined;
  readonly payload: unknown;
  /** Undefined if no HTTP flag was given. */
  readonly call: JobBody | undefined;
  /** Undefined if no command, container flag or --stdin was given. */
  readonly command: JobBody | undefined;
};

export async function workOf(flags: WorkFlags, argv: readonly string[], read: ReadText): Promise<Work> {
  const { type, payload, url, method, header, body, stdin, image, containerUser, template } = flags;
  const call = defined({
    url,
    method: method?.toUpperCase(),
    headers: header && pairs(header, ":", "--header"),
    body: body === undefined ? undefined : await textOrFile(body, read),
  });
  const command = defined({
    image,
    user: containerUser,
    template,
    argv: argv.length > 0 ? argv : undefined,
    stdin: stdin === undefined ? undefined : await textOrFile(stdin, read),
  });
  const [isCall, isCommand] = [call, command].map((parts) => Object.keys(parts).length > 0);
  if ([payload !== undefined, isCall, isCommand].filter(Boolean).length > 1) {
    throw new PawlError("invalid", "give only one of --payload, --url and a command after --");
  }
  const from = payload?.startsWith("@") ? `--payload ${payload}` : "--payload";
  const value = payload === undefined ? undefined : parseText(await textOrFile(payload, read), from, opaque);
  return { type, payload: value, call: isCall ? call : undefined, command: isCommand ? command : undefined };
}

/** As in curl, "@name" reads a file and "@-" reads standard input. */
async function textOrFile(text: string, read: ReadText): Promise<string> {
  return text.startsWith("@") ? read(text.slice(1)) : text;
}

/** Merges the type and payload flags over `current`, which is the existing job or the --file contents (W1). */
export function workOver({ type, payload, call, command }: Work, current: JobBody): JobBody {
  if (payload !== undefined) return defined({ job_type: type, payload });
  const own = type === undefined || type === current["job_type"] ? recordOf(current["payload"]) : {};
  if (call !== undefined) return mergeCall(type, call, own, current["job_type"]);
  return command === undefined ? defined({ job_type: type }) : mergeCommand(type, command, own, current["job_type"]);
}

function mergeCommand(type: string | undefined, named: JobBody, own: JobBody, currentType: unknown): JobBody {
  if (named["image"] !== undefined || (type ?? currentType) === "container") return mergeContainer(type, named, own, currentType);
  if ("user" in named || "template" in named) throw new PawlError("invalid", "--container-user and --template need --image");
  const isCommand = "argv" in own || "command" in own;
  if (!isCommand && named["argv"] === undefined) throw new PawlError("invalid", "--stdin needs a command after --");
  const { argv, command, ...rest } = isCommand ? own : {};
  const kept = named["argv"] === undefined ? defined({ argv, command }) : {};
  return defined({ job_type: typeOf(type, isCommand, currentType, "shell"), payload: { ...rest, ...kept, ...named } });
}

function mergeContainer(type: string | undefined, { argv, stdin, ...named }: JobBody, own: JobBody, currentType: unknown): JobBody {
  if (stdin !== undefined) throw new PawlError("invalid", "--stdin: not supported for containers; use arguments or environment variables");
  const isKept = currentType === "container" && "image" in own;
  const payload = { ...(isKept ? own : {}), ...defined({ ...named, command: argv }) };
  return defined({ job_type: typeOf(type, isKept, currentType, "container"), payload });
}

function mergeCall(type: string | undefined, call: JobBody, own: JobBody, currentType: unknown): JobBody {
  const isCall = "url" in own;
  if (!isCall && call["url"] === undefined) throw new PawlError("invalid", "--method, --header and --body need --url");
  const headers = mergeHeaders(recordOf(call["headers"]), isCall ? recordOf(own["headers"]) : {});
  const payload = { ...(isCall ? own : {}), ...call, ...(Object.keys(headers).length === 0 ? {} : { headers }) };
  return defined({ job_type: typeOf(type, isCall, currentType, "http"), payload });
}

/** Returns undefined if the job keeps its current type. */
function typeOf(named: string | undefined, isKept: boolean, current: unknown, fallback: string): string | undefined {
  return named ?? (isKept && current !== undefined ? undefined : fallback);
}

function mergeHeaders(named: JobBody, current: JobBody): JobBody {
  const names = new Set(Object.keys(named).map((name) => name.toLowerCase()));
  return { ...Object.fromEntries(Object.entries(current).filter(([name]) => !names.has(name.toLowerCase()))), ...named };
}

/** Parses ["a=b"] into {"a": "b"}. */
export function pairs(texts: readonly string[], separator: string, what: string): Record<string, string> {
  return Object.fromEntries(
    texts.map((text) => {
      const at = text.indexOf(separator);
      if (at < 1) throw new PawlError("invalid", `${what}: expected name${separator}value, got ${JSON.stringify(text)}`);
      return [text.slice(0, at).trim(), text.slice(at + 1).trim()];
    }),
  );
}

export function recordOf(value: unknown): JobBody {
  return isObject(value) ? { ...value } : {};
}

export function defined(fields: JobBody): JobBody {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

export function checkNamespace(name: string, flag: string): void {
  if (new RegExp(NAMESPACE).test(name)) return;
  throw new PawlError("invalid", `${flag}: expected 1 to 63 lowercase letters, digits or inner hyphens, got ${JSON.stringify(name)}`);
}
