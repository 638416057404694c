// Runs the commands of docs/kubernetes.md, with the test's own namespaces and images.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Cluster } from "../../../src/client/index.ts";
import { chart } from "../../docs/chart.ts";
import { blocksOf, pageAt } from "../../docs/pages.ts";
import { launcher, temporaryFolder, until } from "../../support/processes.ts";
import { busyboxImage, pawlImage, run } from "../engines.ts";

const page = pageAt("docs/kubernetes.md");
/** Poll slowly. Each poll starts kubectl, and running it constantly would starve the pods of CPU. */
const POLL_MS = 1_000;

export class Reader {
  readonly namespace: string;
  private readonly folder: string;

  constructor(t: TestContext, namespace: string) {
    this.namespace = namespace;
    const cleanUp = `helm uninstall pawl -n pawl --ignore-not-found
      kubectl delete namespace ${namespace}{,-shop,-jobs} --ignore-not-found --wait=false`;
    this.folder = temporaryFolder(t, () => this.sh(cleanUp));
    mkdirSync(join(this.folder, "bin"));
    writeFileSync(join(this.folder, "bin/pawl"), `#!/bin/sh\nexec "${launcher.join('" "')}" "$@"\n`, { mode: 0o755 });
    writeFileSync(join(this.folder, "templates.yaml"), this.adapted(blocksOf(page, "yaml")[0] ?? ""));
  }

  /**
   * Substitutes the test's namespaces, chart and images into text from the manual. The test has only one Pawl image, so it simulates an
   * upgrade by changing an environment variable. That restarts the same pods as a new image would.
   */
  private adapted(text: string): string {
    return text
      .replaceAll(/(?<=(?:-n|--namespace) )pawl\b|pawl(?=-jobs|\.svc)/g, this.namespace)
      .replaceAll("-n shop", `-n ${this.namespace}-shop`)
      .replaceAll("docs/install/chart", chart)
      .replaceAll("registry.example.com/pawl:1", pawlImage.value)
      .replaceAll("registry.example.com/pawl:2", `${pawlImage.value},env.VERSION=2,workers.env.VERSION=2,podWorkers.env.VERSION=2`)
      .replaceAll("--image busybox", `--image ${busyboxImage.value}`);
  }

  sh(script: string, input = ""): Promise<string> {
    const env = { PATH: `${join(this.folder, "bin")}:${process.env["PATH"]}` };
    return run("timeout", ["400", "bash", "-eo", "pipefail", "-c", this.adapted(script)], { cwd: this.folder, env, input });
  }

  /**
   * Runs one console block from the section with this heading, and passes `values` to the block's Helm command with --set. `helm install`
   * also gets small resource requests, so that all pods fit on one Kubernetes node.
   */
  follow(heading: string, block = 0, ...values: string[]): Promise<string> {
    const text = page.text.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) ?? "";
    const commands = blocksOf({ ...page, text }, "console")[block]?.replaceAll(/^\$ /gm, "");
    assert.ok(commands !== undefined, `"${heading}" has no block ${block}`);
    const small = ["", "workers.", "podWorkers."].map((of) => `${of}resources.requests.cpu=50m,${of}resources.requests.memory=64Mi`);
    const flags = [...(commands.includes("helm install") ? small : []), ...values].map((value) => ` --set ${value}`);
    return this.sh(commands.replace(/helm (?:install|upgrade)/, `$&${flags.join("")}`));
  }

  async createNamespace(): Promise<void> {
    await this.sh(`kubectl create namespace ${this.namespace}
      kubectl label namespace ${this.namespace} pod-security.kubernetes.io/enforce=restricted`);
  }

  pawl(args: string): Promise<string> {
    return this.sh(`kubectl -n pawl exec pawl-0 -- pawl ${args}`);
  }

  /** Repeats a command until it succeeds with the expected output. */
  async expect(script: string, expected: RegExp | ((output: string) => boolean)): Promise<string> {
    const accepts = expected instanceof RegExp ? (output: string) => expected.test(output) : expected;
    let last: unknown;
    const look = async (): Promise<string | false> => {
      last = await this.sh(script).catch((error: unknown) => error);
      return typeof last === "string" && accepts(last) && last;
    };
    return until(script, 120_000, look, POLL_MS).catch(async (error: unknown) => {
      throw new Error(`${String(last)}\n${await this.sh("kubectl -n pawl get pods")}`, { cause: error });
    });
  }

  /** Waits until the cluster has exactly `count` pods, each of which is ready and is a voting member. */
  async voters(count: number): Promise<Cluster> {
    await this.expect("kubectl -n pawl get pods -l app=pawl --no-headers", new RegExp(`^(\\S+ +1/1 +Running.*\\n?){${count}}$`));
    const status = await this.expect("kubectl -n pawl exec pawl-0 -- pawl cluster status --json", (output) => {
      const { members } = JSON.parse(output) as Cluster;
      return members.length === count && members.every(({ role, state }) => role !== "learner" && state === "up");
    });
    return JSON.parse(status) as Cluster;
  }

  secrets(): Promise<string> {
    return this.expect("kubectl -n pawl get secret pawl pawl-worker-token pawl-metrics-token -o 'jsonpath={.items[*].data}'", /token/);
  }
}
