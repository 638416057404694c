// Generates a Prometheus configuration that scrapes every cluster member and loads the alert rules.

import { stringify } from "yaml";

export const prometheusFiles = {
  config: "pawl-prometheus.yml",
  rules: "pawl-rules.yml",
  token: "pawl-metrics.token",
  ca: "pawl-ca.pem",
} as const;

export type ScrapedCluster = {
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly hasTls: boolean;
  /** The CA certificate in PEM format. Undefined if TLS is off or the system's CAs are sufficient. */
  readonly ca: string | undefined;
};

export const exampleCluster: ScrapedCluster = {
  members: ["a", "b", "c"].map((letter) => ({ id: `node-${letter}`, address: `node-${letter}.example:7500` })),
  hasTls: true,
  ca: "",
};

const HEADER = `# Scrapes a Pawl cluster. Use this file as it is, or copy both sections into your prometheus.yml.
# Paths are relative to the configuration file. Give each cluster its own job, with a name that starts with "pawl".
`;

export function scrapeText({ members, hasTls, ca }: ScrapedCluster): string {
  const job = {
    job_name: "pawl",
    scrape_interval: "15s",
    scheme: hasTls ? "https" : "http",
    authorization: { credentials_file: prometheusFiles.token },
    ...(ca !== undefined && { tls_config: { ca_file: prometheusFiles.ca } }),
    static_configs: members.map(({ id, address }) => ({ targets: [address], labels: { instance: id } })),
  };
  // Write YAML 1.1, the version that Prometheus reads. A node name like "no" then gets quotes, so it isn't mistaken for a boolean.
  return HEADER + stringify({ rule_files: [prometheusFiles.rules], scrape_configs: [job] }, { version: "1.1" });
}
