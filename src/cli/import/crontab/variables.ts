// Tracks the NAME=value lines of a crontab or anacrontab, and applies them to the commands that follow.

import { keepingBackground } from "../../../definition/background.ts";
import { limits } from "../../../limits.ts";
import { unreadable } from "../cron-fields.ts";
import type { SourceLine } from "../imported-jobs.ts";
import type { CronCommand } from "./line.ts";
import type { Fields } from "../unknown-values.ts";

/** Cron, anacron and systemd try a command once, and let it run for as long as it takes. */
export const onceWithoutLimit = { retry: { max_attempts: 1 }, timeout: `P${limits.timeoutMaxMs / 86_400_000}D` } as const;

/** These configure cron's mail, but commands can read them too. */
export const mailVariables: readonly string[] = ["MAILTO", "MAILFROM", "CONTENT_TYPE", "CONTENT_TRANSFER_ENCODING"];
/** Variables that aren't passed to commands. */
const cronOnly: ReadonlySet<string> = new Set(["LOGNAME", "NO_MAIL_OUTPUT"]);

export class CronSettings {
  private readonly variables = new Map<string, string>();
  private shell = "/bin/sh";
  /** Why the commands from here on can't be imported. */
  private obstacle: string | undefined;

  /** Returns a note if the setting has no effect in Pawl. */
  set({ line, text }: SourceLine, name: string, value: string): string[] {
    if (!/^[A-Za-z_]\w*$/.test(name) || name.startsWith("PAWL_"))
      this.obstacle ??= `jobs can't have the environment variable of line ${line}; rename or remove it`;
    else if (name === "SHELL") this.shell = value;
    else if (!cronOnly.has(name)) this.variables.set(name, value);
    if (name !== "MAILTO" || value === "") return [];
    return [
      `line ${line}: ${text}: Pawl doesn't mail output; to get an email when a job fails: \`pawl alert add --on failed --email ADDRESS\``,
    ];
  }

  payloadOf({ run, input }: CronCommand): Fields {
    if (this.obstacle !== undefined) throw unreadable(this.obstacle);
    const env = { ...Object.fromEntries(this.variables), ...(this.shell === "/bin/sh" ? {} : { SHELL: this.shell }), ...keepingBackground };
    const command = inForeground(run);
    return {
      ...(this.shell === "/bin/sh" ? { command } : { argv: [this.shell, "-c", command] }),
      env,
      cwd: "~",
      ...(input === undefined ? {} : { stdin: input }),
    };
  }
}

export function endsInBackground(command: string): boolean {
  return /[^&\\>]&$/.test(command);
}

/** So that a run shows how its work ended, drop a trailing &, or append `wait` if there is more than one &. */
function inForeground(run: string): string {
  if (!endsInBackground(run)) return run;
  const rest = run.slice(0, -1).trimEnd();
  return /(?<![&>])&(?![&>])/.test(rest) ? `${run} wait` : rest;
}

export function unquoted(value: string): string {
  return /^(["'])(.*)\1$/.exec(value)?.[2] ?? value;
}

export function descriptionOf(text: string): Fields {
  return text === ""
    ? {}
    : {
        description: Array.from(text)
          .slice(0, limits.descriptionMaxChars / 2)
          .join(""),
      };
}
