// Loads only the command group that a command line needs, because loading every group takes longer than running most commands.

import type { Command } from "commander";
import type { Context } from "../context.ts";

type Add = (program: Command, context: Context) => void;
type Group = { readonly names: readonly string[]; readonly load: () => Promise<Add> };

const groups: readonly Group[] = [
  { names: ["dev"], load: async () => (await import("../dev.ts")).addDev },
  { names: ["start"], load: async () => (await import("../start.ts")).addStart },
  { names: ["install", "uninstall"], load: async () => (await import("../commands/install.ts")).addInstall },
  { names: ["worker"], load: async () => (await import("../commands/worker.ts")).addWorker },
  { names: ["job"], load: async () => (await import("../commands/job.ts")).addJob },
  { names: ["apply"], load: async () => (await import("../commands/apply.ts")).addApply },
  { names: ["execution"], load: async () => (await import("../commands/execution.ts")).addExecution },
  { names: ["dead-letter"], load: async () => (await import("../commands/dead-letter.ts")).addDeadLetter },
  { names: ["group"], load: async () => (await import("../commands/group.ts")).addGroup },
  { names: ["alert"], load: async () => (await import("../commands/alert.ts")).addAlert },
  { names: ["inbox"], load: async () => (await import("../commands/inbox.ts")).addInbox },
  { names: ["schedule"], load: async () => (await import("../commands/schedule.ts")).addSchedule },
  { names: ["cluster"], load: async () => (await import("../commands/cluster.ts")).addCluster },
  { names: ["health"], load: async () => (await import("../commands/health.ts")).addHealth },
  { names: ["dashboard"], load: async () => (await import("../commands/dashboard.ts")).addDashboard },
  { names: ["top", "forecast"], load: async () => (await import("../commands/top-forecast.ts")).addInsight },
  { names: ["login", "logout", "password", "whoami"], load: async () => (await import("../commands/login.ts")).addLogin },
  { names: ["user"], load: async () => (await import("../commands/user.ts")).addUser },
  { names: ["access"], load: async () => (await import("../commands/access.ts")).addAccess },
  { names: ["token"], load: async () => (await import("../commands/token.ts")).addToken },
  { names: ["audit"], load: async () => (await import("../commands/audit.ts")).addAudit },
  { names: ["queue"], load: async () => (await import("../commands/queue.ts")).addQueue },
  { names: ["operation"], load: async () => (await import("../commands/operation.ts")).addOperation },
  { names: ["namespace"], load: async () => (await import("../commands/namespace.ts")).addNamespace },
  { names: ["secret"], load: async () => (await import("../commands/secret.ts")).addSecret },
  { names: ["calendar"], load: async () => (await import("../commands/calendar.ts")).addCalendar },
  { names: ["node"], load: async () => (await import("../commands/node.ts")).addNode },
  { names: ["backup"], load: async () => (await import("../commands/backup.ts")).addBackup },
  { names: ["bench"], load: async () => (await import("../commands/bench.ts")).addBench },
  { names: ["restore", "recover"], load: async () => (await import("../commands/recovery.ts")).addRecovery },
  { names: ["resync"], load: async () => (await import("../commands/resync.ts")).addResync },
  { names: ["kubernetes"], load: async () => (await import("../commands/kubernetes.ts")).addKubernetes },
  { names: ["licenses"], load: async () => (await import("../commands/licenses.ts")).addLicenses },
  { names: ["_simulate"], load: async () => (await import("../commands/simulate.ts")).addSimulate },
  { names: ["completion"], load: async () => (await import("../commands/completion.ts")).addCompletion },
];

export const commandNames: readonly string[] = [...groups.flatMap(({ names }) => names), "help", "_complete"];

/** Loads the group that contains the command `name`. If no group does, loads them all, for help and "did you mean". */
export async function addCommands(program: Command, context: Context, name: string): Promise<void> {
  if (["-V", "--version"].includes(name)) return;
  const named = groups.filter(({ names }) => names.includes(name));
  const needed = await Promise.all((named.length === 0 ? groups : named).map(({ load }) => load()));
  for (const add of needed) add(program, context);
}
