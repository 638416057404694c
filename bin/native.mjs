// Compiles src/base/native/children.c. The binaries are committed, so that installing Pawl needs no compiler.
// - `node bin/native.mjs` builds for all three architectures, with Debian 12's gcc, gcc-aarch64-linux-gnu and gcc-arm-linux-gnueabihf.
// - `node bin/native.mjs --here` uses `cc` to build only for this machine, whatever its architecture.
// - `--out FOLDER` writes the binaries to FOLDER.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const folder = join(root, "src", "base", "native");
// `npm install` may prune Node's headers, so search system folders too. Any version works, because Node-API is stable.
const prefixes = [join(root, "node_modules", "node", "node_modules", `node-linux-${process.arch}`), "/usr/local", "/usr"];
const includes = prefixes.flatMap((prefix) => ["-I", join(prefix, "include", "node")]);
const { here: isHere, out = folder } = parseArgs({ options: { here: { type: "boolean" }, out: { type: "string" } } }).values;
const compilers = isHere
  ? { [process.arch]: "cc" }
  : { x64: "x86_64-linux-gnu-gcc", arm64: "aarch64-linux-gnu-gcc", arm: "arm-linux-gnueabihf-gcc" };

// Don't link libc, since the process already has it. Forbid unloading the addon, because its fork handler can't be removed.
// oxfmt-ignore
const flags = ["-Os", "-Wall", "-Werror", "-fPIC", "-fno-strict-aliasing", "-shared", "-nostdlib", "-s", "-Wl,-z,now,-z,nodelete,--build-id=none"];
for (const [arch, compiler] of Object.entries(compilers)) {
  const output = resolve(out, `children-${arch}.node`);
  execFileSync(compiler, [...flags, ...includes, "children.c", "-o", output], { cwd: folder, stdio: "inherit" });
}

if (!isHere) {
  const files = ["children.c", ...Object.keys(compilers).map((arch) => `children-${arch}.node`)];
  const sumOf = (file) =>
    createHash("sha256")
      .update(readFileSync(join(file === "children.c" ? folder : out, file)))
      .digest("hex");
  writeFileSync(join(out, "SHA256SUMS"), files.map((file) => `${sumOf(file)}  ${file}\n`).join(""));
}
