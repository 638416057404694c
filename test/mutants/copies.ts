// Owns: the private copies of the checkout that mutants are put into. The checkout itself is never changed, and what is changed in it
// during the run does not count.

import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { edited, occurrences } from "./mutant.ts";
import type { Edit } from "./mutant.ts";

const PARTS = ["src", "test", "bench", "docs", "bin", "README.md", "CHANGELOG.md", "package.json", "tsconfig.json"];

export class Copies {
  private readonly folder = mkdtempSync(join(tmpdir(), "pawl-mutants-"));
  private made = 0;
  /** Copies are used again: making one, and compiling it under a new path, takes longer than most killers. */
  private readonly idle: string[] = [];

  constructor(root: string) {
    for (const part of PARTS) cpSync(join(root, part), join(this.folder, "sound", part), { recursive: true });
    symlinkSync(join(root, "node_modules"), join(this.folder, "node_modules"));
  }

  /** A copy with these edits. Throws when one of them does not apply exactly once. */
  make(edits: readonly Edit[] = []): string {
    const copy = this.idle.pop() ?? join(this.folder, String(++this.made));
    if (!existsSync(copy)) cpSync(join(this.folder, "sound"), copy, { recursive: true });
    for (const edit of edits) {
      const file = join(copy, edit.file);
      const text = readFileSync(file, "utf8");
      const count = occurrences(text, edit);
      if (count !== 1) throw new Error(`${edit.file} has ${JSON.stringify(edit.find.slice(0, 60))} ${count} times`);
      writeFileSync(file, edited(text, edit));
    }
    return copy;
  }

  release(copy: string, edits: readonly Edit[]): void {
    for (const { file } of edits) cpSync(join(this.folder, "sound", file), join(copy, file));
    this.idle.push(copy);
  }

  close(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
