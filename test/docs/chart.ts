// Renders the plain Kubernetes manifest from the Helm chart. The manifest records a hash of the chart, so that a test can detect an
// outdated manifest without running Helm.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { PLACEHOLDER_IMAGE } from "../../src/cli/install/kubernetes.ts";
import { root } from "./pages.ts";

export const chart = join(root, "docs/install/chart");
export const manifestFile = join(root, "docs/install/kubernetes.yaml");
export const rulesFile = join(chart, "rules.yaml");

function header(): string {
  const hash = createHash("sha256").update(readFileSync(join(chart, "values.yaml")));
  for (const name of readdirSync(join(chart, "templates")).sort()) hash.update(readFileSync(join(chart, "templates", name)));
  return `# A Pawl cluster, rendered from the Helm chart (${hash.digest("hex").slice(0, 8)}). Pawl's docs/kubernetes.md explains it.
# Set your image in all three places. If you applied a wrong one, run \`kubectl delete job pawl-setup\` before you apply this again.
`;
}

export function isManifestCurrent(): boolean {
  return readFileSync(manifestFile, "utf8").startsWith(header());
}

/**
 * Renders a manifest that works in any namespace. The setup Job has a fixed name, and Kubernetes doesn't allow a Job to be changed. The Job
 * is therefore deleted as soon as it ends, so that a changed manifest can be applied later.
 */
export function renderManifest(): string {
  const args = ["template", "pawl", chart, "--set", `image=${PLACEHOLDER_IMAGE}`];
  const text = execFileSync("helm", args, { encoding: "utf8", env: { ...process.env, KUBECONFIG: "/dev/null" } })
    .replaceAll(/^(?:# Source: .*| {2}namespace: .*|)\n/gm, "")
    .replace(`---\n`, "")
    .replaceAll(`"${PLACEHOLDER_IMAGE}"`, PLACEHOLDER_IMAGE)
    .replace(/pawl-setup-\w+/, "pawl-setup")
    .replace(/(?<=ttlSecondsAfterFinished: )\d+/, "0");
  return header() + text;
}
