// A real cluster with TLS whose clocks a test can move. It checks that every surface shows the same health.

import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { createClient, PawlError, type Client, type ClusterHealth, type Live } from "../../src/client/index.ts";
import { networkTransport } from "../../src/client/transport.ts";
import { ranWith, type Ran } from "../cli/helpers.ts";
import { layOut, Pawl, ran, root, TOKEN, until, type RealNode } from "../support/processes.ts";

type Message = { readonly events: readonly { readonly event: string; readonly text: string }[]; readonly late?: object };
type Step = () => unknown;
/** `alert` is null for a problem that no alert reports. `status` defaults to `text`. */
type Expected = { code: string; class: "warning" | "critical"; text: RegExp; alert?: RegExp | null; status?: RegExp };

export const WITHIN_MS = 30_000;
const urlOf = ({ api }: RealNode): string => api.replace("http:", "https:");

export class HealthRig {
  readonly nodes: readonly RealNode[];
  readonly folder: string;
  readonly client: Client;
  readonly messages: Message[] = [];
  private readonly t: TestContext;
  private readonly ca: string;
  private readonly clients: ReadonlyMap<RealNode, Client>;

  private constructor(t: TestContext, nodes: readonly RealNode[], folder: string) {
    this.t = t;
    this.nodes = nodes;
    this.folder = folder;
    this.ca = readFileSync(join(folder, "certs", "n1", "ca.pem"), "utf8");
    this.client = this.connect(TOKEN);
    this.clients = new Map(nodes.map((node) => [node, this.connect(TOKEN, [node])]));
  }

  static async started(t: TestContext, prepare: (node: RealNode) => void): Promise<HealthRig> {
    const { nodes, folder } = await layOut(t, ["n1", "n2", "n3"]);
    assert.equal((await ran(["cluster", "certs", "--config", join(folder, "n1.toml"), "--out", join(folder, "certs")])).code, 0);
    const rig = new HealthRig(t, nodes, folder);
    for (const node of nodes) {
      prepare(node);
      rig.installCertificate(node, "certs");
      rig.setClock(node, 0);
      await rig.restart(node);
    }
    await rig.healthy();
    await rig.addAlert();
    return rig;
  }

  connect(token: string, nodes = this.nodes): Client {
    const client = createClient({ servers: nodes.map(urlOf), token, ca: this.ca });
    this.t.after(() => client.close());
    return client;
  }

  /** The alert is sent by n2, whose clock the test moves. */
  private async addAlert(): Promise<void> {
    const server = createServer((request, response) => {
      const keep = (message: unknown): void => void this.messages.push(message as Message);
      void json(request)
        .then(keep, () => undefined)
        .then(() => response.end());
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    this.t.after(() => server.close().closeAllConnections());
    await this.client.jobs.submit({
      job_id: "ops",
      job_type: "http",
      alert: { on: ["cluster"], at_most_every: "PT0.1S" },
      placement: { tags: ["node:n2"] },
      payload: { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` },
    });
  }

  installCertificate({ id, dataDir }: RealNode, from: string): void {
    cpSync(join(this.folder, from, id), join(dataDir, "tls"), { recursive: true });
  }

  setClock({ id }: RealNode, aheadMs: number): void {
    writeFileSync(join(this.folder, "new.clock"), String(aheadMs));
    renameSync(join(this.folder, "new.clock"), join(this.folder, `${id}.clock`));
  }

  async restart(node: RealNode, settings: Readonly<Record<string, string>> = {}, build = root): Promise<void> {
    await node.kill("SIGTERM");
    const env = {
      NODE_OPTIONS: `--import=${new URL("health-preload.mjs", import.meta.url).href}`,
      PAWL_TEST_CLOCK_FILE: join(this.folder, `${node.id}.clock`),
      PAWL_TEST_BUILD: build,
      PAWL_BACKUP_FOLDERS: this.folder,
    };
    node.process = new Pawl(["start", "--config", node.configFile], { ...env, ...settings }, build);
  }

  private get running(): RealNode[] {
    return this.nodes.filter((node) => node.process?.isRunning);
  }

  pawl(...args: string[]): Promise<Ran> {
    const files = ["--token-file", join(this.folder, "admin.token"), "--ca-file", join(this.folder, "certs", "n1", "ca.pem")];
    return ranWith([...args, "--server", this.running.map(urlOf).join(), ...files]);
  }

  /** Returns the body, or the first frame of a stream. */
  private async get(node: RealNode, path: string): Promise<string> {
    const transport = networkTransport(this.ca);
    try {
      const { body } = await transport.send({ server: urlOf(node), method: "GET", path, headers: { authorization: `Bearer ${TOKEN}` } });
      if (path === "/metrics") return await text(body);
      let received = "";
      for await (const part of body) {
        received += Buffer.from(part).toString();
        const frame = /^data: (.*)\n/m.exec(received)?.[1];
        if (frame !== undefined) return frame;
      }
      return assert.fail("the stream ended");
    } finally {
      await transport.close();
    }
  }

  /** Retries `check` until its assertions hold, and otherwise fails with the last one. */
  async eventually(check: Step): Promise<void> {
    let last: unknown;
    const passes = async (): Promise<boolean> => {
      try {
        await check();
        return true;
      } catch (error) {
        if (!(error instanceof assert.AssertionError || error instanceof PawlError)) throw error;
        last = error;
        return false;
      }
    };
    await until("the check passes", WITHIN_MS, passes, 100).catch((error: unknown) => Promise.reject(last ?? error));
  }

  /** Passes `check` the health from each member's API, the dashboard's stream and --check. Returns the exit code and all metrics. */
  private async everywhere(check: (health: Pick<ClusterHealth, "class" | "problems">) => void): Promise<[number, string]> {
    for (const node of this.running) check(await (this.clients.get(node) as Client).cluster.health());
    const { code, stdout } = await this.pawl("cluster", "status", "--check", "--json");
    check(JSON.parse(stdout));
    const { health } = JSON.parse(await this.get(this.running[0] as RealNode, "/api/v1/live")) as Live;
    const codesOf = (each: Live["health"]): Set<string> => new Set(each?.problems.map((problem) => `${problem.class} ${problem.code}`));
    assert.deepEqual(codesOf(health), codesOf(JSON.parse(stdout)));
    return [code, (await Promise.all(this.running.map((node) => this.get(node, "/metrics")))).join("")];
  }

  async healthy(): Promise<void> {
    await this.eventually(async () => {
      const [code, metrics] = await this.everywhere((health) => assert.deepEqual([health.class, health.problems], ["ok", []]));
      assert.deepEqual([code, /^pawl_health \d/m.exec(metrics)?.[0]], [0, "pawl_health 0"]);
      assert.match((await this.pawl("cluster", "status")).stdout, /^health: ok$/m);
    });
  }

  /** Causes a problem, sees it on every surface, cures it and sees it go. `renew` brings it back if it has ended by itself. */
  async trial(expected: Expected, cause: Step, cure: Step, renew?: Step): Promise<void> {
    const { code, text: sentence, alert = sentence, status = sentence } = expected;
    const level = expected.class === "warning" ? 1 : 2;
    const events = (kind: string): string[] =>
      this.messages.flatMap((message) => message.events.filter(({ event }) => event === kind).map((event) => event.text));
    await this.t.test(`${code}: ${expected.class}`, async () => {
      this.messages.length = 0;
      await cause();
      try {
        await this.eventually(async () => {
          await renew?.();
          const [exitCode, metrics] = await this.everywhere(({ problems }) => {
            const isShown = problems.some((each) => each.code === code && each.class === expected.class && sentence.test(each.text));
            assert.ok(isShown, JSON.stringify(problems));
          });
          assert.equal(exitCode, level);
          assert.equal(metrics.includes(`pawl_health_problem{code="${code}"} ${level}`), code !== "no_majority");
          assert.match((await this.pawl("cluster", "status")).stdout, status);
          if (alert !== null) assert.match(events("cluster").join("\n"), alert);
        });
      } finally {
        await cure();
      }
      await this.healthy();
      const reported = events("cluster").find((each) => alert?.test(each));
      if (reported !== undefined) await this.eventually(() => assert.ok(events("recovered").includes(reported), `resolved: ${reported}`));
    });
  }
}
