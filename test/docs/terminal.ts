// Simulates the terminal of someone who is following the manual. Each machine is a set of isolated Linux namespaces. The scripts in
// test/docs/setups/ prepare the machines for each page. Commands run either as the user "anna" on an empty machine, or as root on the
// machine that administers a cluster. The programs `npm`, `sudo`, `crontab`, `ssh` and `scp` are replaced by stubs.

import assert from "node:assert/strict";
import { chmodSync, copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { ADMIN, type Lan, type LanOutput } from "../support/lan/lan.ts";
import { withoutWaits } from "./console.ts";
import { blocksOf, root, type Page } from "./pages.ts";

const executable = process.env["PAWL_TEST_EXECUTABLE"] || join(root, "dist.binary", "pawl");
const released = process.env["PAWL_TEST_RELEASED_EXECUTABLE"];
const SETUPS = join(import.meta.dirname, "setups");
const CLUSTER = { web1: "10.0.0.1", web2: "10.0.0.2", web3: "10.0.0.3", web4: "10.0.0.4" };
/** This folder is copied to ~/pawl if the page's setup script mentions it. */
const PYTHON = "clients/python";
const LANGUAGES = ["bash", "python", "toml", "yaml", "sql"];
/** If a code block starts with a comment that contains a file name, the block is saved under that name. */
const FILE_NAME = /^(?:#!.*\n)?(?:#|\/\/|--) ([\w/.-]+\.\w+)\n/;

export function setupOf({ path }: Page): string {
  const file = join(SETUPS, `${basename(path, ".md")}.sh`);
  return existsSync(file) ? readFileSync(file, "utf8") : "";
}

export class Terminal {
  /** Output that differs from run to run on this page. */
  readonly varying: readonly RegExp[];
  private readonly lan: Lan;
  private readonly page: Page;
  private readonly machine: string;
  private readonly home: string;
  /** Earlier commands that changed the shell's state, like `export` and `cd`. They are replayed in each command's new shell. */
  private readonly exports: string[] = [];

  constructor(lan: Lan, page: Page) {
    this.lan = lan;
    this.page = page;
    this.varying = [...setupOf(page).matchAll(/^# varies: (.+)$/gm)].map(([, pattern = ""]) => new RegExp(pattern, "gm"));
    [this.machine, this.home] = /\b(?:three_machines|web\d)\b/.test(setupOf(page)) ? [ADMIN, "/root"] : ["home", "/home/anna"];
  }

  async open(): Promise<void> {
    const { lan, page, machine, home } = this;
    await lan.start(machine === ADMIN ? CLUSTER : { home: "10.0.0.1" });
    this.install();
    for (const file of LANGUAGES.flatMap((language) => blocksOf(page, language))) {
      const name = FILE_NAME.exec(file)?.[1];
      if (name !== undefined) this.write(`${home}/${name}`, file);
    }
    this.write("/tmp/setup", `${readFileSync(join(SETUPS, "common.sh"), "utf8")}\n${setupOf(page)}`);
    const own = machine === ADMIN ? "mount -t devpts pts /dev/pts" : `chown -R anna: ${home} && sed -i /^anna/s,/tmp,${home}, /etc/passwd`;
    const prepare = `${own} && chmod 666 /dev/pts/ptmx && ln -sf /usr/share/zoneinfo/Europe/Berlin /etc/localtime`;
    assert.deepEqual(await lan.type(machine, prepare), { code: 0, text: "" });
    await this.hook("set_up");
  }

  /** Calls a function in the page's setup script. */
  async hook(name: "set_up" | "before", line = ""): Promise<void> {
    if (name === "before" && !setupOf(this.page).includes("before()")) return;
    this.write("/tmp/next", line);
    const { code, text } = await this.run(`bash -ec '. /tmp/setup; ${name} "$(cat /tmp/next)"'`, "");
    assert.equal(code, 0, `${name} ${line}\n${text}`);
  }

  async type(line: string): Promise<LanOutput> {
    const resize = /^# (stty columns \d+)$/m.exec(setupOf(this.page))?.[1];
    const { code, text } = await this.run(`script -qec '${resize ? `${resize}; ` : ""}bash /tmp/line' /dev/null`, line);
    if (/^(?:export|unset|cd|umask) /.test(line)) this.exports.push(line);
    // Remove progress lines, which start with a carriage return.
    return { code, text: withoutWaits(stripVTControlCharacters(text)).replace(/^\r[^\n]+\n/gm, "") };
  }

  /** Starts a command that runs until it is stopped, as if in another terminal. */
  async leaveRunning(line: string): Promise<void> {
    await this.run(`setsid -f bash -c "$(cat /tmp/line)" >> /tmp/servers.log 2>&1`, line);
  }

  private run(command: string, line: string): Promise<LanOutput> {
    const { machine, home } = this;
    this.write("/tmp/line", [...this.exports, line].join("\n"));
    const reader = machine === ADMIN ? "env USER=root" : `setpriv --reuid 1000 --regid 1000 --clear-groups env -C ${home} USER=anna`;
    return this.lan.type(machine, `${reader} HOME=${home} TERM=xterm ${command}`);
  }

  private write(path: string, text: string): void {
    const file = this.lan.path(this.machine, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  private install(): void {
    const { lan, machine } = this;
    const at = (path: string): string => lan.path(machine, path);
    mkdirSync(at(this.home), { recursive: true });
    copyFileSync(executable, at(blocksOf(this.page, "console").join("").includes("$ npm ") ? "/var/built" : "/usr/local/bin/pawl"));
    lan.addCommand(
      machine,
      "npm",
      `case "$*" in
      "run build") ;;
      "install --global ./bin") sudo install /var/built /usr/local/bin/pawl;;
      "run build:binary") install -D /var/built dist.binary/pawl;;
      *) exit 1;; esac`,
    );
    if (setupOf(this.page).includes(PYTHON)) cpSync(join(root, PYTHON), at(`${this.home}/pawl/${PYTHON}`), { recursive: true });
    if (released && setupOf(this.page).includes("/var/released")) copyFileSync(released, at("/var/released"));
    if (machine === ADMIN) return;
    copyFileSync("/usr/bin/setpriv", at("/usr/local/bin/as"));
    chmodSync(at("/usr/local/bin/as"), 0o4755);
    lan.addCommand(machine, "sudo", 'exec as --reuid 0 --regid 0 --clear-groups env HOME=/root USER=root "$@"');
    lan.addCommand(machine, "crontab", 'if [ "$1" = -l ]; then cat ~/.crontab; else cat "$1" > ~/.crontab; fi');
  }
}
