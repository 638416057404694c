// Owns: what a way to run Pawl as a service is made of. The ways are beside this file, what is done with them is install.ts.

/** How this program is started: the single executable, or a Node and its script. */
export type Program = { readonly argv: readonly string[]; readonly isPacked: boolean };

/** How the service is set up: `jobsUser` is the user that shell jobs run as, if they have their own. */
export type ServiceSetup = Program & { readonly jobsUser?: string | undefined; readonly worker?: WorkerSetup | undefined };

/** Of a service that runs a worker instead of a node. `socketGroup`: the id of the group that may use Docker or Podman. */
export type WorkerSetup = { readonly stopSeconds: number; readonly socketGroup: number | undefined };

export type Form = {
  /** Where the text goes: an absolute path, or a name in the present folder. */
  readonly file: string;
  readonly mode: number;
  readonly text: string;
  /** What to type once it is there. */
  readonly next: readonly string[];
};

export const places = {
  settings: "/etc/pawl/pawl.toml",
  token: "/etc/pawl/admin.token",
  environment: "/etc/pawl/environment",
  /** A copy of the cluster's ca.pem that every user can read. */
  authority: "/etc/pawl/ca.pem",
  /** What `pawl install --from` last installed. */
  receipt: "/etc/pawl/installed.json",
  /** A worker's flags, as environment variables. */
  workerOptions: "/etc/pawl/worker.env",
  workerToken: "/etc/pawl/worker.token",
  /** What `pawl worker install` last installed. */
  workerReceipt: "/etc/pawl/worker-installed.json",
  runtime: "/run/pawl",
  /** Exists once the worker service has attached, until it stops. */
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
export function variablesIn(text: string): Record<string, string> {
  const lines = [...text.matchAll(/^[ \t]*(?:export )?(\w+)=(["']?)(.*?)\2[ \t\r]*$/gm)];
  return Object.fromEntries(lines.map(([, name = "", , value = ""]) => [name, value]));
}
