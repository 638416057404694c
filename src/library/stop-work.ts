// Lets a workflow's handler stop what it began (H45).

import { GiveUp, WORKFLOW } from "../handler/errors.ts";
import type { WorkflowSteps } from "../handler/workflow-steps.ts";
import type { WorkOutcome } from "../handler/workflow-types.ts";
import type { WorkflowContext } from "./workflow-types.ts";

/**
 * Ends the run's backoffs and waits, and cancels its unfinished descendants. Resolves once they and the steps in flight have ended, with
 * the outcome of every call so far, by name. The promises of the stopped calls never settle. Like a sleep, it needs a unique name.
 *
 * @example
 * const { flight } = await stopWork(ctx, "stop");
 */
export function stopWork(ctx: WorkflowContext, name: string): Promise<Readonly<Record<string, WorkOutcome>>> {
  // The runtime is attached to a function, so that a copy of the context has it too.
  const runtime = (ctx?.waitFor as { readonly [WORKFLOW]?: WorkflowSteps } | undefined)?.[WORKFLOW];
  if (runtime === undefined) throw new GiveUp('stopWork needs the context of a workflow\'s handler, like stopWork(ctx, "stop")');
  return runtime.stop(name) as Promise<Record<string, WorkOutcome>>;
}
