// Tests that a command imported with --run-as behaves like the original crontab line. The tests use a fake sudo, which strips environment
// variables just as the real sudo does.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readCrontab } from "../../../src/cli/import/crontab/crontab.ts";
import { jobAsUser } from "../../../src/cli/import/run-as.ts";
import { keepingBackground } from "../../../src/definition/background.ts";
import { folder, ranWith } from "../helpers.ts";

type Payload = { readonly argv: readonly string[]; readonly env?: Record<string, string>; readonly stdin?: string };

function payloadOf(crontab: string, user = "www-data"): Payload {
  const [first] = readCrontab(crontab, { timezone: "UTC", userColumn: false, prefix: "" }).jobs;
  return jobAsUser(first?.job ?? assert.fail("no job"), user).payload as Payload;
}

test("quotes, input, the shell and the crontab's variables survive, and no password is on the command line", (t) => {
  const home = folder(t);
  const sudo = `#!/bin/sh\necho "$1 $2 $3"; shift 3; unset PYTHONPATH; HOME=${home} PATH=/bin exec "$@"\n`;
  writeFileSync(join(home, "sudo"), sudo, { mode: 0o755 });
  const settings = "PATH=/opt/my bin:/usr/bin:/bin\nPYTHONPATH=/it's\nPGPASSWORD=hunter2\n";
  const line = String.raw`@daily pwd; echo "$PATH" $PYTHONPATH $PGPASSWORD '50\%'; cat # a comment%it's input`;
  for (const shell of ["", "SHELL=/bin/bash\n"]) {
    const {
      argv: [program = "", ...words],
      env,
      stdin,
    } = payloadOf(shell + settings + line);
    const printed = execFileSync(program, words, { env: { ...env, PATH: home }, input: stdin, encoding: "utf8" });
    assert.equal(printed, `-nEH -u www-data\n${home}\n/opt/my bin:/usr/bin:/bin /it's hunter2 50%\nit's input\n`);
    assert.deepEqual([env, words.join().includes("hunter2")], [{ PGPASSWORD: "hunter2", ...keepingBackground }, false]);
  }
});

test("a user can have a group or be a number, and a command can be a list of words", () => {
  assert.deepEqual(payloadOf("@daily true", "anna:staff/daemon").argv.slice(2, 6), ["-u", "anna", "-g", "staff"]);
  const timer = { payload: { argv: ["/bin/echo", "a b"], cwd: "/srv/my app" } };
  const script = "cd '/srv/my app' || exit\nexec /bin/echo 'a b'";
  assert.deepEqual(jobAsUser(timer, "1000").payload, { argv: ["sudo", "-nEH", "-u", "#1000", "/bin/sh", "-c", script], cwd: "/" });
});

test("a service that never ran as root doesn't become root, and one that would lose a privilege is refused", async () => {
  const dry = async (service: string, folder = "/etc/systemd/system"): Promise<string> => {
    const input = `# ${folder}/a.timer\n[Timer]\nOnCalendar=daily\n\n# ${folder}/a.service\n[Service]\nExecStart=/bin/true\n${service}\n`;
    return (await ranWith(["job", "import", "-", "--dry-run", "--run-as", "root"], { input })).stderr;
  };
  assert.match(await dry("DynamicUser=yes"), /can't honour DynamicUser/);
  assert.match(await dry("", "/home/anna/.config/systemd/user"), /a.service didn't run as root/);
  assert.match(await dry("User=anna\nExecStartPre=+/bin/true"), /can't run just one of its commands as root/);
  assert.doesNotMatch(await dry(""), /as root/);
});

test("a dry run shows the user and the real command under the same id, and other files are refused", async () => {
  const dry = async (input: string, ...flags: string[]): Promise<string> => {
    const { stdout, stderr } = await ranWith(["job", "import", "-", "--dry-run", "--tz", "UTC", ...flags], { input });
    return stdout + stderr;
  };
  const input = "PATH=/usr/bin\n0 3 * * * www-data php export.php\n";
  const [plain, wrapped] = [await dry(input, "--user-column"), await dry(input, "--user-column", "--run-as", "root")];
  assert.match(wrapped, /^line 2: export-\w+\n.*\n {2}as www-data: php export.php\n/);
  assert.equal(wrapped.split("\n")[0], plain.split("\n")[0]);
  const dkron = (config: object): string =>
    JSON.stringify([{ name: "a", schedule: "@daily", executor: "shell", metadata: { user: "bob" }, executor_config: config }]);
  assert.match(await dry(dkron({ command: "date -u" }), "--run-as", "dkron"), /as dkron: exec date -u\n/);
  assert.match(await dry(dkron({ command: "date", su: "anna" }), "--run-as", "dkron"), /as anna: exec date\n/);
  assert.match(await dry('{"job_type":"noop"}', "--run-as", "root"), /--run-as: only applies to crontabs/);
  assert.match(await dry(input, "--run-as", "a b"), /--run-as: expected a user name/);
});
