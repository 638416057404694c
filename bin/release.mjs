// Builds everything that a maintainer would publish into one folder: `npm run release [-- FOLDER]`, by default dist.release. It publishes
// nothing. It needs Linux, tar and Python 3.9 or later.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { cpeOf, nativeParts } from "./native-parts.mjs";

const root = join(import.meta.dirname, "..");
const at = (...parts) => join(root, ...parts);
const read = (path) => readFileSync(at(path), "utf8");
const { version } = JSON.parse(read("package.json"));

function refuse(why) {
  process.stderr.write(`pawl: ${why}\n`);
  process.exit(2);
}

function run(command, ...args) {
  return execFileSync(command, args, { cwd: root, encoding: "utf8", maxBuffer: 64 << 20, stdio: ["ignore", "pipe", "inherit"] });
}

/** Some files can't read the version from package.json. */
function checkVersions() {
  const lines = {
    "package-lock.json": `  "version": "${version}",`,
    "src/base/user-agent.ts": `export const USER_AGENT = "pawl/${version}";`,
    "clients/python/src/pawl/_version.py": `__version__ = "${version}"`,
    "docs/install/chart/Chart.yaml": `version: ${version}`,
  };
  const behind = Object.keys(lines).filter((path) => !read(path).split("\n").includes(lines[path]));
  if (behind.length > 0) refuse(`package.json has version ${version}; set it in ${behind.join(", ")} too`);
}

function packNpm(folder, work) {
  run(process.execPath, at("bin", "library.mjs"), join(work, "jobs"));
  for (const source of [root, join(work, "jobs")]) run("npm", "pack", "--silent", "--pack-destination", folder, source);
}

function buildWheel(folder) {
  const program = "import sys; sys.path.insert(0, sys.argv[1]); import pawl_build; pawl_build.build_wheel(sys.argv[2])";
  run("python3", "-B", "-c", program, at("clients", "python", "backend"), folder);
}

/** Helm would name the archive like the npm package's. It reads the name and version from inside. */
function packChart(folder) {
  run(process.execPath, at("bin", "chart.mjs"), join(folder, `pawl-chart-${version}.tgz`));
}

/** Lists what ships: the dependencies, the development packages that the dashboard contains, and the native code. */
function billOfMaterials() {
  // With `--omit dev`, npm would also leave out dependencies that a development package shares.
  const all = JSON.parse(run("npm", "sbom", "--sbom-format", "cyclonedx", "--sbom-type", "application"));
  const bundled = new Set(read("dist/dashboard/licenses.txt").split("\n"));
  const isDevelopment = ({ name }) => name === "cdx:npm:package:development";
  const components = all.components.flatMap((each) => {
    if (!each.properties.some(isDevelopment)) return each;
    return bundled.has(each.name) ? { ...each, scope: "required", properties: [] } : [];
  });
  const listed = new Set([all.metadata.component, ...components].map((each) => each["bom-ref"]));
  const dependencies = all.dependencies
    .filter(({ ref }) => listed.has(ref))
    .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter((each) => listed.has(each)) }));
  // npm uses the name of the clone's folder.
  const metadata = { ...all.metadata, component: { ...all.metadata.component, name: "pawl" } };
  for (const part of nativeParts()) {
    const purl = `pkg:generic/${part.name.toLowerCase().replace(".js", "")}@${part.version}`;
    const owner = [metadata.component, ...components].find(({ name }) => name === part.within);
    components.push({
      "bom-ref": purl,
      type: "library",
      name: part.name,
      version: part.version,
      scope: "required",
      purl,
      cpe: cpeOf(part),
    });
    dependencies.find(({ ref }) => ref === owner["bom-ref"]).dependsOn.push(purl);
    dependencies.push({ ref: purl, dependsOn: [] });
  }
  return `${JSON.stringify({ ...all, metadata, components, dependencies }, null, 2)}\n`;
}

function checksums(folder) {
  const sumOf = (name) =>
    createHash("sha256")
      .update(readFileSync(join(folder, name)))
      .digest("hex");
  return readdirSync(folder)
    .sort()
    .map((name) => `${sumOf(name)}  ${name}\n`)
    .join("");
}

const [given, ...others] = process.argv.slice(2);
if (others.length > 0 || given?.startsWith("-")) refuse("usage: npm run release [-- FOLDER]");
const folder = given === undefined ? at("dist.release") : resolve(process.env.INIT_CWD ?? "", given);
checkVersions();
if (given === undefined) rmSync(folder, { recursive: true, force: true });
if (existsSync(folder) && readdirSync(folder).length > 0) refuse(`${folder} isn't empty`);
mkdirSync(folder, { recursive: true });

const work = mkdtempSync(join(tmpdir(), "pawl-release-"));
try {
  const executable = join(folder, `pawl-${version}-${process.platform}-${process.arch}`);
  run(process.execPath, at("bin", "binary.mjs"));
  copyFileSync(at("dist.binary", "pawl"), executable);
  writeFileSync(join(folder, "LICENSES.txt"), run(executable, "licenses"));
  packNpm(folder, work);
  buildWheel(folder);
  packChart(folder);
  writeFileSync(join(folder, `pawl-${version}.cdx.json`), billOfMaterials());
} finally {
  rmSync(work, { recursive: true });
}
// Written last, so that a folder without it is known to be incomplete.
writeFileSync(join(folder, "SHA256SUMS"), checksums(folder));
for (const name of readdirSync(folder).sort()) process.stdout.write(`${join(folder, name)}\n`);
