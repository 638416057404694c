// `pawl install` and `pawl uninstall`: shows the plan for this machine's service, asks for confirmation and applies it.
// (S1) Nothing changes until the user confirms or passes --yes.

import { Option, type Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { version } from "../../base/version.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { promptVisible } from "../auth/password-prompt.ts";
import { managers, places } from "../install/service.ts";
import { checkManifestOptions, type ManifestOptions } from "../install/kubernetes.ts";
import { Machine } from "../install/machine.ts";
import {
  commandStep,
  kinds,
  nodeSetupOf,
  planInstall,
  requireManager,
  serviceFileFor,
  type InstallStep,
  type Kind,
  type Plan,
} from "../install/plan.ts";
import { installFrom } from "./install-from.ts";
import { limits } from "../../limits.ts";

export type InstallOptions = GlobalOptions & ManifestOptions & { readonly for?: string; readonly print?: boolean; readonly yes?: boolean };
type FolderOptions = { readonly from?: string; readonly certificates?: boolean; readonly describe?: boolean };
type UninstallOptions = GlobalOptions & { readonly purge?: boolean; readonly yes?: boolean };

const tools = ["grafana", "prometheus"] as const;

export function addInstall(program: Command, context: Context): void {
  program
    .command("install")
    .description("install a node as a service, or write monitoring files; shows the service's plan and asks first")
    .option("--from <folder>", "install this machine's folder from `pawl cluster init` and start the service, without asking")
    .option("--certificates", "with --from: install only the folder's certificates, without a restart")
    .option("--for <what>", `${[...kinds, ...tools].join(", ")}; detected by default`)
    .option("--image <name>", "for kubernetes: Pawl's image")
    .option("--members <count>", "for kubernetes: 1, 3 (the default) or 5")
    .option("--namespace <name>", "for kubernetes: the Kubernetes namespace; kubectl's by default")
    .option("--print", "only print the file; for prometheus, the alert rules")
    .option("--yes", "don't ask for confirmation")
    .addOption(new Option("--describe", "print the version and the state version, for `pawl cluster deploy`").hideHelp())
    .action(async (_: unknown, command: Command) => {
      const { from, ...options } = command.optsWithGlobals<InstallOptions & FolderOptions>();
      if (options.describe === true) return context.out.line(`${version} ${(await import("../../jobs/versions.ts")).maxStateVersion}`);
      if (from === undefined && options.certificates === true) throw new PawlError("invalid", "--certificates needs --from");
      checkManifestOptions(options, options.for === "kubernetes");
      const machine = new Machine();
      const tool = tools.find((name) => name === options.for);
      if (tool !== undefined) {
        const { installMonitoring } = await import("./install-monitoring.ts");
        return installMonitoring(tool, command.optsWithGlobals(), context, machine);
      }
      if (from === undefined) return install(options, context, machine);
      return installFrom(
        options.for === undefined ? requireManager(machine) : kindNamed(options.for),
        { ...options, from },
        context,
        machine,
      );
    });
  program
    .command("uninstall")
    .description("stop and remove the service; shows the plan and asks first")
    .option("--purge", "also delete its settings, keys and data, its user and the executable")
    .option("--yes", "don't ask for confirmation")
    .action((options: UninstallOptions) => uninstall(options, context, new Machine()));
}

export async function uninstall(options: UninstallOptions, context: Pick<Context, "io" | "out">, machine: Machine): Promise<void> {
  const { out } = context;
  const { steps, kept } = planUninstall(machine, options.purge === true);
  if (steps.length > 0) {
    if (options.json !== true) for (const line of ["This will:", ...steps.map(({ what }) => `  - ${what}`)]) out.line(line);
    await confirmPlan({ needsRoot: true }, options, context, machine);
    for (const step of steps) step.run();
  }
  if (options.json === true) return out.json({ done: steps.map(({ what }) => what), left: kept });
  out.line(`${steps.length > 0 ? "Done." : "No service is installed."}${kept.length > 0 ? ` Kept: ${kept.join(", ")}` : ""}`);
}

export async function install(options: InstallOptions, context: Pick<Context, "io" | "out">, machine: Machine): Promise<void> {
  const { out } = context;
  const kind = options.for === undefined ? requireManager(machine) : kindNamed(options.for);
  if (options.print === true) return out.line(serviceFileFor(kind, nodeSetupOf(machine), options).text.trimEnd());
  const plan = planInstall(kind, machine, options);
  const { form, steps, left } = plan;
  if (options.json !== true) printPlan(plan, context);
  if (steps.length > 0) {
    await confirmPlan(plan, options, context, machine);
    for (const step of steps) step.run();
  }
  const next = nextSteps(plan);
  if (options.json === true) return out.json({ file: form.file, done: steps.map(({ what }) => what), left, next });
  out.line(steps.length > 0 ? "Done. Next:" : "Already installed. Next:");
  for (const line of next) out.line(`  ${line}`);
}

function kindNamed(name: string): Kind {
  const found = kinds.find((kind) => kind === name);
  const expected = [...kinds, ...tools].join(", ");
  if (found === undefined) throw new PawlError("invalid", `--for: expected ${expected}, got ${JSON.stringify(name)}`);
  return found;
}

function printPlan({ form, steps, left }: Plan, { out }: Pick<Context, "out">): void {
  out.line(out.paint("bold", form.file));
  for (const line of form.text.trimEnd().split("\n")) out.line(`  ${line}`);
  out.line();
  for (const line of left) out.line(line);
  if (steps.length > 0) out.line("This will:");
  for (const { what } of steps) out.line(`  - ${what}`);
}

/** Throws if the user doesn't confirm (S1), or if the plan needs root and the user isn't root. */
async function confirmPlan(
  { needsRoot }: Pick<Plan, "needsRoot">,
  { yes }: InstallOptions,
  { io }: Pick<Context, "io">,
  machine: Machine,
): Promise<void> {
  if (needsRoot && !machine.isRoot) throw new PawlError("forbidden", "nothing was changed: this needs root; run it again with sudo");
  if (yes === true) return;
  const answer = await promptVisible(io, "Continue? [y/N] ");
  if (answer === undefined) throw new PawlError("conflict", "nothing was changed; to do this, run it again with --yes");
  if (!/^y(es)?$/i.test(answer.trim())) throw new PawlError("conflict", "nothing was changed");
}

function nextSteps({ form, steps, needsRoot }: Plan): readonly string[] {
  const isNew = needsRoot && steps.some(({ what }) => what.includes(places.settings));
  return isNew ? [...form.next, "pawl cluster status"] : form.next;
}

// Plans what `pawl uninstall` removes. The account that runs shell jobs is always kept, because its files hold job results.

const PAWL_PATHS = ["/etc/pawl", places.data, places.workerState, "/var/log/pawl", `${places.unit}.d`, "/etc/conf.d/pawl"];

/** `purge` also removes the settings, keys, data, executable and the node's user account. `kept` lists the paths that remain. */
export function planUninstall(
  machine: Machine,
  purge: boolean,
): { readonly steps: readonly InstallStep[]; readonly kept: readonly string[] } {
  const deletion = (path: string): InstallStep => ({ what: `delete ${path}`, run: () => machine.remove(path) });
  const commands = (all: readonly (readonly string[])[]): InstallStep[] =>
    all.map((argv) => commandStep(machine, argv, limits.workerGraceMaxMs));
  const installed = Object.values(managers).filter(({ file }) => machine.has(file));
  const service = installed.flatMap(({ file, disable, forget }) => [...commands(disable), deletion(file), ...commands(forget)]);
  const files = [...PAWL_PATHS.filter((path) => machine.has(path)), ...(machine.hasFile(places.program) ? [places.program] : [])];
  const jobFiles = machine.has(places.jobsHome) ? [places.jobsHome] : [];
  if (!purge) return { steps: service, kept: [...files, ...jobFiles] };
  const user = machine.hasUser(places.user) ? [[machine.has("/usr/sbin/userdel") ? "userdel" : "deluser", places.user]] : [];
  // Keep symlink targets, which may contain files that aren't Pawl's.
  const linked = files.flatMap((path) => machine.targetOf(path) ?? []);
  return { steps: [...service, ...commands(user), ...files.map(deletion)], kept: [...linked, ...jobFiles] };
}
