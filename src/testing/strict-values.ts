// Drops the results and checkpoints that the server wouldn't take from `work`.

import { checkValue, opaque } from "../api/json.ts";
import { messageOf } from "../base/errors.ts";
import { resultOmitted } from "../handler/values.ts";
import type { Supervisor } from "./handler-time.ts";

export function withStrictValues(supervisor: Supervisor): Supervisor {
  return async (context, wait, run) => {
    const save = (text: string): void => {
      const problem = problemOf(text, "checkpoint");
      if (problem === undefined) context.save?.(text);
      else context.output.write("log", `warn not saved: ${problem}\n`);
    };
    const outcome = await supervisor({ ...context, save }, wait, run);
    const problem = outcome.ok && outcome.result !== undefined ? problemOf(outcome.result, "result") : undefined;
    return problem === undefined ? outcome : resultOmitted(`Pawl refused it (${problem})`, context);
  };
}

function problemOf(text: string, what: string): string | undefined {
  try {
    checkValue(JSON.parse(text), what, opaque);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
