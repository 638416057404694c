// Formats all files except those that predate the linter. With --check, lists the files that would change and exits with 1.
import { spawnSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "..");
const older = new Set(readFileSync(join(root, "test", "tidy", "before-the-linter.txt"), "utf8").split("\n"));
const files = ["src", "test", "bench", "bin"]
  .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((file) => `${folder}/${file}`))
  .filter((file) => /\.(tsx?|m[jt]s)$/.test(file) && !older.has(`/${file}`) && !file.includes("/node_modules/"));
const args = [join(root, "node_modules", "oxfmt", "bin", "oxfmt"), ...process.argv.slice(2), ...files];
process.exitCode = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" }).status ?? 1;
