// Owns: what becomes of what a program wrote into the files $PAWL_RESULT and $PAWL_CHECKPOINT, wherever these lie.
// (F1) A program reads what the one before it wrote, to the letter, but for white space around JSON.
// - An empty file is one that is being written.

import { messageOf } from "../../base/errors.ts";
import { checkpointText } from "../checkpoints.ts";
import type { RunContext, RunOutcome } from "../executor.ts";
import { jsonOrText, resultOmitted, succeededWith } from "./result.ts";

/** The text of a file, or what is wrong with it. */
export type WrittenText = { readonly text: string } | { readonly problem: string };

/** Of work that is done. */
export function resultIn(written: WrittenText, context: RunContext): RunOutcome {
  if ("problem" in written) return resultOmitted(`$PAWL_RESULT ${written.problem}`, context);
  return succeededWith(jsonOrText(written.text), context);
}

/** How far one attempt says that it has got. */
export class ProgressSaver {
  private readonly context: Pick<RunContext, "save" | "output">;
  private told = "";

  constructor(context: Pick<RunContext, "save" | "output">) {
    this.context = context;
  }

  /** What `read` throws is no failure of the work either. */
  take(read: () => WrittenText): void {
    try {
      const written = read();
      if ("problem" in written) this.warn(`$PAWL_CHECKPOINT ${written.problem}`);
      else if (written.text !== "") this.context.save?.(checkpointText(valueOf(written.text)));
    } catch (error) {
      this.warn(messageOf(error));
    }
  }

  private warn(text: string): void {
    if (text !== this.told) this.context.output.write("log", `warn not saved: ${text}\n`);
    this.told = text;
  }
}

/** (F1) */
function valueOf(text: string): unknown {
  try {
    const value = JSON.parse(text) as unknown;
    return typeof value !== "string" && JSON.stringify(value) === text.trim() ? value : text;
  } catch {
    return text;
  }
}

/** A checkpoint as the next attempt finds it in its file. */
export function textOfCheckpoint(checkpoint: string): string {
  const value = JSON.parse(checkpoint) as unknown;
  return typeof value === "string" ? value : `${JSON.stringify(value)}\n`;
}
