// Compiles src/base/native/children.c. The results are committed, so that installing Pawl needs no compiler.
// `node bin/native.mjs` builds all three, with Debian 12's gcc, gcc-aarch64-linux-gnu and gcc-arm-linux-gnueabihf.
// `node bin/native.mjs --here` builds one for this machine with `cc`, whatever its processor.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const folder = join(root, "src", "base", "native");
const headers = join(root, "node_modules", "node", "node_modules", `node-linux-${process.arch}`, "include", "node");
const isHere = process.argv[2] === "--here";
const compilers = isHere
  ? { [process.arch]: "cc" }
  : { x64: "x86_64-linux-gnu-gcc", arm64: "aarch64-linux-gnu-gcc", arm: "arm-linux-gnueabihf-gcc" };

// No C library is linked: the one in the process is used. The fork handler can't be taken back, so the addon is never unloaded.
// oxfmt-ignore
const flags = ["-Os", "-Wall", "-Werror", "-fPIC", "-fno-strict-aliasing", "-shared", "-nostdlib", "-s", "-Wl,-z,now,-z,nodelete,--build-id=none"];
for (const [arch, compiler] of Object.entries(compilers)) {
  execFileSync(compiler, [...flags, "-I", headers, "children.c", "-o", `children-${arch}.node`], { cwd: folder, stdio: "inherit" });
}

if (!isHere) {
  const files = ["children.c", ...Object.keys(compilers).map((arch) => `children-${arch}.node`)];
  const sumOf = (file) =>
    createHash("sha256")
      .update(readFileSync(join(folder, file)))
      .digest("hex");
  writeFileSync(join(folder, "SHA256SUMS"), files.map((file) => `${sumOf(file)}  ${file}\n`).join(""));
}
