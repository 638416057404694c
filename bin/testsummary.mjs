// Reads the output of Node's test runner. Nothing counts as passed unless it ran: in CI, a skipped test or suite is a failure.
import { stripVTControlCharacters } from "node:util";

export function summarize(output, exitCode, isCi) {
  const lines = stripVTControlCharacters(output).trimEnd().split("\n");
  const count = (name) => Number(lines.findLast((line) => line.startsWith(`ℹ ${name} `))?.split(" ")[2] ?? 0);
  const skips = lines.filter((line) => /^ *﹣ /.test(line));
  const passed = count("pass");
  const isBroken = exitCode !== 0 || passed + skips.length === 0;
  const failed = Math.max(count("fail") + count("cancelled"), Number(isBroken)) + (isCi ? skips.length : 0);
  const details = isBroken
    ? lines.filter((line) => !/^ *[✔▶] /.test(line))
    : [...skips, ...lines.filter((line) => line.startsWith("left out: "))];
  return { passed, failed, skipped: isCi ? 0 : skips.length, details };
}
