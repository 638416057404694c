// Plans the changes that `pawl install --from` makes to a machine, given a folder from `pawl cluster init`.
// (R1) All checks run before the first change.
// (R2) A receipt records the hashes of the installed files. A file is replaced only if its hash still matches, so local edits survive.
// (R3) The receipt is marked as pending until the service has started. This lets the next run complete an interrupted install.
// (R4) Until a node has stored a membership, it takes its voters from its settings. So a founder's settings get a different set of members
//      only once that can no longer change who votes.

import { createHash, X509Certificate } from "node:crypto";
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { makeTemporaryFolder } from "../../base/temporary.ts";
import { orElse } from "../../base/values.ts";
import { readAdminToken } from "../../config/admin-token.ts";
import { apiUrlsOf, loadConfig, shellUserOf, type Config } from "../../config/config.ts";
import { checkIdentity, hasJoined } from "../../config/identity.ts";
import { checkCertificates, hangsOn } from "../../net/certificatecheck.ts";
import { loadTls, type TlsMaterial } from "../../net/certificates.ts";
import { FOUNDERS_FILE, INSTALLED_FILES, SERVERS_FILE } from "./cluster-plan.ts";
import { fileChange, hasSameIds, memberEntries, withEntries, type FileChange } from "./file-changes.ts";
import { managers, parseEnvFile, places, type ManagerKind, type ServiceFile } from "./service.ts";
import type { Machine } from "./machine.ts";
import { commandStep, programSteps, refuseWorker, serviceFileFor, UNUSABLE_PATH, userSteps, type InstallStep } from "./plan.ts";

export type MachineFolder = {
  readonly path: string;
  readonly config: Config;
  readonly tls: TlsMaterial;
  readonly token: string;
  readonly server: string;
  /** The URLs of the machines that are now in the cluster. Set if the member list in the settings may be out of date. */
  readonly servers: readonly string[];
  /** The members that start the cluster, as opposed to those that join it later. */
  readonly founders: readonly string[];
  readonly jobsUser: string | undefined;
};

export type FolderPlan = {
  readonly steps: readonly InstallStep[];
  readonly left: readonly string[];
  /** "restart" if files that the service reads at startup have changed. Undefined if the service is running and up to date. */
  readonly start: "start" | "restart" | undefined;
  readonly hasNewCertificates: boolean;
  readonly hasNewMembers?: boolean;
  readonly isFirst: boolean;
  /** To be called once the service has started. */
  finish(): void;
};

/** Asks the cluster whether the node's membership no longer depends on its settings, which list `ids` (R4). */
export type IsSettled = (ids: readonly string[]) => Promise<boolean>;

export type WantedFile = Pick<ServiceFile, "file" | "text" | "mode">;
type Receipt = Readonly<Record<string, string>>;

export const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n?/g;
const TLS = `${places.data}/tls`;
const MEMBERS_KEPT = "Kept the earlier member list. Install this folder again after `pawl cluster add` or `pawl cluster remove`.";
const PURGE_HINT = "To replace it and delete its data, run `sudo pawl uninstall --purge` first";

export function readFolder(path: string, nowMs: number): MachineFolder {
  if (existsSync(join(path, "ca-key.pem"))) {
    throw new PawlError("config", `--from: ${path} is the whole cluster's folder; use this machine's folder inside it`);
  }
  const missing = INSTALLED_FILES.find((name) => !existsSync(join(path, name)));
  if (missing !== undefined) {
    throw new PawlError("config", `--from: ${join(path, missing)} is missing; use a machine's folder from \`pawl cluster init\``);
  }
  const tls = loadTls(path) as TlsMaterial;
  const tokenFile = join(path, "admin.token");
  const sources = { file: join(path, "pawl.toml"), flags: {}, env: parseEnvFile(readFileSync(join(path, "environment"), "utf8")) };
  const linesOf = (name: string): string[] | undefined =>
    existsSync(join(path, name)) ? (readFileSync(join(path, name), "utf8").match(/\S+/g) ?? undefined) : undefined;
  const servers = linesOf(SERVERS_FILE)?.filter((line) => URL.canParse(line)) ?? [];
  // Validate the settings as a node would, but override the data directory and disable shell jobs, as neither is set up yet.
  const dataDir = makeTemporaryFolder("pawl-install-");
  try {
    symlinkSync(path, join(dataDir, "tls"));
    const config = loadConfig({ ...sources, flags: { "data-dir": dataDir, "auth-admin-token-file": tokenFile, "shell-enabled": "false" } });
    checkCertificates(path, tls, { cluster: config.cluster.name, node: config.node.id }, nowMs);
    const token = readAdminToken(tokenFile);
    const founders = linesOf(FOUNDERS_FILE) ?? config.cluster.members.map(({ id }) => id);
    return { path, config, tls, token, server: apiUrlsOf(sources, true).own, servers, founders, jobsUser: shellUserOf(sources) };
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

/** An edited service keeps its stop timeout, because 0.5.0 left that to its users. Changing it would be a conflict (R2). */
export function formFor(kind: ManagerKind, { jobsUser, config }: MachineFolder, machine: Machine): ServiceFile {
  const { program } = machine;
  const setup = { ...program, ...(program.isPacked && { argv: [places.program] }), jobsUser, backupFolders: config.backup?.folders };
  const usual = serviceFileFor(kind, setup);
  const wanted = serviceFileFor(kind, { ...setup, graceMs: config.worker.graceMs });
  // Only root can read the receipt, but anyone can print the service.
  const conflicts = (form: ServiceFile): boolean =>
    orElse(() => changeOf(form, readReceipt(machine, places.receipt), machine).kind === "conflict", false);
  return conflicts(wanted) && !conflicts(usual) ? usual : wanted;
}

/** Runs all checks and returns the steps, without changing anything (R1). */
export async function planFrom(kind: ManagerKind, folder: MachineFolder, machine: Machine, isSettled?: IsSettled): Promise<FolderPlan> {
  refuseWorker(machine);
  const receipt = readReceipt(machine, places.receipt);
  await checkMachineMatches(folder, machine, receipt === undefined);
  const manager = managers[kind];
  const readText = (name: string): string => readFileSync(join(folder.path, name), "utf8");
  const settings = await withSafeMembers(readText("pawl.toml"), folder, machine, isSettled);
  const left = settings === readText("pawl.toml") ? [] : [MEMBERS_KEPT];
  const wanted = [
    { file: places.settings, text: settings, mode: 0o644 },
    { file: places.environment, text: readText("environment"), mode: 0o600 },
    { file: places.token, text: readText("admin.token"), mode: 0o600 },
    formFor(kind, folder, machine),
  ];
  const certificates = certificateSteps(folder, machine, left);
  const files = wanted.flatMap((each) => fileSteps(each, receipt, machine, left));
  const hashes = Object.fromEntries(wanted.map(({ file, text }) => [file, hashOf(text)]));
  const changes = new Set(wanted.map((each) => changeOf(each, receipt, machine).kind));
  const isChanged = changes.has("restart") || receipt?.["pending"] !== undefined;
  const isRunning = machine.ask(manager.isRunning) !== undefined;
  const start = isRunning ? (isChanged ? "restart" : undefined) : "start";
  const isFirst = receipt === undefined || receipt["pending"] === "install";
  const record = (pending?: string): void =>
    machine.replace(places.receipt, `${JSON.stringify({ ...hashes, pending }, undefined, 2)}\n`, 0o600);
  const recording = { what: `write ${places.receipt}`, run: () => record(isFirst ? "install" : "restart") };
  const accounts = [
    ...accountSteps(folder.jobsUser, machine, "shell.user"),
    ...backupFolderSteps(folder.config.backup?.folders ?? [], machine),
  ];
  const steps = [...executableSteps(machine, receipt, left), ...accounts, ...certificates, ...files];
  if (start !== undefined) steps.push(recording);
  const hasNewMembers = changes.has("members");
  return { steps, left, start, hasNewCertificates: certificates.length > 0, hasNewMembers, isFirst, finish: () => record() };
}

/** Returns the settings with the members that the node may list now (R4). Their addresses are always updated. */
async function withSafeMembers(text: string, folder: MachineFolder, machine: Machine, isSettled?: IsSettled): Promise<string> {
  if (folder.config.cluster.join || hasJoined(machine.at(places.data))) return text;
  const wanted = memberEntries(text);
  const installed = memberEntries(machine.has(`${places.data}/identity.json`) ? (machine.read(places.settings) ?? "") : "");
  const ids = installed.size > 0 ? [...installed.keys()] : folder.founders;
  if (hasSameIds(ids, [...wanted.keys()]) || (await isSettled?.(ids)) === true) return text;
  const entries = ids.flatMap((id) => wanted.get(id) ?? installed.get(id) ?? []);
  return withEntries(text, entries);
}

/** Installs only the certificates, so a running node is never restarted. */
export async function planCertificates(kind: ManagerKind, folder: MachineFolder, machine: Machine): Promise<FolderPlan> {
  refuseWorker(machine);
  if (!machine.has(managers[kind].file)) throw new PawlError("conflict", "no node is installed here; run this without --certificates");
  await checkMachineMatches(folder, machine, false);
  const left: string[] = [];
  const steps = certificateSteps(folder, machine, left);
  // Start the service if it is down, since an expired certificate may have kept it from starting.
  const start = machine.ask(managers[kind].isRunning) === undefined ? "start" : undefined;
  return { steps, left, start, hasNewCertificates: steps.length > 0, isFirst: false, finish: () => undefined };
}

async function checkMachineMatches(
  { path, config: { node, cluster }, tls }: MachineFolder,
  machine: Machine,
  isNew: boolean,
): Promise<void> {
  const host = cluster.members.find(({ id }) => id === node.id)?.peer.host ?? "";
  if (!(await machine.isAt(host))) {
    const isHere = await Promise.all(cluster.members.map(({ peer }) => machine.isAt(peer.host)));
    const own = cluster.members[isHere.indexOf(true)]?.id;
    const here = own === undefined ? `has ${machine.addresses.join(", ") || "no network address"}` : `is ${own}; install that folder here`;
    throw new PawlError("conflict", `${path} is for ${node.id} at ${host}, but this machine ${here}`);
  }
  try {
    checkIdentity(machine.at(places.data), cluster.name, node.id);
  } catch (error) {
    throw error instanceof PawlError ? new PawlError("conflict", `${error.message}. ${PURGE_HINT}`, { cause: error }) : error;
  }
  const trusted = machine.read(`${TLS}/ca.pem`);
  const isOtherCluster =
    trusted === undefined ? isNew && machine.has(`${places.data}/identity.json`) : !hangsOn(trusted, new X509Certificate(tls.cert));
  if (isOtherCluster) throw new PawlError("conflict", `this machine belongs to a different cluster than ${path}. ${PURGE_HINT}`);
}

export function readReceipt(machine: Machine, file: string): Receipt | undefined {
  const text = machine.read(file);
  try {
    return text === undefined ? undefined : { ...(JSON.parse(text) as Receipt) };
  } catch (error) {
    throw new PawlError("conflict", `${file} is damaged; delete it and run this again`, { cause: error });
  }
}

export function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

export function writeStep(machine: Machine, { file, text, mode }: WantedFile): InstallStep {
  const run = (): void => {
    machine.makeFolder("/etc/pawl", 0o755);
    machine.replace(file, text, mode);
  };
  return { what: `write ${file}`, run };
}

/** Never overwrites local edits (R2). */
export function fileSteps(wanted: WantedFile, receipt: Receipt | undefined, machine: Machine, left: string[]): readonly InstallStep[] {
  const { kind, text } = changeOf(wanted, receipt, machine);
  if (kind === "conflict") throw editConflict(wanted.file);
  if (text !== wanted.text) left.push(`Kept your changes to ${wanted.file}.`);
  return text === machine.read(wanted.file) ? [] : [writeStep(machine, { ...wanted, text })];
}

function changeOf({ file, text }: WantedFile, receipt: Receipt | undefined, machine: Machine): FileChange {
  return fileChange(text, machine.read(file), (each) => hashOf(each) === receipt?.[file]);
}

export function editConflict(file: string): PawlError {
  return new PawlError("conflict", `${file} has changes that installing would overwrite; move it away and run this again`);
}

export function isNewerCertificate(installed: string | undefined, wanted: string): boolean {
  const issuedAtMs = (text: string): number => Date.parse(new X509Certificate(text).validFrom);
  return installed?.includes("-----END CERTIFICATE-----") === true && issuedAtMs(installed) > issuedAtMs(wanted);
}

/** Returns the steps that install the folder's certificates, or no steps if the machine already has a newer certificate. */
function certificateSteps({ tls }: MachineFolder, machine: Machine, left: string[]): readonly InstallStep[] {
  if (isNewerCertificate(machine.read(`${TLS}/node.pem`), tls.cert)) {
    left.push(`Kept the certificate in ${TLS}, which is newer than the folder's.`);
    return [];
  }
  // Keep the machine's CA file: during a CA rotation it contains both the old and the new CA.
  const ca = machine.read(`${TLS}/ca.pem`) ?? tls.ca;
  const files = [
    { file: `${TLS}/ca.pem`, text: ca, mode: 0o644 },
    // The node's user could have replaced ca.pem with a link to a secret file. This copy is world-readable, so include only the certificate
    // blocks.
    { file: places.authority, text: ca.match(CERTIFICATE)?.join("") ?? "", mode: 0o644 },
    { file: `${TLS}/node-key.pem`, text: tls.key, mode: 0o600 },
    { file: `${TLS}/node.pem`, text: tls.cert, mode: 0o644 },
  ];
  const folder = machine.has(TLS) ? [] : [{ what: `create ${TLS}`, run: () => machine.makeFolder(TLS, 0o700) }];
  return [...folder, ...files.filter(({ file, text }) => machine.read(file) !== text).map((each) => writeStep(machine, each))];
}

/** Returns the steps that install the program. An existing copy is never replaced, because upgrades have their own procedure. */
export function executableSteps(machine: Machine, receipt: Receipt | undefined, left: string[]): readonly InstallStep[] {
  const { program } = places;
  if (!machine.program.isPacked) return programSteps(machine);
  if (!machine.has(program)) return [{ what: `copy this program to ${program}`, run: () => machine.copyProgram(program) }];
  if (machine.isThisProgram(program)) return [];
  if (receipt === undefined) throw new PawlError("conflict", `${program} is a different build of Pawl; remove it and run this again`);
  left.push(`Kept ${program}, which differs from this program. To upgrade, replace it and restart the service.`);
  return [];
}

/** Returns the steps that create the user accounts. If `jobsUser` doesn't exist, the error names the option in `setting`. */
export function accountSteps(jobsUser: string | undefined, machine: Machine, setting: string): readonly InstallStep[] {
  const { user, data, jobsHome } = places;
  if (jobsUser !== places.jobsUser) {
    if (jobsUser === undefined || machine.hasUser(jobsUser)) return userSteps(machine, user, data);
    throw new PawlError("config", `${setting}: this machine has no user ${jobsUser}; create it and run this again`);
  }
  const makeHome = ["install", "-d", "-m", "750", "-o", jobsUser, "-g", jobsUser, jobsHome];
  const home = machine.has(jobsHome) ? [] : [commandStep(machine, makeHome)];
  return [...userSteps(machine, user, data), ...userSteps(machine, jobsUser, jobsHome), ...home];
}

// Prepares the folders in `backup.folders` for the service.

/** An existing folder keeps its owner, because other programs may use it too. */
function backupFolderSteps(folders: readonly string[], machine: Machine): readonly InstallStep[] {
  const unusable = folders.find((folder) => UNUSABLE_PATH.test(`${folder}/`) || !/^[\w./+@-]+$/.test(folder));
  if (unusable !== undefined) {
    const why = "it is in a home or temporary folder, or has special characters";
    throw new PawlError("config", `backup.folders: a service can't use ${unusable}, because ${why}; use one like /var/backups/pawl`);
  }
  const missing = folders.filter((folder) => !machine.has(folder));
  return missing.map((folder) => commandStep(machine, ["install", "-d", "-m", "700", "-o", places.user, "-g", places.user, folder]));
}
