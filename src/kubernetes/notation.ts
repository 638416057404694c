// Reads quantities, $(NAME) references and YAML the way Kubernetes does.

import { isScalar, visit, type Document, type Node } from "yaml";

// oxfmt-ignore
const SUFFIXES: Readonly<Record<string, number>> = {
  "": 1, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40, Pi: 2 ** 50,
};
// oxfmt-ignore
const BOOLEAN_FIELDS: ReadonlySet<unknown> = new Set([
  "readOnly", "optional", "privileged", "runAsNonRoot", "allowPrivilegeEscalation", "readOnlyRootFilesystem", "hostNetwork", "hostPID",
  "hostIPC", "hostUsers", "automountServiceAccountToken", "enableServiceLinks", "shareProcessNamespace", "setHostnameAsFQDN", "stdin",
  "stdinOnce", "tty",
]);
const REFERENCE = /\$\$|\$\(([^)]*)\)/g;

/** Parses a quantity like 500m or 128Mi. Returns NaN for anything else. */
export function parseQuantity(text: string): number {
  const [, amount, suffix = ""] = /^([\d.]+(?:[eE][-+]?\d+)?)([mkMGTP]|[KMGTP]i)?$/.exec(text) ?? [];
  return Number(amount) * (SUFFIXES[suffix] ?? 1);
}

/** The environment variables that the kubelet would look up in this text. */
export function referencesIn(text: string): string[] {
  return [...text.matchAll(REFERENCE)].flatMap(([, name]) => name ?? []);
}

/** Escapes text so that it reaches the program unchanged. */
export function escaped(text: string): string {
  return text.replaceAll("$", () => "$$");
}

/** Returns the text as the program would receive it, assuming that none of its $(NAME) references is defined. */
export function unescaped(text: string): string {
  return text.replace(REFERENCE, (whole) => (whole === "$$" ? "$" : whole));
}

/** Reinterprets a pod's scalars as YAML 1.1, which Kubernetes uses. In that version, 0400 is octal and `yes` is a boolean. */
export function rereadPodScalars(root: Document | Node): void {
  visit(root, {
    Pair(_, { key, value }) {
      if (!isScalar(key) || !isScalar(value) || value.type !== "PLAIN") return;
      const { source = "" } = value;
      if ((key.value === "mode" || key.value === "defaultMode") && /^0[0-7]+$/.test(source)) value.value = Number.parseInt(source, 8);
      if (BOOLEAN_FIELDS.has(key.value) && /^(?:y|yes|on|n|no|off)$/i.test(source)) value.value = /^(?:y|on)/i.test(source);
    },
  });
}
