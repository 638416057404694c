// Types and paths shared by all the ways of installing Pawl as a service.

/** The command that starts Pawl: the single executable, or Node.js and a script. */
export type Program = { readonly argv: readonly string[]; readonly isPacked: boolean };

/** `jobsUser` is the dedicated user for shell jobs, if there is one. */
export type ServiceSetup = Program & {
  readonly jobsUser?: string | undefined;
  readonly worker?: WorkerSetup | undefined;
  readonly backupFolders?: readonly string[] | undefined;
};

/** Options for a worker service. `socketGroup` is the id of the group with access to Docker or Podman. */
export type WorkerSetup = { readonly stopSeconds: number; readonly socketGroup: number | undefined };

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

/** The NAME=value lines of the environment file. Quotes around a value are removed, and nothing is expanded. */
export function parseEnvFile(text: string): Record<string, string> {
  const lines = [...text.matchAll(/^[ \t]*(?:export )?(\w+)=(["']?)(.*?)\2[ \t\r]*$/gm)];
  return Object.fromEntries(lines.map(([, name = "", , value = ""]) => [name, value]));
}
