// The pages whose commands typed.test.ts runs.

import { basename } from "node:path";
import { commandsOf } from "./console.ts";
import { blocksOf, manualPages, type Page } from "./pages.ts";

const testedElsewhere = ["docs/three-machines.md", "docs/node.md", "docs/docker.md", "docs/kubernetes.md"];

export function jobsOf(page: Page): string[] {
  return blocksOf(page, "json")
    .flatMap((block) => block.split("\n"))
    .filter((line) => /^\{.*"job_type": "(?!container).*\}$/.test(line));
}

export const pages: readonly Page[] = manualPages().filter(
  (page) => commandsOf(page).length + jobsOf(page).length > 0 && !testedElsewhere.includes(page.path),
);

export const names: readonly string[] = [...new Set(pages.map(({ path }) => basename(path, ".md")))];
