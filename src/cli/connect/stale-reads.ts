// Implements --stale. A command can also fall back on stale reads by itself when the cluster has no majority. Scripts must not mistake
// stale data for fresh data, so a command falls back only when it prints to a terminal, and it exits with a nonzero code. The exception is
// `pawl cluster status`, which always falls back, since its purpose is to explain the outage.

import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { StaleAnswer, StaleReads } from "../../client/index.ts";
import { roughDuration } from "../durations.ts";
import { plain, type Io } from "../output.ts";

const STATUS = "cluster status";
// oxfmt-ignore
const readingCommands: ReadonlySet<string> = new Set([
  STATUS, "job ls", "job get", "job history", "job graph", "job why", "job logs", "job export", "execution ls", "execution get",
  "execution logs", "dead-letter ls", "dead-letter show", "alert ls", "queue ls", "queue get", "operation ls", "operation get",
  "namespace ls", "secret ls", "calendar ls", "calendar get", "node ls", "user ls", "token ls", "audit ls", "access ls", "job diff",
  "job erasures", "job types", "group get",
]);

const NO_MAJORITY = "the cluster has no majority";
const STATUS_HINT = "`pawl cluster status` shows the missing nodes";

/** Returns text like "what node-a knew 12 s ago". */
export function stalenessText({ node, ageMs }: StaleAnswer): string {
  if (ageMs === null) return `what ${plain(node)} has stored; it hasn't heard from a leader since it started`;
  return `what ${plain(node)} knew ${roughDuration(ageMs)} ago`;
}

export class StaleAnswers implements StaleReads {
  /** The stalest response that the command has received. */
  oldest: StaleAnswer | undefined;
  hasNoMajority = false;
  private readonly io: Io;
  private mode: "never" | "with_flag" | "fallback" | "always" = "never";
  private isReported = false;

  constructor(io: Io) {
    this.io = io;
  }

  /** Adds --stale to the program's read-only commands. */
  offerIn(program: Command): void {
    for (const group of program.commands) {
      for (const command of group.commands) {
        const name = `${group.name()} ${command.name()}`;
        if (!readingCommands.has(name)) continue;
        command.option("--stale", "read from one node, even without a majority; the data may be out of date");
        command.hook("preAction", () => {
          const { json, out } = command.optsWithGlobals<{ json?: boolean; out?: string }>();
          const isTerminal = this.io.stdout.isTTY === true && json !== true && out === undefined;
          if (command.opts()["stale"] === true) this.mode = "always";
          else this.mode = isTerminal || name === STATUS ? "fallback" : "with_flag";
        });
      }
    }
  }

  isWanted(): boolean {
    return this.mode === "always" || this.hasNoMajority;
  }

  fallBack(): boolean {
    this.hasNoMajority = this.mode === "fallback";
    return this.hasNoMajority;
  }

  received(response: StaleAnswer): void {
    if (this.oldest === undefined || (response.ageMs ?? Infinity) > (this.oldest.ageMs ?? Infinity)) this.oldest = response;
  }

  /** Call this if the command's own output and exit code already report the outage. */
  markReported(): void {
    this.isReported = true;
  }

  /** Called after a command succeeds. Throws "no_quorum" if it printed stale data without --stale. */
  finish(): void {
    if (this.isReported || !this.isWanted()) return;
    const known = this.oldest === undefined ? "what one node knows" : stalenessText(this.oldest);
    if (this.hasNoMajority) throw new PawlError("no_quorum", `${NO_MAJORITY}, so this is ${known}`);
    this.io.stderr.write(`warning: this may be out of date: it is ${known}\n`);
  }

  /** Rewords an error for the CLI. After a stale read, "not found" gets a caveat, because it reflects only one node's view. */
  explain(error: unknown): unknown {
    if (!(error instanceof PawlError)) return error;
    if (this.isWanted() && error.code === "not_found") {
      const hedged = `as far as one node knows, ${error.message}`;
      if (!this.hasNoMajority) return new PawlError(error.code, hedged, { cause: error });
      return new PawlError("no_quorum", `${NO_MAJORITY}; ${hedged}`, { cause: error });
    }
    if (error.reason !== "read_unconfirmed") return error;
    const flag = this.mode === "with_flag" ? ", and --stale shows what one node knows" : "";
    // Keep any progress note that the command appended to the message.
    const added = error.message.replace(/^[^;]*(?:; (?:try|ask) again)?/, "");
    return new PawlError(error.code, `${NO_MAJORITY}${added}; ${STATUS_HINT}${flag}`, {
      cause: error,
      outcome: error.outcome,
      reason: error.reason,
    });
  }
}
