// --run-as: wraps an imported command in sudo, so it runs as the same user as under the old scheduler.

import { typeable } from "../../base/values.ts";
import { recordIn, textIn, type Fields } from "./unknown-values.ts";

/** -n disables the password prompt. -E keeps the job's environment, including secrets. -H sets HOME for the target user. */
const SUDO = ["sudo", "-nEH"] as const;
/** sudo drops these variables even with -E, so we pass them as arguments. Don't add others, as arguments show up in `ps` and logs. */
const DROPPED = new RegExp(
  "^(?:PATH|HOME|USER|SHELL|IFS|CDPATH|ENV|BASH_ENV|ZDOTDIR|TMPDIR|TMPPREFIX|NLSPATH|TERMINFO(?:_DIRS)?|JAVA_TOOL_OPTIONS|LD_\\w+" +
    "|PERL5?LIB|PERL5OPT|PYTHON(?:HOME|PATH|USERBASE)|RUBY(?:LIB|OPT)|NODE_(?:OPTIONS|PATH))$",
);

export function namedUser(job: Fields): string | undefined {
  return textIn(recordIn(job, "labels"), "user");
}

export function jobAsUser<Job extends Fields>(job: Job, user: string): Job {
  const { command, argv: words, env, cwd, ...rest } = recordIn(job, "payload");
  const variables = Object.entries(recordIn(env));
  const kept = variables.filter(([name]) => !DROPPED.test(name));
  const exports = variables.filter(([name]) => DROPPED.test(name)).map(([name, value]) => `export ${name}=${typeable([String(value)])}`);
  // Like cron, carry on if the home directory is missing, as it is for many system users.
  const change = cwd === "~" ? "cd 2>/dev/null" : `cd ${typeable([typeof cwd === "string" ? cwd : "/"])} || exit`;
  const work = typeof command === "string" ? command : typeable(["exec", ...(Array.isArray(words) ? words.map(String) : [])]);
  const argv = [...SUDO, ...userFlags(user), "/bin/sh", "-c", `${[...exports, change].join("; ")}\n${work}`];
  const payload = { argv, ...(kept.length > 0 && { env: Object.fromEntries(kept) }), cwd: "/", ...rest };
  return { ...job, payload };
}

/** Converts a user to sudo flags. Also accepts FreeBSD's user:group/class and systemd's numeric ids. */
function userFlags(named: string): string[] {
  const [user = "", group] = named.replace(/\/.*/, "").split(":");
  return ["-u", /^\d+$/.test(user) ? `#${user}` : user, ...(group === undefined ? [] : ["-g", group])];
}

/** Returns text like "as www-data: php export.php" if `jobAsUser` built this command. */
export function runAsText(argv: readonly unknown[]): string | undefined {
  const script = String(argv.at(-1));
  if (!SUDO.every((word, at) => argv[at] === word) || !script.includes("\n")) return undefined;
  return `as ${String(argv[SUDO.length + 1])}: ${script.slice(script.indexOf("\n") + 1)}`;
}
