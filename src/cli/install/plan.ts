// Plans the installation of a service. Only missing pieces are created. If the service file already exists with different contents, we
// report that and leave the file alone.

import { PawlError } from "../../base/errors.ts";
import { graceSecondsOf } from "../../config/config.ts";
import { parseEnvFile, places, type ManagerKind, type ServiceFile, type ServiceSetup } from "./service.ts";
import { kubernetesForm, type ManifestOptions } from "./kubernetes.ts";
import type { Machine } from "./machine.ts";
import { openrcForm } from "./openrc.ts";
import { systemdForm } from "./systemd.ts";

export const kinds = ["systemd", "openrc", "docker", "kubernetes"] as const;
export type Kind = (typeof kinds)[number];

export type InstallStep = { readonly what: string; run(): void };
export type Plan = {
  readonly form: ServiceFile;
  readonly steps: readonly InstallStep[];
  readonly left: readonly string[];
  readonly needsRoot: boolean;
};

const PROGRAM_PATH = places.program;
/** A service can't use these paths. They are either private to another user or may be wiped on reboot. */
export const UNUSABLE_PATH = /^\/(home|root|run|tmp|var\/tmp)\//;

export function detectManager(machine: Machine): ManagerKind | undefined {
  if (machine.has("/run/systemd/system")) return "systemd";
  return machine.has("/sbin/openrc-run") ? "openrc" : undefined;
}

export function requireManager(machine: Machine): Kind {
  const kind = detectManager(machine);
  if (kind !== undefined) return kind;
  throw new PawlError("config", `this machine runs neither systemd nor OpenRC; choose one of --for ${kinds.join(", --for ")}`);
}

export function installedRole(machine: Machine): "node" | "worker" | undefined {
  return roleIn(machine.read(places.unit) ?? machine.read(places.initScript));
}

/** `text` is that of the service file, if there is one. */
export function roleIn(text: string | undefined): "node" | "worker" | undefined {
  if (text === undefined) return undefined;
  return /^[^#\n]*(?:ExecStart|command_args).*[ ="]worker\s/m.test(text) ? "worker" : "node";
}

export function refuseWorker(machine: Machine): void {
  if (installedRole(machine) !== "worker") return;
  throw new PawlError("conflict", "this machine runs a worker as a service. To replace it with a node, run `sudo pawl uninstall` first");
}

export function serviceFileFor(kind: Kind, program: ServiceSetup, manifest: ManifestOptions = {}): ServiceFile {
  if (kind === "kubernetes") return kubernetesForm(manifest);
  const installed = program.isPacked && UNUSABLE_PATH.test(program.argv[0] ?? "") ? { ...program, argv: [PROGRAM_PATH] } : program;
  return { systemd: systemdForm, openrc: openrcForm, docker: dockerForm }[kind](installed);
}

/** Uses the grace period in the machine's settings, if they can be read. The node reports invalid ones when it starts. */
export function nodeSetupOf(machine: Machine): ServiceSetup {
  try {
    const file = machine.has(places.settings) ? machine.at(places.settings) : undefined;
    const seconds = graceSecondsOf({ file, flags: {}, env: parseEnvFile(machine.read(places.environment) ?? "") });
    return { ...machine.program, graceMs: seconds === undefined ? undefined : 1_000 * seconds };
  } catch (error) {
    if (error instanceof Error && "code" in error) return machine.program;
    throw error;
  }
}

export function planInstall(kind: Kind, machine: Machine, manifest: ManifestOptions = {}): Plan {
  const form = serviceFileFor(kind, nodeSetupOf(machine), manifest);
  const isService = kind === "systemd" || kind === "openrc";
  if (isService) refuseWorker(machine);
  const steps = isService ? [...programSteps(machine), ...nodeSteps(machine)] : [];
  const present = machine.read(form.file);
  if (present === undefined) steps.push({ what: `write ${form.file}`, run: () => machine.write(form.file, form.text, form.mode) });
  const differs = present !== undefined && present !== form.text;
  const difference = `pawl install --for ${kind} --print | diff ${form.file} -`;
  const left = differs ? [`${form.file} was kept, but differs from the text above. To compare: ${difference}`] : [];
  return { form, steps, left, needsRoot: isService };
}

export function programSteps(machine: Machine): readonly InstallStep[] {
  const { argv, isPacked } = machine.program;
  const badPath = argv.find((path) => !/^[\w./+@-]+$/.test(path) || (!isPacked && UNUSABLE_PATH.test(path)));
  if (badPath !== undefined) {
    const instead = isPacked ? `move it to ${PROGRAM_PATH}` : "install Pawl for all users of this machine, or use its single executable";
    throw new PawlError("config", `a service can't use ${badPath}; ${instead}, and run this again`);
  }
  if (!UNUSABLE_PATH.test(argv[0] ?? "") || machine.has(PROGRAM_PATH)) return [];
  return [{ what: `copy this program to ${PROGRAM_PATH}`, run: () => machine.copyProgram(PROGRAM_PATH) }];
}

function nodeSteps(machine: Machine): readonly InstallStep[] {
  const { settings, token, user, data } = places;
  const steps = userSteps(machine, user, data);
  if (!machine.has(settings)) {
    const text = defaultSettings(machine.nodeId);
    steps.push({ what: `write ${settings} for a single node`, run: () => machine.write(settings, text, 0o644) });
  }
  if (!machine.has(token)) {
    steps.push({ what: `create ${token}, the admin token, readable only by root`, run: () => machine.makeToken(token) });
  }
  return steps;
}

export function commandStep(machine: Machine, argv: readonly string[], extraMs = 0): InstallStep {
  return { what: `run ${argv.join(" ")}`, run: () => machine.run(argv, extraMs) };
}

/** Creates a system user and a group of the same name, using BusyBox's commands if there is no useradd. */
export function userSteps(machine: Machine, user: string, home: string): InstallStep[] {
  if (machine.hasUser(user)) return [];
  // Some systems keep the group when its user is deleted.
  const hasGroup = `\n${machine.read("/etc/group")}`.includes(`\n${user}:`);
  const addGroup = hasGroup ? [] : [["addgroup", "-S", user]];
  const commands = machine.has("/usr/sbin/useradd")
    ? [["useradd", "--system", hasGroup ? `--gid=${user}` : "--user-group", "--home-dir", home, "--shell", "/usr/sbin/nologin", user]]
    : [...addGroup, ["adduser", "-S", "-D", "-H", "-h", home, "-s", "/sbin/nologin", "-G", user, user]];
  return commands.map((argv) => commandStep(machine, argv));
}

function defaultSettings(id: string): string {
  return `# This node's settings. \`pawl start --help\` lists all settings.
[node]
id = "${id}"
data_dir = "${places.data}"

[cluster]
name = "pawl"
`;
}

// Generates the Dockerfile for an image that contains only Pawl's single executable and its libraries. One variant uses a prebuilt
// executable, and the other builds it from source. `npm run docs` writes both.

export function dockerForm(): ServiceFile {
  return {
    file: "Dockerfile",
    mode: 0o644,
    text: executableDockerfile,
    next: [
      "docker build -t pawl .          # put the single executable `pawl` next to the Dockerfile first",
      "docker run -d --name pawl --restart unless-stopped --stop-timeout 45 \\",
      "  -p 127.0.0.1:7500:7500 -v pawl:/var/lib/pawl pawl start --api-listen 0.0.0.0:7500 --self-signed",
      "docker exec pawl pawl dashboard",
    ],
  };
}

const stages = (executable: string): string => `
# The image contains only the executable and its libraries, not even a shell. To run shell jobs, build your own image.
FROM debian:12-slim AS system
RUN dpkg -s libatomic1 > /dev/null 2>&1 || (apt-get update && apt-get install -y --no-install-recommends libatomic1)
COPY ${executable} /image/usr/local/bin/pawl
RUN chmod 755 /image/usr/local/bin/pawl \\
  && ldd /image/usr/local/bin/pawl | grep -o '/[^ ]*' | xargs cp --parents --dereference --target-directory=/image \\
  && mkdir /data /mnt/pawl-1 /mnt/pawl-2 /mnt/pawl-3 /mnt/worker && mkdir -m 1777 /image/tmp

FROM scratch
COPY --from=system /image /
COPY --from=system --chown=65532:65532 /data ${places.data}
# A new volume takes the owner of its mount point. These are for compose.yaml.
COPY --from=system --chown=65532:65532 /mnt /mnt
USER 65532:65532
VOLUME ${places.data}

# A single node, reachable only from this machine. Every setting has an environment variable. The last three are for \`docker exec\`.
ENV MALLOC_ARENA_MAX=2 \\
    PAWL_NODE_ID=node-a \\
    PAWL_CLUSTER_NAME=pawl \\
    PAWL_NODE_DATA_DIR=${places.data} \\
    PAWL_IN_CONTAINER=1 \\
    PAWL_SERVER=http://127.0.0.1:7500 \\
    PAWL_TOKEN_FILE=${places.data}/admin.token
EXPOSE 7500 7600
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s CMD ["/usr/local/bin/pawl", "health", "--live", "--local"]
ENTRYPOINT ["/usr/local/bin/pawl"]
CMD ["start"]
`;

const executableDockerfile = `# Builds Pawl's image from the single executable \`pawl\`. Put the executable next to this file.
${stages("pawl")}`;

export const sourceDockerfile = `# Builds Pawl's image from this repository: docker build -t pawl .
# \`npm run docs\` generates this file from src/cli/install/docker.ts.
FROM node:26-bookworm-slim AS build
WORKDIR /pawl
COPY . .
RUN npm run build:binary
${stages("--from=build /pawl/dist.binary/pawl")}`;
