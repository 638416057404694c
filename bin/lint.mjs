// Lints all files under the working directory except those that predate the linter. src/ also gets the type-aware rules. Prints each
// finding as `file:line:column: message [rule]`, and exits with 1 if there are any.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const packages = join(dirname(fileURLToPath(import.meta.url)), "..", "node_modules");
const passedOver = join("test", "tidy", "before-the-linter.txt");
const always = ["--config", ".oxlintrc.json", "--ignore-path", passedOver, "--no-error-on-unmatched-pattern", "--format", "unix"];

function lint(...more) {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, OXLINT_TSGOLINT_PATH: join(packages, ".bin", "tsgolint") };
    const command = [join(packages, "oxlint", "bin", "oxlint"), ...always, ...more];
    const child = spawn(process.execPath, command, { stdio: ["ignore", "inherit", "inherit"], env });
    child.on("error", reject);
    child.on("exit", (code) => resolve(code ?? 1));
  });
}

const others = ["test", "bench", "bin"].filter((folder) => existsSync(folder));
const codes = await Promise.all([lint("--type-aware", "--type-check", "src"), lint(...others)]);
process.exitCode = Math.max(...codes);
