// Decides how hard a question is to answer: typing a name or a number is only for what a slip would make costly. Pure.

/** Up to this many runs may be started by a plain "yes". */
const STARTS_MAX = 25;

/** `action` is the name of an action that asks first, and `count` says to how many things it is done. */
export function needsTyping(action: string, count: number): boolean {
  if (action === "pause" || action === "resume") return false;
  return action === "trigger" || action === "redrive" ? count > STARTS_MAX : true;
}
