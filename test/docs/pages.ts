// The manual as the tests and `npm run docs` see it: README.md and the pages under docs/, their headings, pieces of code and links.

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dirname, "..", "..");

export type Page = { readonly path: string; readonly text: string };

/** Made of measured figures by `npm run bench:docs`, and held by a test of its own. */
const measured = "benchmarks.md";

export function pageAt(path: string): Page {
  return { path, text: readFileSync(join(root, path), "utf8") };
}

/** The README, and the pages in the order of the manual's index. */
export function manualPages(): Page[] {
  const [readme, index] = [pageAt("README.md"), pageAt("docs/README.md")];
  const names = readdirSync(join(root, "docs")).filter((name) => name.endsWith(".md") && name !== measured);
  const placeOf = (name: string): number => index.text.indexOf(`](${name})`);
  return [readme, ...names.toSorted((a, b) => placeOf(a) - placeOf(b)).map((name) => pageAt(`docs/${name}`))];
}

/** The pages that `npm run docs` writes tables into. */
export function tablePages(): Page[] {
  return [...manualPages(), pageAt("test/mutants/README.md"), pageAt("bench/measured/faults.md")];
}

/** Cells of the first column of the tables, without backticks; of a part of the page, if its heading is given. */
export function firstCells({ text, path }: Page, heading?: string): string[] {
  const part = heading === undefined ? text : text.split(`\n## ${heading}\n`)[1]?.split("\n## ")[0];
  if (part === undefined) throw new Error(`${path} has no heading ${heading}`);
  return [...part.matchAll(/^\| ([^|]+?) \|/gm)].map(([, cell]) => (cell as string).replaceAll("`", ""));
}

/** What stands in fences of a language. */
export function blocksOf({ text }: Page, language: string): string[] {
  return [...text.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, "gm"))].map(([, block]) => block as string);
}

export function withoutBlocks({ text }: Page): string {
  return text.replaceAll(/^```[\s\S]*?^```/gm, "");
}

/** Lines of shell blocks, and pieces of code in the text. */
export function codePieces(page: Page): string[] {
  const inline = [...withoutBlocks(page).matchAll(/`([^`]+)`/g)].map(([, code]) => code as string);
  return [...blocksOf(page, "sh").flatMap((block) => block.split("\n")), ...inline];
}

/** Targets of links. */
export function linksOf(page: Page): string[] {
  return [...withoutBlocks(page).matchAll(/\]\(([^)\s]+)\)/g)].map(([, target]) => target as string);
}

/** The anchors that GitHub makes of headings. */
export function anchorsOf(page: Page): Set<string> {
  const titles = [...withoutBlocks(page).matchAll(/^#+ (.+)$/gm)].map(([, title]) => title as string);
  return new Set(titles.map((title) => title.toLowerCase().replaceAll(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")));
}
