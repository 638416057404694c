// The browser of the dashboard's tests: one that is on this machine, or that is installed first, where PAWL_TEST_BROWSER asks for that.

import { spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import type { Browser } from "playwright-core";

/** The first has no windows to draw, and needs a third of the others' work. */
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome-stable", "google-chrome"];
const APPS = ["/Applications/Google Chrome.app/Contents/MacOS/Google Chrome", "/Applications/Chromium.app/Contents/MacOS/Chromium"];
const FONT = "fonts-dejavu-core";
const APT_MAX_MS = 300_000;

export type Chromium = { readonly path: string } | { readonly missing: string };

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export function onThisMachine(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  return [...NAMES.flatMap((name) => folders.map((folder) => join(folder, name))), ...APPS].find(isProgram);
}

/** `PAWL_TEST_BROWSER` is a path, `none`, or `install`, which installs one if needed. By default, this machine's browser is used. */
export async function findChromium(setting = process.env["PAWL_TEST_BROWSER"] ?? ""): Promise<Chromium> {
  if (setting === "none") return { missing: "PAWL_TEST_BROWSER is none" };
  if (setting !== "" && setting !== "install") {
    if (isProgram(setting)) return { path: setting };
    throw new Error(`PAWL_TEST_BROWSER: there is no program ${setting}`);
  }
  const found = onThisMachine();
  if (found !== undefined) return { path: found };
  if (setting === "") return { missing: "no Chromium is installed" };
  await install();
  const installed = onThisMachine();
  if (installed === undefined) throw new Error("apt-get has installed a Chromium, but there is none on the PATH");
  return { path: installed };
}

async function install(): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error("PAWL_TEST_BROWSER is install, but only root can install a Chromium");
  await aptGet("update");
  const add = (name: string): Promise<void> => aptGet("install", "--yes", "--no-install-recommends", name, FONT);
  // Older systems have no package without windows.
  await add("chromium-headless-shell").catch(() => add("chromium"));
}

async function aptGet(...args: readonly string[]): Promise<void> {
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const child = spawn("apt-get", args, { env, stdio: ["ignore", "pipe", "pipe"], timeout: APT_MAX_MS });
  let said = "";
  const hear = (text: string): void => {
    said = `${said}${text}`.slice(-2_000);
  };
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", hear);
  const code = await new Promise<number | string | null>((resolve, reject) => {
    child.once("error", (error) => reject(new Error(`no Chromium can be installed here: ${error.message}`)));
    child.once("exit", (status, signal) => resolve(status ?? signal));
  });
  if (code !== 0) throw new Error(`apt-get ${args.join(" ")} ended with ${code}:\n${said}`);
}

/** Speaks to nobody but the pages that it opens. */
export async function launch(path: string): Promise<Browser> {
  const { chromium } = await import("playwright-core");
  const quiet = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  const args = ["--disable-gpu", "--no-first-run", ...quiet];
  return chromium.launch({ executablePath: path, args, chromiumSandbox: process.getuid?.() !== 0 });
}
