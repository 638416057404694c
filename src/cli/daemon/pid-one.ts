// PID 1 must reap orphaned processes, but Node reaps only its own children. So if Pawl is PID 1, it restarts as a shell's child.
// (I1) The shell passes signals, standard input and the exit code through.

import { existsSync } from "node:fs";
import { ownArguments } from "../../base/packed.ts";

const SHELL = "/bin/sh";

/** Runs "$@" in the background. Stdin is passed through descriptor 3, because background commands otherwise get /dev/null. */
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

/** If this process is PID 1, execs a shell and never returns. Does nothing without /bin/sh. */
export function leaveFirstProcess(): void {
  if (process.pid !== 1 || !existsSync(SHELL)) return;
  process.execve!(SHELL, underShell([process.execPath, ...ownArguments()]), process.env);
}
