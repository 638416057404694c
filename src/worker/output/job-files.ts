// Interprets what a program wrote to $PAWL_RESULT and $PAWL_CHECKPOINT. An empty file is ignored, since a write may be in progress.
// (F1) An attempt reads exactly the checkpoint that the previous attempt wrote, apart from whitespace around JSON.

import { messageOf } from "../../base/errors.ts";
import { checkpointText, jsonOrText, resultOmitted, succeededWith } from "../../handler/values.ts";
import type { RunContext, RunOutcome } from "../executor.ts";

export type WrittenText = { readonly text: string } | { readonly problem: string };

export function resultIn(written: WrittenText, context: RunContext): RunOutcome {
  if ("problem" in written) return resultOmitted(`$PAWL_RESULT ${written.problem}`, context);
  return succeededWith(jsonOrText(written.text), context);
}

export class ProgressSaver {
  private readonly context: Pick<RunContext, "save" | "output">;
  private told = "";

  constructor(context: Pick<RunContext, "save" | "output">) {
    this.context = context;
  }

  /** Calls `read` and saves its text as a checkpoint. If that fails, a warning is logged and the attempt continues. */
  take(read: () => WrittenText): void {
    try {
      const written = read();
      if ("problem" in written) this.warn(`$PAWL_CHECKPOINT ${written.problem}`);
      else if (written.text !== "") this.context.save?.(checkpointText(parseCheckpoint(written.text)));
    } catch (error) {
      this.warn(messageOf(error));
    }
  }

  private warn(text: string): void {
    if (text !== this.told) this.context.output.write("log", `warn not saved: ${text}\n`);
    this.told = text;
  }
}

/** Parses the text as JSON only if it would round-trip exactly (F1). */
function parseCheckpoint(text: string): unknown {
  try {
    const value = JSON.parse(text) as unknown;
    return typeof value !== "string" && JSON.stringify(value) === text.trim() ? value : text;
  } catch {
    return text;
  }
}

export function checkpointFileText(checkpoint: string): string {
  const value = JSON.parse(checkpoint) as unknown;
  return typeof value === "string" ? value : `${JSON.stringify(value)}\n`;
}
