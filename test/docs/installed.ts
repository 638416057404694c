// The service files shown in the manual, as `pawl install` generates them for the single executable.

import { serviceFileFor, kinds, type Kind } from "../../src/cli/install/plan.ts";

const names: Readonly<Record<Kind, string>> = {
  systemd: "pawl.service",
  openrc: "pawl.initd",
  docker: "Dockerfile",
  kubernetes: "kubernetes.yaml",
};

const program = { argv: ["/usr/local/bin/pawl"], isPacked: true };

export const installed = kinds.map((kind) => ({ kind, path: `docs/install/${names[kind]}`, text: serviceFileFor(kind, program).text }));
