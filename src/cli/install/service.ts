// Types and paths shared by all the ways of installing Pawl as a service.

import { limits } from "../../limits.ts";
import { serviceLimits } from "../../limits/services.ts";

/** The command that starts Pawl: the single executable, or Node.js and a script. */
export type Program = { readonly argv: readonly string[]; readonly isPacked: boolean };

/** `jobsUser` is the dedicated user for shell jobs, if there is one. */
export type ServiceSetup = Program & {
  readonly jobsUser?: string | undefined;
  readonly graceMs?: number | undefined;
  readonly worker?: WorkerSetup | undefined;
  readonly backupFolders?: readonly string[] | undefined;
};

/** Options for a worker service. `socketGroup` is the id of the group with access to Docker or Podman. */
export type WorkerSetup = { readonly socketGroup: number | undefined };

export type ServiceFile = {
  /** The output path: absolute, or relative to the working directory. */
  readonly file: string;
  readonly mode: number;
  readonly text: string;
  /** Commands for the user to run once the file is written. */
  readonly next: readonly string[];
};

export const places = {
  settings: "/etc/pawl/pawl.toml",
  token: "/etc/pawl/admin.token",
  environment: "/etc/pawl/environment",
  /** A copy of the cluster's ca.pem that every user can read. */
  authority: "/etc/pawl/ca.pem",
  /** Records what `pawl install --from` last installed. */
  receipt: "/etc/pawl/installed.json",
  /** A worker's flags, as environment variables. */
  workerOptions: "/etc/pawl/worker.env",
  workerToken: "/etc/pawl/worker.token",
  /** Records what `pawl worker install` last installed. */
  workerReceipt: "/etc/pawl/worker-installed.json",
  workerState: "/var/lib/pawl-worker",
  workerMembers: "/var/lib/pawl-worker/members.json",
  runtime: "/run/pawl",
  /** Created when the worker service attaches to the cluster, and removed when it stops. */
  attached: "/run/pawl/attached",
  unit: "/etc/systemd/system/pawl.service",
  initScript: "/etc/init.d/pawl",
  program: "/usr/local/bin/pawl",
  data: "/var/lib/pawl",
  user: "pawl",
  jobsUser: "pawl-jobs",
  jobsHome: "/var/lib/pawl-jobs",
} as const;

/** How long the service manager waits for Pawl to stop before it kills it. */
export function stopSecondsOf({ worker, graceMs = worker ? limits.workerGraceMs : limits.drainMs }: ServiceSetup): number {
  return Math.ceil((graceMs + (worker ? serviceLimits.workerStopMs : serviceLimits.memberStopMs)) / 1_000);
}

/** How long a node takes to stop at most. */
export function nodeExitSecondsOf({ graceMs = limits.drainMs }: ServiceSetup): number {
  return (limits.stopMaxMs - limits.drainMs + graceMs) / 1_000;
}

/** The NAME=value lines of the environment file. Quotes around a value are removed, and nothing is expanded. */
export function parseEnvFile(text: string): Record<string, string> {
  const lines = [...text.matchAll(/^[ \t]*(?:export )?(\w+)=(["']?)(.*?)\2[ \t\r]*$/gm)];
  return Object.fromEntries(lines.map(([, name = "", , value = ""]) => [name, value]));
}

// The systemd and OpenRC commands that enable, start and stop the service.

type Argv = readonly string[];

export type ManagerKind = "systemd" | "openrc";

type Manager = {
  readonly file: string;
  readonly isRunning: Argv;
  readonly enable: readonly Argv[];
  readonly start: Argv;
  readonly restart: Argv;
  readonly stop: Argv;
  readonly disable: readonly Argv[];
  /** Commands to run after the service file has been removed. */
  readonly forget: readonly Argv[];
  readonly log: Argv;
};

const RELOAD = ["systemctl", "daemon-reload"];

export const managers: Readonly<Record<ManagerKind, Manager>> = {
  systemd: {
    file: places.unit,
    isRunning: ["systemctl", "is-active", "pawl"],
    enable: [RELOAD, ["systemctl", "enable", "pawl"]],
    start: ["systemctl", "start", "pawl"],
    restart: ["systemctl", "restart", "pawl"],
    stop: ["systemctl", "stop", "pawl"],
    disable: [["systemctl", "disable", "--now", "pawl"]],
    forget: [RELOAD],
    log: ["journalctl", "-u", "pawl", "-n", "20", "-o", "cat"],
  },
  openrc: {
    file: places.initScript,
    isRunning: ["rc-service", "pawl", "status"],
    enable: [["rc-update", "add", "pawl", "default"]],
    start: ["rc-service", "pawl", "start"],
    restart: ["rc-service", "pawl", "restart"],
    stop: ["rc-service", "pawl", "stop"],
    // Add the service first, so that `del` succeeds even if it was never enabled.
    disable: [
      ["rc-service", "pawl", "stop"],
      ["rc-update", "add", "pawl", "default"],
      ["rc-update", "del", "pawl", "default"],
    ],
    forget: [],
    log: ["tail", "-n", "20", "/var/log/pawl/pawl.log"],
  },
};
