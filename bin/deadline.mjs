// Ends a test run that takes too long, and names what was still running. Node's own timeout covers a test, but not its process: a file
// that blocks, or leaves a server or a child behind, would hold up the runner for ever, without a word.
import { spawnSync } from "node:child_process";

const MINUTE_MS = 60_000;
const LIST_MAX_MS = 10_000;

/** Parents come before their children. Empty where there is no `ps`. */
function descendantsOf(pid) {
  const { stdout } = spawnSync("ps", ["-Aww", "-o", "pid=,ppid=,etime=,args="], { encoding: "utf8", timeout: LIST_MAX_MS });
  const all = (stdout ?? "").split("\n").map((line) => line.trim().split(/\s+/));
  const below = (parent, indent) =>
    all
      .filter(([, ppid]) => ppid === parent)
      .flatMap(([own, , age, ...words]) => {
        // The runner hands each file dozens of Node's options.
        const command = words.filter((word) => indent !== "" || !word.startsWith("-")).join(" ");
        return [{ pid: Number(own), line: `${indent}${own}, for ${age}: ${command.slice(0, 200)}` }, ...below(own, `${indent}  `)];
      });
  return below(String(pid), "");
}

function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    // It has ended since it was listed.
    if (error.code !== "ESRCH") throw error;
  }
}

export function endAfter(minutes, runner) {
  return setTimeout(() => {
    const left = descendantsOf(runner.pid);
    const heading = `pawl: the tests did not finish in ${minutes} minutes (PAWL_TEST_MINUTES). Still running:`;
    process.stderr.write(`${[heading, ...left.map(({ line }) => line)].join("\n")}\n`);
    for (const { pid } of [runner, ...left]) kill(pid);
  }, minutes * MINUTE_MS).unref();
}
