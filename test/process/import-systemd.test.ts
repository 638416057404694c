// Runs each service under real systemd, and then as its imported job on the same machine. Both must do the same, and end the same way.

import assert from "node:assert/strict";
import { realpathSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { shellQuote } from "../../src/base/values.ts";
import { readTimers } from "../../src/cli/import/systemd/timer.ts";
import { loadUnits } from "../../src/cli/import/systemd/unit-files.ts";
import { parseCommand } from "../../src/worker/shell/command.ts";
import { Lan, lanObstacle } from "../support/lan/lan.ts";
import { noObstacle, requires } from "../support/requires.ts";

const ENVIRONMENT = [
  "TOKEN=ab$cd9",
  "URL=https://example.com/?a=1&b=2",
  "  SPACED = two words  ",
  "# A=comment",
  "; B=comment",
  "export C=1",
  "no value",
  "RUN=$(touch /tmp/out)`id`; x # y",
  String.raw`DOUBLE="a \"b\" \$c \d \\ 'e'" tail`,
  String.raw`SINGLE='a \ "b"`,
  "c'",
  "JOINED=a\\",
  "b\\ ",
  'INNER=it\'s "so" ü',
  "WINDOWS=yes\r",
  "EMPTY=",
  String.raw`OPTIONS=--x "a b" 'c "d' e\\ f * ""`,
  "LAST=no newline",
].join("\n");
const NAMES = "TOKEN URL SPACED A B C RUN DOUBLE SINGLE JOINED INNER WINDOWS EMPTY LAST".split(" ");
const REPORT = "ExecStopPost=say ${SERVICE_RESULT} ${EXIT_CODE} ${EXIT_STATUS}";

const services: readonly string[] = [
  `ExecStart=false\n${REPORT}`,
  `ExecStart=true\nExecStop=say stop \${EXIT_STATUS}\n${REPORT}`,
  `ExecStart=-sh -c "exit 3"\n${REPORT}`,
  `ExecStart=sh -c "kill -KILL $$$$"\n${REPORT}`,
  `ExecStartPre=false\nExecStart=say never\nExecStop=say never\n${REPORT}`,
  `ExecStart=true\nExecStartPost=false\n${REPORT}`,
  "ExecStart=true\nExecStopPost=false\nExecStopPost=say never",
  `ExecCondition=false\nExecStart=say never\n${REPORT}`,
  `ExecCondition=sh -c "exit 255"\nExecStart=say never\n${REPORT}`,
  `SuccessExitStatus=1\nExecStart=false\nExecStart=say second\n${REPORT}`,
  "SuccessExitStatus=1\nExecStartPre=false\nExecStart=say main",
  "SuccessExitStatus=1\nExecStart=say never\n[Unit]\nAssertPathExists=/missing",
  "StateDirectory=mirror a/b\nCacheDirectory=c\nCacheDirectoryMode=0700\nWorkingDirectory=/var/lib/mirror\n" +
    'ExecStart=say --delete ${STATE_DIRECTORY}/\nExecStart=sh -c "say $$PWD $$(stat -c %%a $$CACHE_DIRECTORY /var/lib/a/b)"',
  'UMask=0077\nExecStart=sh -c "say $$(umask)"',
  "StandardOutput=append:/tmp/out\nExecStart=sh -c 'echo out; echo error >&2'",
  "ExecStart=say never\n[Unit]\nConditionPathIsMountPoint=/etc/systemd",
  "ExecStart=say ran\n[Unit]\nConditionPathIsMountPoint=/proc\nConditionDirectoryNotEmpty=/etc\nConditionFileNotEmpty=!/etc",
  "ExecStart=say ran\n[Unit]\nConditionPathExists=/missing\nConditionFileNotEmpty=",
  `EnvironmentFile=/etc/job.env\nEnvironmentFile=-/missing\nExecStart=say ${NAMES.map((name) => `\${${name}}`).join(" ")}`,
  'EnvironmentFile=/etc/job.env\nExecStart=say first $OPTIONS $EMPTY "it\'s"',
  "Environment='OPTIONS=--x \"a b\"'\nExecStart=say $OPTIONS",
  'EnvironmentFile=-/tmp/made\nExecStartPre=sh -c "echo A=late > /tmp/made"\nExecStart=say ${A}',
  "EnvironmentFile=/missing\nExecStart=-say never",
];

test("an imported service does what it does under systemd", async (t) => {
  if (!requires(t, noObstacle(lanObstacle()))) return;
  const lan = new Lan();
  t.after(() => lan.stop());
  await lan.start({ web: "10.0.0.1" });
  lan.addCommand("web", "say", 'printf "[%s]" "$@" >> /tmp/out');
  await lan.type("web", `mkdir -p /etc/alternatives && ln -s ${realpathSync("/usr/bin/awk")} /etc/alternatives/awk`);
  writeFileSync(lan.path("web", "/etc/job.env"), ENVIRONMENT);
  const effectOf = async (line: string): Promise<string> => {
    const reset = "rm -rf /tmp/made /var/lib/mirror /var/lib/a /var/cache/c; : > /tmp/out";
    return (await lan.type("web", `${reset}; if (${line}) >/dev/null 2>&1; then echo ok; else echo failed; fi; cat /tmp/out`)).text;
  };
  const [expected, found]: [string[], string[]] = [[], []];
  for (const [at, settings] of services.entries()) {
    const service = `[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\n${settings}\n`;
    writeFileSync(lan.path("web", `/etc/systemd/system/job${at}.service`), service);
    const printed = `# /etc/systemd/system/a.timer\n[Timer]\nOnCalendar=daily\n\n# /etc/systemd/system/a.service\n${service}`;
    const { jobs, refused } = readTimers(await loadUnits(printed, "-", async () => ""), { timezone: "UTC", userColumn: false, prefix: "" });
    assert.deepEqual(refused, []);
    const { argv, env, cwd } = parseCommand(jobs[0]?.job.payload);
    const words = ["env", "-C", cwd, ...Object.entries(env).map((pair) => pair.join("=")), ...argv];
    expected.push(`${settings}\n${await effectOf(`systemctl start job${at}`)}`);
    found.push(`${settings}\n${await effectOf(words.map(shellQuote).join(" "))}`);
  }
  assert.match(expected[0] ?? "", /failed\n\[exit-code\]\[exited\]\[1\]$/);
  assert.deepEqual(found, expected);
});
