// `pawl cluster init`: creates or updates a cluster's folders, and prints the next steps.
// (I1) If the command is given the name, address or folder of a known cluster, it never creates a second cluster. This holds no matter
//      which directory it is run from.

import { existsSync, readdirSync, statSync } from "node:fs";
import { isIPv6 } from "node:net";
import { isAbsolute, join, resolve } from "node:path";
import type { Command } from "commander";
import { formatAddress, isLoopback, isUnspecified } from "../../base/address.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import { joinWithAnd, shellQuote } from "../../base/values.ts";
import { parseAddress } from "../../config/address.ts";
import { allKeys, isName, keys, nameExpected, type KeySpec } from "../../config/keys.ts";
import { pathFrom } from "../../config/paths.ts";
import { settingOf } from "../../config/settings.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { clusterNoteFile, readClusterNotes, writeClusterNote } from "../devfile.ts";
import { collect } from "../flags/job-fields.ts";
import { promptHidden } from "../auth/password-prompt.ts";
import { createFolder, defaultFolders, hasOtherProgram, readPlan, shownFolder, updateFolder } from "../install/cluster-folder.ts";
import {
  machineNamed,
  serversOf,
  sortByName,
  withAddress,
  withMachine,
  withoutMachine,
  type ClusterPlan,
  type PlannedMachine,
  type PlannedSettings,
  type SettingValue,
} from "../install/cluster-plan.ts";
import { Machine, ownProgram } from "../install/machine.ts";
import type { Io } from "../output.ts";
import { parseDays } from "./certs.ts";
import { loginOf } from "../../config/login.ts";
import { flagOf, shown } from "../../config/place.ts";

type Options = GlobalOptions &
  SettingFlags & {
    readonly name?: string;
    readonly out?: string;
    readonly shell?: boolean;
    readonly shellUser?: string;
    readonly httpAllowAddresses?: string;
    readonly emailUrl?: string;
    readonly emailFrom?: string;
    readonly apiPort?: string;
    readonly peerPort?: string;
    readonly days: string;
    readonly renew?: boolean;
    readonly replaceCa?: boolean;
    readonly add?: readonly string[];
    readonly move?: readonly string[];
    readonly remove?: readonly string[];
  };

type InitResult = {
  readonly status: string;
  readonly folder: string;
  readonly plan: ClusterPlan;
  /** The machines whose files changed. */
  readonly changed: readonly PlannedMachine[];
  readonly isChanged: boolean;
  readonly hasNewProgram: boolean;
};

const DEFAULTS = { name: "pawl", apiPort: 7500, peerPort: 7600 } as const;
const NO_PASSWORD = "--email-url has no password, and prompting needs a terminal; write 'smtp://user:password@host' in single quotes";
const EXAMPLE = "pawl cluster init web1=10.0.0.1 web2=10.0.0.2 web3=10.0.0.3";
const EXAMPLES = `
Examples:
  ${EXAMPLE}
  pawl cluster init here=127.0.0.1 --shell
  pawl cluster init --set history.retention_days=90
  pawl cluster init --add web4=10.0.0.4
  pawl cluster init --renew`;

export function addInit(cluster: Command, context: Context): void {
  cluster
    .command("init")
    .description("write or update each machine's folder of settings and certificates; `pawl cluster deploy` installs them")
    .argument("[machines...]", "NAME=ADDRESS for each machine")
    .option("--shell", "allow shell jobs; they run as the user pawl-jobs")
    .option("--shell-user <user>", "allow shell jobs, and run them as this user, who must exist on each machine")
    .option("--no-shell", "turn shell jobs off again")
    .option("--http-allow-addresses <networks>", "private networks that HTTP jobs may call, like 127.0.0.1/32,10.0.0.0/24")
    .option("--email-url <url>", "mail server, like smtp://user@mail.example.com:587; asks for the password (PAWL_EMAIL_URL)")
    .option("--email-from <address>", "sender address for emails (PAWL_EMAIL_FROM)")
    .option("--set <setting=value>", "change a setting on every machine; asks for a password that has no value; repeatable", collect)
    .option("--unset <setting>", "return a setting to its default; repeatable", collect)
    .option("--only <names>", "apply --set and --unset only to these machines, comma-separated")
    .option("--add <name=address>", "write a folder for a machine that joins the running cluster; repeatable", collect)
    .option("--move <name=address>", "rewrite a machine's folder for its new address; repeatable", collect)
    .option("--remove <name>", "delete a machine's folder, after `pawl cluster remove`; repeatable", collect)
    .option("--name <name>", `name of the cluster (default: ${DEFAULTS.name})`)
    .option("--out <folder>", "where to write the folders (default: ./NAME-cluster)")
    .option("--api-port <port>", `port for commands, applications and the dashboard (default: ${DEFAULTS.apiPort})`)
    .option("--peer-port <port>", `port for the other nodes (default: ${DEFAULTS.peerPort})`)
    .option("--days <n>", "how long the certificates are valid", "825")
    .option("--renew", "write new certificates into the folders")
    .option("--replace-ca", "create a new CA, and write its certificates into the folders")
    .addHelpText("after", EXAMPLES)
    .action((words: readonly string[], options: Options) => init(words, options, context));
}

async function init(words: readonly string[], options: Options, context: Context): Promise<void> {
  const { io } = context;
  const machines = parseMachines(words);
  if (options.name !== undefined && !isName(options.name)) throw new PawlError("invalid", `--name: expected ${nameExpected}`);
  const replaceCa = options.replaceCa === true;
  const renew = replaceCa || options.renew === true;
  const writing = { program: ownProgram(), days: parseDays(options.days), nowMs: io.system.wallMs(), renew, replaceCa };
  const folder = folderOf(options, machines, io);
  const before = readPlan(folder);
  if (before === undefined && writing.renew) throw new PawlError("config", `no cluster to renew in ${folder}; name its folder with --out`);
  if (before === undefined && (options.add ?? options.move ?? options.remove) !== undefined) {
    throw new PawlError("config", `no cluster to change in ${folder}; name its folder with --out`);
  }
  const named = await planOf(options, machines, before, io);
  if (before === undefined) rejectDuplicate(folder, named, io);
  else rejectMismatch(folder, before, named, io);
  const plan = await withSettings({ ...named, machines: changedMachines((before ?? named).machines, options) }, options, io);
  const hasNewProgram = hasOtherProgram(folder, plan, writing.program);
  if (before === undefined) await createFolder(folder, plan, writing);
  const changed = before === undefined ? plan.machines : await updateFolder(folder, before, plan, writing);
  remember(folder, plan, io);
  const isChanged = JSON.stringify(before) !== JSON.stringify(plan);
  const status = before === undefined ? "created" : writing.renew ? "renewed" : isChanged ? "updated" : "exists";
  const folders = plan.machines.map(({ id, host }) => ({ id, host, folder: join(folder, id) }));
  if (options.json === true) context.out.json({ status, name: plan.name, folder, servers: serversOf(plan), machines: folders });
  else printResult({ status, folder, plan, changed, isChanged, hasNewProgram }, options, context);
}

function parseMachines(words: readonly string[]): readonly PlannedMachine[] {
  const machines = words
    .flatMap((word) => word.split(","))
    .filter((word) => word !== "")
    .map(parseMachine);
  if (machines.length > limits.nodesMax) throw new PawlError("invalid", `a cluster can have up to ${limits.nodesMax} machines`);
  const values = machines.flatMap(({ id, host }) => [`the name ${id.toLowerCase()}`, `the address ${host}`]);
  const duplicate = values.find((value, at) => values.indexOf(value) !== at);
  if (duplicate !== undefined) throw new PawlError("invalid", `two machines have ${duplicate}; give each its own`);
  return reachable(machines);
}

function changedMachines(before: readonly PlannedMachine[], { add = [], move = [], remove = [] }: Options): readonly PlannedMachine[] {
  // Don't let one command remove and add the same name. The new machine would inherit the old one's certificate, which may be revoked.
  const both = add.map(parseMachine).find(({ id }) => remove.includes(id));
  if (both !== undefined) throw new PawlError("invalid", `to replace ${both.id}, use --remove and --add in separate commands`);
  const current: readonly PlannedMachine[] = before.map((machine) => {
    const { members: _, ...withoutMembers } = machine;
    return withoutMembers;
  });
  const kept = remove.reduce(withoutMachine, current);
  return reachable(add.map(parseMachine).reduce(withMachine, move.map(parseMachine).reduce(withAddress, kept)));
}

function reachable(machines: readonly PlannedMachine[]): readonly PlannedMachine[] {
  const local = machines.find(({ host }) => isLoopback(host));
  if (local === undefined || machines.length === 1) return machines;
  throw new PawlError("invalid", `other machines can't reach ${local.id} at ${local.host}; to try several nodes here, use \`pawl dev\``);
}

function parseMachine(word: string): PlannedMachine {
  const [, id, address = ""] = /^([^=]*)=\[?(.*?)\]?$/s.exec(word) ?? [];
  const refused = (why: string): PawlError => new PawlError("invalid", `${JSON.stringify(word)}: ${why}`);
  if (id === undefined) throw refused("expected NAME=ADDRESS, like web1=10.0.0.1");
  if (!isName(id)) throw refused(`a name must have ${nameExpected}`);
  // Each machine gets a folder named after it. With one of these endings, the folder could clash with a file next to it.
  if (/\.(pem|json|token)$/.test(id)) throw refused("a name can't end in .pem, .json or .token");
  if (parseAddress(address, 0) !== undefined) throw refused("leave out the port; to change the ports, use --api-port and --peer-port");
  const url = parseAddress(formatAddress({ host: address, port: 1 })) && URL.parse(`https://${isIPv6(address) ? `[${address}]` : address}`);
  if (!url || isUnspecified(address)) throw refused("expected the machine's IP address or host name after the =");
  return { id, host: url.hostname.replaceAll(/^\[|\]$/g, "") };
}

/** Picks the output folder. If --out isn't given, looks for a known cluster with the same name or machines (I1). */
function folderOf({ out, name }: Options, machines: readonly PlannedMachine[], { env }: Io): string {
  if (out !== undefined) return pathFrom(".", out);
  const notes = readClusterNotes(env);
  const hasMachine = ({ folder }: { folder: string }): boolean =>
    machines.every(({ host }) => readPlan(folder)?.machines.some((each) => each.host === host));
  const matches = name === undefined ? notes.filter(hasMachine) : [];
  if (matches.length > 1) throw new PawlError("config", `choose a cluster with --name: ${matches.map((note) => note.name).join(", ")}`);
  const note = matches[0] ?? notes.find((each) => each.name === (name ?? DEFAULTS.name));
  return note?.folder ?? resolve(`${name ?? DEFAULTS.name}-cluster`);
}

async function planOf(options: Options, given: readonly PlannedMachine[], before: ClusterPlan | undefined, io: Io): Promise<ClusterPlan> {
  const base = before ?? { ...DEFAULTS, machines: [] };
  const machines = given.length > 0 ? sortByName(given) : base.machines;
  if (machines.length === 0) throw new PawlError("invalid", `name the machines, like this: ${EXAMPLE}`);
  const apiPort = parsePort(options.apiPort, "--api-port") ?? base.apiPort;
  const peerPort = parsePort(options.peerPort, "--peer-port") ?? base.peerPort;
  if (apiPort === peerPort) throw new PawlError("invalid", "--api-port and --peer-port must differ");
  const sources = { toml: undefined, env: io.env, flags: { "email-url": options.emailUrl, "email-from": options.emailFrom } };
  const url = settingOf<string>(sources, keys.emailUrl)?.value;
  const emailFrom = settingOf<string>(sources, keys.emailFrom)?.value ?? before?.emailFrom;
  if (((url ?? before?.emailUrl) === undefined) !== (emailFrom === undefined)) {
    throw new PawlError("config", "sending email requires both --email-url and --email-from");
  }
  const emailUrl = url === undefined ? before?.emailUrl : await withPassword(new URL(url), io);
  const { settings } = before ?? {};
  return { name: options.name ?? base.name, machines, apiPort, peerPort, ...rightsOf(options, before), emailUrl, emailFrom, settings };
}

/**
 * Reads the flags that control what jobs may do, such as run shell commands. The equivalent environment variables are ignored, because they
 * configure only the local machine.
 */
function rightsOf(options: Options, before: ClusterPlan | undefined): Pick<ClusterPlan, "shell" | "shellUser" | "allowAddresses"> {
  const flags = { "shell-user": options.shellUser, "http-allow-addresses": options.httpAllowAddresses };
  const sources = { toml: undefined, env: {}, flags };
  const user = settingOf<string>(sources, keys.shellUser)?.value;
  return {
    shell: options.shell ?? (user !== undefined || before?.shell === true),
    shellUser: user ?? before?.shellUser,
    allowAddresses: settingOf<readonly string[]>(sources, keys.allowAddresses)?.value ?? before?.allowAddresses,
  };
}

/** The service runs unprivileged, so it can't listen on ports below 1024. */
function parsePort(text: string | undefined, flag: string): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= 1024 && Number(text) <= 65_535) return Number(text);
  throw new PawlError("invalid", `${flag}: expected a port from 1024 to 65535, got ${JSON.stringify(text)}`);
}

/** Prompts for the password if the URL lacks one. That keeps it out of the shell history, and the user needn't escape it. */
async function withPassword(url: URL, io: Io): Promise<string> {
  if (url.username === "" || url.password !== "") return url.href;
  const password = await promptHidden(io, `Password for ${url.hostname}: `);
  if (password === undefined) throw new PawlError("config", NO_PASSWORD);
  url.password = encodeURIComponent(password);
  return url.href;
}

function rejectDuplicate(folder: string, plan: ClusterPlan, { env }: Io): void {
  const servers = serversOf(plan);
  const hostsOf = (urls: readonly string[]): readonly string[] => urls.map((url) => URL.parse(url)?.hostname ?? "");
  const known = readClusterNotes(env).find(
    (note) => note.name === plan.name || hostsOf(note.servers).some((host) => hostsOf(servers).includes(host)),
  );
  if (known !== undefined) {
    const where = readPlan(known.folder) === undefined ? "which is gone; if you moved it, name it with --out" : "so use that";
    const restartHint = `To start over with a new cluster, delete ${clusterNoteFile(env, known.name)}`;
    throw new PawlError("exists", `the cluster ${known.name} was already set up in ${known.folder}, ${where}. ${restartHint}`);
  }
  if (existsSync(folder) && (!statSync(folder).isDirectory() || readdirSync(folder).length > 0)) {
    throw new PawlError("config", `${folder} already exists; name a new folder with --out`);
  }
}

function rejectMismatch(folder: string, before: ClusterPlan, plan: ClusterPlan, { env }: Io): void {
  const describe = ({ name, machines, apiPort, peerPort }: ClusterPlan): string =>
    `${name} (${machines.map(({ id, host }) => `${id}=${host}`).join(" ")}, ports ${apiPort} and ${peerPort})`;
  if (describe(before) === describe(plan)) return;
  const hints = [
    "To change its machines, use --add, --move or --remove",
    "For a separate cluster, choose another --name",
    `If no machine is installed yet, you can start over: delete the folder and ${clusterNoteFile(env, before.name)}`,
  ];
  throw new PawlError("exists", `${folder} already holds the cluster ${describe(before)}. ${hints.join(". ")}`);
}

function remember(folder: string, plan: ClusterPlan, { env, stderr }: Io): void {
  const files = { tokenFile: join(folder, "admin.token"), caFile: join(folder, "ca.pem") };
  try {
    writeClusterNote(env, { name: plan.name, folder, servers: serversOf(plan), ...files });
  } catch (error) {
    stderr.write(`warning: commands will need --server, --token-file and --ca-file to find this cluster (${messageOf(error)})\n`);
  }
}

function titleOf({ status, plan, changed, hasNewProgram }: InitResult, { add, move, remove, replaceCa }: Options, shown: string): string {
  if (status === "created") return `Created the cluster ${plan.name} in ${shown}/.`;
  const names = joinWithAnd(changed.map(({ id }) => id));
  const sentences = (remove ?? []).map((id) => `Deleted the folder of ${id}. If it's still a member, run \`pawl cluster remove ${id}\`.`);
  if (replaceCa === true) sentences.push(`Created a new CA. First give ${shown}/ca.pem, which has both CAs, to your workers and clients.`);
  else if (status === "renewed") sentences.push(`Renewed the certificates in ${shown}/.`);
  else if (names !== "" && (add ?? move ?? remove) !== undefined) sentences.push(`Updated the member list in ${shown}/.`);
  else if (names !== "")
    sentences.push(`${status === "updated" ? "Changed the settings" : "Updated the folders"} of ${names} in ${shown}/.`);
  if (hasNewProgram) sentences.push(`Replaced the executable in ${shown}/ with this build of Pawl, which the machines will then run.`);
  return sentences.join("\n");
}

function printResult(result: InitResult, options: Options, { io, out }: Context): void {
  const { status, folder, plan, isChanged, hasNewProgram } = result;
  const { machines } = plan;
  const shown = shownFolder(folder);
  const title = titleOf(result, options, shown);
  const argument = defaultFolders(io.env).join() === folder ? "" : ` ${shellQuote(shown)}`;
  if (title === "") {
    out.line(`The cluster ${plan.name} already exists in ${shown}/, and nothing changed there.`);
    return out.line(`\`pawl cluster deploy${argument} --dry-run\` shows whether its machines are up to date.`);
  }
  const { addresses, program } = new Machine();
  const [local] = machines.filter(({ host }) => machines.length === 1 && (isLoopback(host) || addresses.includes(host)));
  if (local !== undefined && !hasNewProgram && options.replaceCa !== true) {
    const from = shellQuote(join(shown, local.id));
    const flag = status === "renewed" && !isChanged ? " --certificates" : "";
    out.line(`${title} Install it:\n  sudo ${program.isPacked ? `${from}/` : ""}pawl install --from ${from}${flag}`);
  } else {
    out.line(`${title} To install ${status === "created" ? "it" : "the change"}:\n  pawl cluster deploy${argument}`);
    const needsPawl = !program.isPacked && (status === "created" || options.add !== undefined);
    if (needsPawl) out.line("Each machine needs Pawl. If you run this with the single executable, the folders contain it.");
  }
  if (status !== "created") return;
  if (machines.length === 2) out.line("warning: two machines stop working when either one fails; three survive the loss of one.");
  out.line(`Keep ${shown}/ private and back it up: it holds the admin token and the key that signs certificates.`);
}

// Handles `--set`, `--unset` and `--only` for `pawl cluster init`. Values are validated the same way as on a node.

type SettingFlags = { readonly set?: readonly string[]; readonly unset?: readonly string[]; readonly only?: string };

// oxfmt-ignore
/** Settings that must be changed with a dedicated flag instead of --set. */
const DEDICATED_FLAGS: ReadonlyMap<KeySpec, string> = new Map([
  [keys.clusterName, "--name"], [keys.apiListen, "--api-port"], [keys.peerListen, "--peer-port"], [keys.join, "--add"],
  [keys.members, "--add"], [keys.shellEnabled, "--shell or --no-shell"], [keys.shellUser, "--shell-user"],
  [keys.allowAddresses, "--http-allow-addresses"], [keys.emailUrl, "--email-url"], [keys.emailFrom, "--email-from"],
]);
const FIXED: readonly KeySpec[] = [keys.nodeId, keys.dataDir, keys.adminTokenFile, keys.shards, keys.plugins];

/** Without `--only`, a change also clears per-machine overrides, so it applies everywhere. */
async function withSettings(plan: ClusterPlan, { set = [], unset = [], only }: SettingFlags, io: Io): Promise<ClusterPlan> {
  const chosen = only?.split(",").map((id) => machineNamed(id.trim(), plan.machines));
  if (chosen !== undefined && set.length + unset.length === 0) throw new PawlError("invalid", "--only needs --set or --unset");
  const given: Record<string, SettingValue> = {};
  for (const word of set) {
    const [, path = "", typed] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const key = findKey(path, "--set");
    const text = typed ?? (key.isSecret === true ? await promptHidden(io, `${path}: `) : undefined);
    if (text === undefined) throw new PawlError("invalid", `--set ${path} needs a value, like ${path}=${key.example}`);
    given[path] = valueOf(key, text);
  }
  const both = unset.find((path) => Object.hasOwn(given, path));
  if (both !== undefined) throw new PawlError("invalid", `${both} is in both --set and --unset; give only one`);
  const paths = [...unset.map((path) => findKey(path, "--unset").path), ...Object.keys(given)];
  const changed = (before: PlannedSettings = {}, added: PlannedSettings = {}): PlannedSettings | undefined => {
    const kept = Object.entries(before).filter(([path]) => path in added || !paths.includes(path));
    const after = { ...Object.fromEntries(kept), ...added };
    return Object.keys(after).length === 0 ? undefined : after;
  };
  if (chosen === undefined) {
    const machines = plan.machines.map((each) => ({ ...each, settings: changed(each.settings) }));
    return validateOidc({ ...plan, machines, settings: changed(plan.settings, given) }, paths);
  }
  const shared = unset.find((path) => plan.settings?.[path] !== undefined && chosen.some((each) => each.settings?.[path] === undefined));
  if (shared !== undefined) {
    throw new PawlError("invalid", `${shared} is set for all machines; unset it without --only, or use --set to give these another value`);
  }
  const machines = plan.machines.map((each) => (chosen.includes(each) ? { ...each, settings: changed(each.settings, given) } : each));
  return validateOidc({ ...plan, machines }, paths);
}

/** The OIDC settings depend on each other, so they are validated together. */
function validateOidc(plan: ClusterPlan, changed: readonly string[]): ClusterPlan {
  const together = [keys.loginIssuer, keys.loginClientId, keys.loginDashboardUrl, keys.alertsDashboardUrl].map(({ path }) => path);
  if (!together.some((path) => changed.includes(path))) return plan;
  for (const { settings } of plan.machines) {
    const all = { ...plan.settings, ...settings };
    const flags = Object.fromEntries(together.map((path) => [flagOf(path).slice(2), all[path]?.toString()]));
    try {
      loginOf({ toml: undefined, env: {}, flags }, ({ value }) => value);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      throw new PawlError("invalid", `${error.field} is required for company login; set it with --set in the same command`);
    }
  }
  return plan;
}

function findKey(path: string, flag: string): KeySpec {
  const key = allKeys.find((each) => each.path === path);
  if (key === undefined) {
    // Print only the name: if the equals sign was forgotten, the rest may be a password.
    const name = shown(/^[\w.-]*/.exec(path)?.[0]);
    throw new PawlError("invalid", `${flag}: expected a setting like worker.slots, got ${name}; docs/settings.md lists them`);
  }
  if (DEDICATED_FLAGS.has(key)) throw new PawlError("invalid", `${flag}: for ${path}, use ${DEDICATED_FLAGS.get(key)}`);
  if (FIXED.includes(key)) throw new PawlError("invalid", `${flag} can't change ${path}; edit pawl.toml in each machine's folder`);
  return key;
}

function valueOf(key: KeySpec, text: string): SettingValue {
  const invalidValue = (why: string): PawlError => new PawlError("invalid", `--set ${key.path}: ${why}`);
  // Neither our TOML writer nor the environment file supports these characters.
  if (/\p{Cc}/u.test(text)) throw invalidValue("the value contains a control character");
  if (key.isSecret === true && text.includes("'")) throw invalidValue("the value can't contain a single quote");
  if (key.expected === "a path" && !isAbsolute(text)) throw invalidValue(`expected an absolute path on the machines, got ${shown(text)}`);
  const flag = flagOf(key.path);
  try {
    const flags = { [flag.slice(2)]: text };
    return settingOf<SettingValue>({ toml: undefined, env: {}, flags }, { ...key, isEnvOnly: undefined })?.value ?? text;
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    throw invalidValue(error.message.replace(`${flag}: `, "").replace(`use ${flag} `, `use ${key.path}=`));
  }
}
