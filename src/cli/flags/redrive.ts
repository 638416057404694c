// The flags that say what a redrive does with the failed run's steps.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { typeable } from "../../base/values.ts";
import { deadLetterWords, type SelectionFlags } from "./job-filter.ts";

export type StepFlags = {
  readonly resume?: boolean;
  readonly fresh?: boolean;
  readonly retry?: readonly string[];
  readonly force?: boolean;
};

export function addStepFlags(command: Command): Command {
  return command
    .option("--resume", "continue the failed run, with its keys and stored steps; usually the default")
    .option("--fresh", "start over, with new keys")
    .option("--retry <step>", "resume, and run this step again although its failure is stored (repeatable)", collect)
    .option("--force", "redrive jobs although their work may have been undone");
}

function collect(name: string, earlier: readonly string[] = []): string[] {
  return [...earlier, name];
}

type StepChoice = { readonly steps?: "resume" | "fresh"; readonly retry?: readonly string[] };

export function stepChoice({ resume, fresh, retry }: StepFlags): StepChoice {
  if (resume && fresh) throw new PawlError("invalid", "give either --resume or --fresh, not both");
  if (retry && fresh) throw new PawlError("invalid", "--retry resumes the run, so it can't be combined with --fresh");
  if (retry) return { steps: "resume", retry };
  return resume || fresh ? { steps: resume ? "resume" : "fresh" } : {};
}

/** For an operation, which selects jobs that nobody has looked at. */
export function bulkStepChoice(flags: StepFlags & SelectionFlags): { readonly steps?: "resume" | "fresh"; readonly force?: true } {
  if (flags.retry) {
    const filter = deadLetterWords(flags);
    const command = filter && typeable(["pawl", "dead-letter", "redrive", ...filter]);
    throw new PawlError("invalid", `--retry needs the jobs' names${command ? `, or \`${command}\`` : ""}`);
  }
  return { ...stepChoice(flags), ...(flags.force && { force: true }) };
}
