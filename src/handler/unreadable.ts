// How a worker says that it can't read a payload. The job library throws this too, so this file must load without Node.js.

import { UNREADABLE } from "../base/notstarted.ts";

export const IS_UNREADABLE = Symbol.for("pawl.unreadable");

/** Hands back an attempt whose handler never began. `problem` starts with the field, like "payload.to: expected a string". */
export class UnreadablePayload extends Error {
  readonly [IS_UNREADABLE] = true;

  constructor(problem: string) {
    super(UNREADABLE + problem.replace(/^payload/, ""));
  }
}
