// The native code in the executable, which npm doesn't know about. The license notices and the SBOM both list it.
import { execFileSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

const modules = join(import.meta.dirname, "..", "node_modules");
const deps = join(modules, "classic-level", "deps");
/** These are versions of interfaces and standards, not of code. */
const NOT_CODE = ["modules", "napi", "unicode"];
/** Each part's vendor and product in the National Vulnerability Database. Scanners find native code only by these. */
const CPE_NAMES = {
  "Node.js": "nodejs:node.js",
  Snappy: "google:snappy",
  ada: "ada-url:ada",
  ares: "c-ares:c-ares",
  brotli: "google:brotli",
  icu: "unicode:international_components_for_unicode",
  llhttp: "llhttp:llhttp",
  nghttp2: "nghttp2:nghttp2",
  openssl: "openssl:openssl",
  simdutf: "simdutf:simdutf",
  sqlite: "sqlite:sqlite",
  undici: "nodejs:undici",
  uv: "libuv:libuv",
  v8: "google:v8",
  zlib: "zlib:zlib",
  zstd: "facebook:zstandard",
};

/** Returns undefined for a part without a known name. Advisories use upstream versions, so suffixes such as "-node.66" are dropped. */
export function cpeOf({ name, version }) {
  return CPE_NAMES[name] && `cpe:2.3:a:${CPE_NAMES[name]}:${version.split(/[-+]/)[0]}:*:*:*:*:*:*:*`;
}

/** Each part is `within` an npm package or another part. One without a `folder` of license files is covered by the license of Node.js. */
export function nativeParts() {
  const { node, ...versions } = JSON.parse(execFileSync(join(modules, "node", "bin", "node"), ["-p", "JSON.stringify(process.versions)"]));
  const level = readdirSync(join(deps, "leveldb")).find((name) => name.startsWith("leveldb-"));
  const header = readFileSync(join(deps, "snappy", "linux", "snappy-stubs-public.h"), "utf8");
  const snappy = header.match(/(?<=define SNAPPY_(?:MAJOR|MINOR|PATCHLEVEL) )\d+/g).join(".");
  return [
    { name: "Node.js", version: node, within: "pawl", folder: join(modules, "node", "node_modules", `node-linux-${process.arch}`) },
    { name: "LevelDB", version: level.split("-")[1], within: "classic-level", folder: join(deps, "leveldb", level) },
    { name: "Snappy", version: snappy, within: "classic-level", folder: join(deps, "snappy", "snappy") },
    ...Object.entries(versions).flatMap(([name, version]) =>
      version && !NOT_CODE.includes(name) ? { name, version, within: "Node.js" } : [],
    ),
  ];
}
