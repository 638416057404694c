// Runs a node of any build with a fake date, so that a release's data can be opened at the time it was written or years later.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Pawl, TOKEN, freePorts, healthOf, until } from "../support/processes.ts";

const READY_MAX_MS = 60_000;
const clock = pathToFileURL(join(import.meta.dirname, "clock.mjs")).href;
const plugin = join(import.meta.dirname, "report.mjs");

export type DatedResponse = { readonly status: number; readonly body: unknown; readonly headers: Headers };
export type Request = {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
};

/** Returns environment variables that start a process's wall clock at `atMs`. */
export function fakeClockEnv(atMs: number): Readonly<Record<string, string>> {
  return { NODE_OPTIONS: `--import=${clock}`, PAWL_TEST_AHEAD_MS: String(atMs - Date.now()) };
}

type Member = { readonly id: string; readonly peer: string; readonly api: string };

export class DatedNode {
  readonly id: string;
  /** The "host:port" address at which other nodes reach this node. */
  readonly peer: string;
  readonly api: string;
  readonly dataDir: string;
  readonly configFile: string;
  /** The folder of the program. */
  build: string;
  /** More environment variables for its next start. */
  env: Readonly<Record<string, string>> = {};
  private process: Pawl | undefined;

  private constructor(build: string, folder: string, { id, peer, api }: Member) {
    this.build = build;
    this.id = id;
    this.peer = peer;
    this.api = `http://${api}`;
    this.dataDir = join(folder, id);
    this.configFile = join(folder, `${id}.toml`);
  }

  /** Configures a cluster's nodes without starting them. `build` is the program's folder, and `more` is extra TOML. */
  static async cluster(build: string, folder: string, ids: readonly string[], more = ""): Promise<readonly DatedNode[]> {
    const ports = await freePorts(2 * ids.length);
    const members = ids.map((id, at) => ({ id, peer: `127.0.0.1:${ports[2 * at]}`, api: `127.0.0.1:${ports[2 * at + 1]}` }));
    const rows = members.map(({ id, peer, api }) => `[[cluster.members]]\nid = "${id}"\npeer = "${peer}"\napi = "${api}"\n`).join("");
    writeFileSync(join(folder, "admin.token"), TOKEN, { mode: 0o600 });
    return members.map((member) => {
      const node = new DatedNode(build, folder, member);
      const { id } = member;
      const own = `[node]\nid = "${id}"\ndata_dir = "${id}"\n[auth]\nadmin_token_file = "admin.token"\n`;
      const work = `[worker]\nslots = 20\ntags = ["eu"]\n[shell]\nenabled = true\n`;
      const plugins = `[[plugins]]\ntype = "report"\nmodule = ${JSON.stringify(plugin)}\n`;
      writeFileSync(node.configFile, `${own}${work}${plugins}${more}[cluster]\nname = "released"\n${rows}`);
      return node;
    });
  }

  /** Starts the node with its wall clock at `atMs`, and waits until it is ready. Pass `build` to switch to another build. */
  async start(atMs: number, build = this.build): Promise<void> {
    this.build = build;
    const started = new Pawl(["start", "--config", this.configFile], { ...fakeClockEnv(atMs), ...this.env }, build);
    this.process = started;
    await until(`${this.id} is ready`, READY_MAX_MS, async () => {
      if (!started.isRunning) throw new Error(`${this.id} has ended`);
      return healthOf(this.api);
    }).catch(async (error: Error) => {
      await started.kill("SIGKILL");
      throw new Error(`${error.message}\n${started.tail}`);
    });
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    await this.process?.kill(signal);
  }

  /** Sends an API request. A string body is sent as NDJSON, and any other body as JSON. */
  async send({ method, path, body, headers }: Request): Promise<Response> {
    const type = { "content-type": typeof body === "string" ? "application/x-ndjson" : "application/json" };
    return fetch(this.api + path, {
      method,
      headers: { authorization: `Bearer ${TOKEN}`, ...(body === undefined ? {} : type), ...headers },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
    });
  }

  async ask(request: Request): Promise<DatedResponse> {
    const response = await this.send(request);
    const parsed = parseBody(response.headers.get("content-type") ?? "", await response.text());
    return { status: response.status, body: parsed, headers: response.headers };
  }
}

function parseBody(type: string, text: string): unknown {
  if (type.includes("ndjson"))
    return text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
  return type.includes("json") ? JSON.parse(text) : text;
}
