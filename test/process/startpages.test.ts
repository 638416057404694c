// Types the console blocks of the README and of the first pages at a terminal, each page as an ordinary user on an empty machine, and
// compares what they print with the page. `npm`, `sudo` and `crontab` are stand-ins. Three machines: threemachines.test.ts.

import assert from "node:assert/strict";
import { chmodSync, copyFileSync, existsSync, mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { commandsOf, isAsShown } from "../docs/console.ts";
import type { ShownCommand } from "../docs/console.ts";
import { blocksOf, manualPages, root } from "../docs/pages.ts";
import type { Page } from "../docs/pages.ts";
import { Lan, lanObstacle } from "../support/lan/lan.ts";
import type { Typed } from "../support/lan/lan.ts";
import { until } from "../support/processes.ts";

const executable = process.env["PAWL_TEST_EXECUTABLE"] || join(root, "dist.binary", "pawl");
const MACHINE = "home";
const HOME = "/home/anna";
const AS_ANNA = `setpriv --reuid 1000 --regid 1000 --clear-groups env -C ${HOME} HOME=${HOME} USER=anna TERM=xterm`;
const PROGRAMS = ["curl", "jq", "python3", "php", "ruby"];
const CRONTABS: Readonly<Record<string, string>> = {
  "README.md": `0 3 * * * ${HOME}/bin/backup.sh\n`,
  "docs/replace-cron.md": `MAILTO=anna@example.com\n0 3 * * * ${HOME}/bin/backup.sh\n0 8 * * 1 df -h /\n@reboot ${HOME}/bin/tunnel.sh\n`,
};
/** These run until they are stopped. The second command succeeds once they are ready. */
const SERVERS: readonly (readonly [RegExp, string])[] = [
  [/^pawl dev$/, "pawl job get once"],
  [/^pawl worker$/, `test "$(pawl node ls | grep -c ' up ')" = 4`],
  [/^python3 app\.py/, "curl -s 127.0.0.1:8000"],
];
/** These change nothing, so they are repeated until the job has run: a reader types more slowly than a test. */
const READING = /^(pawl job (logs|history|why|ls)|grep \/done|curl (?!.* -d ))/s;
/** Here a line that can't be imported is the point. */
const REFUSING = /^pawl job import crontab\.txt/;

async function prepare(lan: Lan, page: Page): Promise<void> {
  await lan.start({ [MACHINE]: "10.0.0.1" });
  const at = (path: string): string => lan.path(MACHINE, path);
  mkdirSync(at(HOME), { recursive: true });
  copyFileSync(executable, at("/var/built"));
  if (!blocksOf(page, "console").join("").includes("$ npm ")) copyFileSync(executable, at("/usr/local/bin/pawl"));
  copyFileSync("/usr/bin/setpriv", at("/usr/local/bin/as"));
  chmodSync(at("/usr/local/bin/as"), 0o4755);
  lan.addCommand(MACHINE, "sudo", 'exec as --reuid 0 --regid 0 --clear-groups env HOME=/root USER=root "$@"');
  lan.addCommand(MACHINE, "crontab", 'if [ "$1" = -l ]; then cat ~/.crontab; else cat "$1" > ~/.crontab; fi');
  lan.addCommand(MACHINE, "npm", `case "$*" in
    "install --global .") sudo install /var/built /usr/local/bin/pawl;;
    "run build:binary") install -D /var/built dist.binary/pawl;;
    *) exit 1;; esac`);
  if (existsSync("/usr/bin/php")) lan.addCommand(MACHINE, "php", `exec ${realpathSync("/usr/bin/php")} "$@"`);
  writeFileSync(at(`${HOME}/.crontab`), CRONTABS[page.path] ?? "");
  for (const file of ["bash", "python", "php", "ruby"].flatMap((language) => blocksOf(page, language))) {
    writeFileSync(at(`${HOME}/${/(?:#|\/\/) (\w+\.\w+)$/m.exec(file)?.[1] ?? assert.fail(`no file name in ${file}`)}`), file);
  }
  const setUp = [
    `chown -R anna: ${HOME}`, `sed -i /^anna/s,/tmp,${HOME}, /etc/passwd`, "chmod 666 /dev/pts/ptmx",
    "ln -sf /usr/share/zoneinfo/Europe/Berlin /etc/localtime",
  ].join(" && ");
  assert.deepEqual(await lan.type(MACHINE, setUp), { code: 0, text: "" });
}

async function type(lan: Lan, line: string): Promise<Typed> {
  writeFileSync(lan.path(MACHINE, "/tmp/line"), line);
  const { code, text } = await lan.type(MACHINE, `${AS_ANNA} script -qec 'bash /tmp/line' /dev/null`);
  // A progress line starts with a carriage return.
  return { code, text: stripVTControlCharacters(text).replace(/^\r[^\n]+\n/gm, "") };
}

async function follow(lan: Lan, { line, printed }: ShownCommand): Promise<void> {
  const ready = SERVERS.find(([pattern]) => pattern.test(line))?.[1];
  let said: Typed = { code: 0, text: "" };
  const isRight = async (): Promise<boolean> => {
    said = await type(lan, ready ?? line);
    return said.code === (REFUSING.test(line) ? 1 : 0) && (ready !== undefined || isAsShown(said.text, printed));
  };
  if (ready !== undefined) await lan.type(MACHINE, `${AS_ANNA} setsid -f sh -c '${line}' >> /tmp/servers.log 2>&1`);
  const isRepeated = ready !== undefined || READING.test(line);
  const isDone = isRepeated ? await until(line, 20_000, isRight).catch(() => false) : await isRight();
  assert.ok(isDone, `$ ${line}\nexited with ${said.code} and printed:\n${said.text}\nThe page shows:\n${printed}`);
}

const pages = manualPages().filter((page) => commandsOf(page).length > 0 && page.path !== "docs/three-machines.md");

test("output is compared without times and ids, and with everything else", () => {
  assert.ok(pages.length >= 6);
  assert.ok(isAsShown("a\r\nb\r\nrun 9g64nd2p-1  took 3 ms\r\n", "...\nrun k3x9a2bq-7f took 1.2 s\n"));
  for (const text of ["", "submitted 3\n", "submitted 2\nwarning\n"]) assert.ok(!isAsShown(text, "submitted 2\n"), text);
  assert.ok(!isAsShown("warning\n", ""));
});

for (const page of pages) {
  test(`${page.path} works as it is written`, async (t) => {
    const lines = commandsOf(page).map(({ line }) => line).join("\n");
    const missing = PROGRAMS.find((name) => lines.includes(`${name} `) && !existsSync(`/usr/bin/${name}`));
    const obstacle = lanObstacle() ?? (missing && `${missing} is not installed`);
    if (obstacle !== undefined) return t.diagnostic(`not tried: ${obstacle}`);
    const lan = new Lan();
    t.after(() => lan.stop());
    await prepare(lan, page);
    for (const command of commandsOf(page)) await follow(lan, command);
  });
}
