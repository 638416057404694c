// One machine in a deploy: uploads its folder, and finds out how the machine differs from it.
// (R1) Keys are uploaded only after checking that the machine isn't another node, a worker, or part of another cluster.

import { X509Certificate, createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PawlError } from "../../base/errors.ts";
import { OLDEST_SERVED_RELEASE, OLDEST_SERVED_STATE_VERSION } from "../../base/state-versions.ts";
import { orElse } from "../../base/values.ts";
import { keys } from "../../config/keys.ts";
import { variableOf } from "../../config/place.ts";
import { hangsOn } from "../../net/certificatecheck.ts";
import { NEW_CA_FILE } from "../install/cluster-folder.ts";
import { FOUNDERS_FILE, INSTALLED_FILES, SERVERS_FILE, type PlannedMachine } from "../install/cluster-plan.ts";
import { fileChange, ownEntry } from "../install/file-changes.ts";
import { editConflict, hashOf, isNewerCertificate } from "../install/from-folder.ts";
import { roleIn } from "../install/plan.ts";
import { managers, parseEnvFile, places, type ManagerKind } from "../install/service.ts";
import { compareBuilds, type Build, type MachineFacts } from "./facts.ts";
import { REPLACED_FILE, RESYNCED_FILE, TLS, uploads } from "./scripts.ts";
import type { RootShell } from "./shell.ts";

/** Where and how to call a node's API. These are the node's current values, which may differ from its folder's. */
export type NodeAccess = { readonly server: string; readonly token: string; readonly ca: string };
export type RemoteSource = { readonly folder: string; readonly machine: PlannedMachine; readonly server: string };

type Files = ReadonlyMap<string, string>;

const IDENTITY = `${places.data}/identity.json`;
const FILES = [places.settings, places.environment, places.token, places.receipt, IDENTITY, `${TLS}/ca.pem`, `${TLS}/node.pem`];
/**
 * If the executable was replaced without a restart, prints a path to the deleted one that the node still runs. Never run that path, because
 * any user's process can look like the node.
 */
const FIND_DELETED =
  `for each in $(grep -ls ${places.settings} /proc/[0-9]*/cmdline); do exe=\${each%cmdline}exe; ` +
  `[ "$(readlink $exe)" = "${places.program} (deleted)" ] && echo $exe && exit; done; :`;

export function folderAccess({ folder, server }: RemoteSource): NodeAccess {
  const [token = "", ca = ""] = ["admin.token", "ca.pem"].map((name) => readFileSync(join(folder, name), "utf8"));
  return { server, token: firstLine(token), ca };
}

function firstLine(text: string): string {
  return text.trim().split(/\r?\n/)[0] ?? "";
}

function heldVersionIn(environment = ""): number {
  return Number(parseEnvFile(environment)[variableOf(keys.maxStateVersion.path)] || Infinity);
}

export class Remote {
  readonly shell: RootShell;
  access: NodeAccess;
  private readonly source: RemoteSource;
  private readonly newCa: string | undefined;
  private manager: ManagerKind = "systemd";
  private program: Pick<MachineFacts, "executable" | "hasNewerFormat" | "stateVersionMax"> = { executable: "same", hasNewerFormat: false };
  /** The highest state versions of the installed executable and of the folder's. */
  private stateVersions = { installed: Infinity, wanted: 0 };
  private serviceText = "";

  constructor(shell: RootShell, source: RemoteSource) {
    this.shell = shell;
    this.source = source;
    this.access = folderAccess(source);
    const file = join(source.folder, NEW_CA_FILE);
    this.newCa = existsSync(file) ? readFileSync(file, "utf8") : undefined;
  }

  /** Uploads the folder, and has its executable validate it on the machine. Installs nothing. */
  async prepare(): Promise<void> {
    const { shell, newCa } = this;
    const manager = await shell.run("if [ -d /run/systemd/system ]; then echo systemd; elif [ -e /sbin/openrc-run ]; then echo openrc; fi");
    if (manager !== "systemd" && manager !== "openrc") throw this.refusal("this machine runs neither systemd nor OpenRC");
    this.manager = manager;
    const files = await this.readFiles();
    this.checkIdentity(files);
    const installer = await this.prepareProgram();
    for (const name of [...INSTALLED_FILES, SERVERS_FILE, FOUNDERS_FILE].filter((each) => existsSync(this.path(each)))) {
      await shell.upload(`${uploads.folder}/${name}`, readFileSync(this.path(name)), "600");
    }
    if (newCa !== undefined) {
      // An empty machine is installed after the others have switched, so it never needs to trust the old CA.
      await shell.upload(`${uploads.folder}/${files.has(`${TLS}/ca.pem`) ? NEW_CA_FILE : "ca.pem"}`, Buffer.from(newCa), "600");
    }
    const print = `${installer} install --from ${uploads.folder} --print`;
    this.serviceText = `${await shell.run(`${print} 2> /dev/null || ${print}`)}\n`;
  }

  async inspect(): Promise<MachineFacts> {
    const { source, manager, newCa } = this;
    const files = await this.readFiles();
    const [settings, certificate, ca] = [places.settings, `${TLS}/node.pem`, `${TLS}/ca.pem`].map((file) => files.get(file));
    const entry = ownEntry(settings ?? "");
    const api = /^api = "(.*)"$/m.exec(entry ?? "")?.[1];
    const needsCertificate = certificate !== this.read("node.pem") && !isNewerCertificate(certificate, this.read("node.pem"));
    this.access = {
      server: api === undefined ? source.server : `https://${api}`,
      token: firstLine(files.get(places.token) ?? this.read("admin.token")),
      // With only the new CA, a response proves that the node has switched to its new certificate.
      ca: newCa === undefined || needsCertificate ? this.read("ca.pem") : newCa,
    };
    const change = this.changeOf(files);
    const isReplaced = !(await this.succeeds(`test -e ${uploads.program}`));
    const held = heldVersionIn(files.get(places.environment));
    const { installed, wanted } = this.stateVersions;
    return {
      id: source.machine.id,
      server: source.server,
      manager,
      joins: source.machine.join === true,
      hasService: files.has(managers[manager].file),
      wasResynced: files.has(RESYNCED_FILE),
      hasData: files.has(IDENTITY),
      isRunning: await this.succeeds(managers[manager].isRunning.join(" ")),
      hasMoved: change === "restart" && entry !== undefined && entry !== ownEntry(this.read("pawl.toml")),
      ...(isReplaced ? { executable: "same", hasNewerFormat: false } : this.program),
      isTooOld: !isReplaced && wanted > OLDEST_SERVED_STATE_VERSION && Math.min(installed, held) < OLDEST_SERVED_STATE_VERSION,
      releasesHold: held < heldVersionIn(this.read("environment")),
      files: change,
      needsCertificate,
      trusts: newCa === undefined || ca === undefined || ca === newCa ? "new" : ca.includes(newCa) ? "both" : "old",
    };
  }

  /** (R1) */
  private checkIdentity(files: Files): void {
    if (roleIn(files.get(managers[this.manager].file)) === "worker") {
      throw this.refusal("this machine runs a worker. To replace it with a member, run `sudo pawl uninstall` there first");
    }
    const own = new X509Certificate(this.read("node.pem"));
    if (this.newCa !== undefined && !hangsOn(this.newCa, own)) {
      throw this.refusal("its folder has no certificate from the new CA; run `pawl cluster init --replace-ca` again");
    }
    const node = /"node":"(.*?)"/.exec(files.get(IDENTITY) ?? "")?.[1] ?? this.source.machine.id;
    if (node !== this.source.machine.id) throw this.refusal(`ssh reached the machine of ${node} instead; check your ssh configuration`);
    const [ca, certificate = ""] = [files.get(`${TLS}/ca.pem`), files.get(`${TLS}/node.pem`)];
    const hasOldCa = this.newCa !== undefined && orElse(() => hangsOn(this.read("ca.pem"), new X509Certificate(certificate)), false);
    if (ca === undefined || hasOldCa || hangsOn(ca, own)) return;
    throw this.refusal("this machine doesn't trust the folder's CA, so it belongs to another cluster, or your folder is out of date");
  }

  /** Uploads the folder's executable unless the machine already runs it. Returns the command that starts it. */
  private async prepareProgram(): Promise<string> {
    const { shell } = this;
    const current = await shell.run("command -v pawl || :");
    const bytes = existsSync(this.path("pawl")) ? readFileSync(this.path("pawl")) : undefined;
    if (bytes === undefined && current === "") {
      throw this.refusal("Pawl is neither installed there nor in its folder; run `pawl cluster init` with the single executable");
    }
    const hash = bytes && createHash("sha256").update(bytes).digest("hex");
    const paths = [places.program, await shell.run(FIND_DELETED)].filter((path) => path !== "");
    const matches = paths.map((path) => `sha256sum < "${path}" | grep -q ${hash}`).join(" && ");
    const isNeeded = bytes !== undefined && !(await this.succeeds(matches));
    if (isNeeded) await shell.upload(uploads.program, bytes, "755");
    const installer = isNeeded ? uploads.program : "pawl";
    const wanted = await this.buildOf(installer);
    if (wanted === undefined) {
      throw this.refusal("the executable doesn't run there; install libatomic, or build it for that machine's processor and C library");
    }
    if (wanted.stateVersion < OLDEST_SERVED_STATE_VERSION) {
      throw this.refusal(`its folder has Pawl ${wanted.version}; deploy that with the \`pawl\` of ${OLDEST_SERVED_RELEASE}`);
    }
    if (!isNeeded) return installer;
    const installed = current === "" ? undefined : await this.buildOf(current);
    this.stateVersions = { installed: installed?.stateVersion ?? Infinity, wanted: wanted.stateVersion };
    const order = installed === undefined ? 1 : compareBuilds(wanted, installed);
    const wasReplaced = `grep -q ${hash} ${REPLACED_FILE} && ! sha256sum < ${places.program} | grep -q ${hash}`;
    const isOlder = order < 0 || (order === 0 && (await this.succeeds(wasReplaced)));
    const executable = current === "" ? "missing" : isOlder ? "downgrade" : "upgrade";
    this.program = {
      executable,
      hasNewerFormat: (installed?.stateVersion ?? 0) > wanted.stateVersion,
      stateVersionMax: wanted.stateVersion,
    };
    return installer;
  }

  private async buildOf(program: string): Promise<Build | undefined> {
    const text = await this.shell.run(`{ "${program}" install --describe || "${program}" --version || :; } 2> /dev/null`);
    const [, version, stateVersion = 0] = /^(\d\S*)(?: (\d+))?$/.exec(text) ?? [];
    return version === undefined ? undefined : { version, stateVersion: Number(stateVersion) };
  }

  /** Predicts what `pawl install --from` will do, so that a conflict stops the deploy before any node is drained. */
  private changeOf(files: Files): MachineFacts["files"] {
    const receipt = orElse(() => ({ ...(JSON.parse(files.get(places.receipt) ?? "{}") as Record<string, string>) }), undefined);
    if (receipt === undefined) throw this.refusal(`${places.receipt} is damaged; delete it and run this again`);
    const wanted = {
      [places.settings]: this.read("pawl.toml"),
      [places.environment]: this.read("environment"),
      [places.token]: this.read("admin.token"),
      [managers[this.manager].file]: this.serviceText,
    };
    const kinds = Object.entries(wanted).map(([file, text]) => {
      const { kind } = fileChange(text, files.get(file), (each) => hashOf(each) === receipt[file]);
      if (kind === "conflict") throw this.refusal(editConflict(file).message);
      return kind;
    });
    if (receipt["pending"] !== undefined || kinds.includes("restart")) return "restart";
    return kinds.includes("members") ? "members" : "none";
  }

  private async readFiles(): Promise<Files> {
    const paths = [...FILES, RESYNCED_FILE, managers[this.manager].file].join(" ");
    const text = await this.shell.runPrivately(
      `for file in ${paths}; do [ -f $file ] || continue; echo "@$file:"; base64 $file || exit; done`,
    );
    return new Map([...text.matchAll(/@(.*):([^@]*)/g)].map(([, file = "", data = ""]) => [file, Buffer.from(data, "base64").toString()]));
  }

  private async succeeds(command: string): Promise<boolean> {
    return (await this.shell.run(`{ ${command}; } > /dev/null 2>&1; echo $?`)) === "0";
  }

  private path(name: string): string {
    return join(this.source.folder, this.source.machine.id, name);
  }

  private read(name: string): string {
    return readFileSync(this.path(name), "utf8");
  }

  private refusal(why: string): PawlError {
    return new PawlError("conflict", `${this.source.machine.id}: ${why}`);
  }
}
