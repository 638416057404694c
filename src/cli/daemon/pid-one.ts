// Owns: what process 1 owes to all others, when this program is that, as in a container: taking note of the end of processes whose parent
// has gone. Node does so only for its own children, and each other one would keep its number for ever. So a shell becomes process 1
// instead and starts the program again.
// (I1) Signals, standard input and the exit code pass through.

import { existsSync } from "node:fs";
import { ownArguments } from "../../base/packed.ts";

const SHELL = "/bin/sh";

/** The program is "$@". What a shell starts in the background reads nothing unless it is told what. */
const SCRIPT = `exec 3<&0
early=
for name in TERM INT HUP; do trap "early=$name" $name; done
"$@" <&3 3<&- &
program=$!
exec 3<&-
for name in TERM INT HUP; do trap "kill -$name $program" $name; done
[ -z "$early" ] || kill -$early $program
while :; do
  wait $program
  code=$?
  kill -0 $program 2>/dev/null || exit $code
done`;

export function underShell(program: readonly string[]): readonly string[] {
  return [SHELL, "-c", SCRIPT, "pawl", ...program];
}

/** Does not return where this is process 1, unless there is no shell, or a Node that cannot be replaced. */
export function leaveFirstProcess(): void {
  if (process.pid !== 1 || process.execve === undefined || !existsSync(SHELL)) return;
  process.execve(SHELL, underShell([process.execPath, ...ownArguments()]), process.env);
}
