// The Kubernetes manifest, for people without Helm. `npm run docs` renders docs/install/kubernetes.yaml from the chart.

import { PawlError } from "../../base/errors.ts";
import { readOwn } from "../../base/packed.ts";
import type { ServiceFile } from "./service.ts";

export type ManifestOptions = { readonly namespace?: string; readonly members?: string; readonly image?: string };

export const PLACEHOLDER_IMAGE = "registry.example.com/pawl:1";

const formats = {
  namespace: [/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/, "a Kubernetes namespace, like pawl"],
  members: [/^[135]$/, "1, 3 or 5"],
  image: [/^\w[\w./:@-]*$/, `an image, like ${PLACEHOLDER_IMAGE}`],
} as const;

export function checkManifestOptions(options: ManifestOptions, isForKubernetes: boolean): void {
  for (const [name, [pattern, expected]] of Object.entries(formats)) {
    const value = options[name as keyof ManifestOptions];
    if (value === undefined) continue;
    if (!isForKubernetes) throw new PawlError("invalid", `--${name} needs --for kubernetes`);
    if (!pattern.test(value)) throw new PawlError("invalid", `--${name}: expected ${expected}, got ${JSON.stringify(value)}`);
  }
}

export function kubernetesForm({ namespace, members = "3", image }: ManifestOptions): ServiceFile {
  const text = new TextDecoder()
    .decode(readOwn("docs/install/kubernetes.yaml"))
    .replaceAll(PLACEHOLDER_IMAGE, image ?? PLACEHOLDER_IMAGE)
    .replace("replicas: 3", `replicas: ${members}`)
    .replaceAll(/^metadata:\n/gm, namespace === undefined ? "$&" : `$&  namespace: "${namespace}"\n`);
  const kubectl = namespace === undefined ? "kubectl" : `kubectl -n ${namespace}`;
  return {
    file: "pawl.yaml",
    mode: 0o644,
    text,
    next: [
      ...(image === undefined ? [`replace every ${PLACEHOLDER_IMAGE} in pawl.yaml with your image`] : []),
      `${kubectl} apply -f pawl.yaml && ${kubectl} rollout status statefulset/pawl`,
      `${kubectl} exec pawl-0 -- pawl cluster status`,
    ],
  };
}
