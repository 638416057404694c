// The actions on a workflow's run that waits for a signal or a child.

import { change, fetchApi } from "../app/api.ts";
import { to } from "../app/router.ts";
import type { Execution } from "../app/types.ts";
import type { Action } from "./actions.ts";
import { nameOf } from "../app/job-names.ts";
import { signalText } from "../../descriptions/consequences.ts";
import { operand, parseExactJson } from "../../base/values.ts";

/** Whether a plain wake would be refused, because it could end a deadline. */
export function needsNamedWake({ waits = [] }: Execution): boolean {
  const kinds = new Set(waits.map(({ kind, error }) => (error === undefined ? kind : "retry")));
  return !kinds.has("retry") && (kinds.has("signal") || kinds.has("call"));
}

const topicsOf = ({ waits = [] }: Execution): readonly string[] => waits.flatMap(({ topics = [] }) => topics);

/** They take the run's id. */
export function waitActions(run: Execution): readonly Action[] {
  const { waits = [], detail } = run;
  const awaited = topicsOf(run);
  const timed = detail === "sleeping" && needsNamedWake(run) ? waits.find(({ kind }) => kind !== "call") : undefined;
  const actions = [...(awaited.length === 0 ? [] : [signalAction(awaited)]), ...(timed === undefined ? [] : [endWaitAction(timed.name)])];
  return actions.map((action) => ({ ...action, target: nameOf(run) }));
}

function signalAction(awaited: readonly string[]): Action {
  // With "approved" preselected, one Enter too many would approve.
  const only = awaited.length === 1 ? awaited.join() : "";
  return {
    name: "signal",
    label: "Send signal",
    title: "Send a signal to",
    permission: "jobs:signal",
    asks: [
      { name: "topic", label: "Topic", value: only, choices: awaited, says: (topic) => signalText(topic, awaited), isNeeded: true },
      { name: "value", label: "Value", hint: '{"by": "ann"}', note: "Optional, as JSON" },
    ],
    command: (id, { topic = only, value = "" } = {}) => [
      "pawl",
      "execution",
      "signal",
      ...[id, topic || "TOPIC", ...(value.trim() ? [value] : [])].map(operand),
    ],
    call: async (id, { topic = only, value = "" } = {}) => {
      const body = { topic, value: valueOf(value) };
      // Somebody else may have answered while the dialog was open.
      const now = topicsOf((await fetchApi<Execution>(to(["executions", id]), { isDecisive: true })).body);
      if (now.length === 0 || (awaited.includes(topic) && !now.includes(topic)))
        throw new Error(`The run no longer waits for ${awaited.join(" or ")}, so the signal wasn't sent.`);
      await change(`Signalling ${id}`, "POST", to(["executions", id, "signal"]), body);
      const doubt = signalText(topic, now);
      return { text: `The signal ${topic} was sent. ${doubt}`.trim(), isBad: doubt !== "" };
    },
  };
}

function valueOf(json: string): unknown {
  try {
    return json.trim() === "" ? undefined : parseExactJson(json);
  } catch (error) {
    if (error instanceof RangeError) throw error;
    throw new Error('The value must be JSON, like {"by": "ann"} or "yes".');
  }
}

function endWaitAction(wait: string): Action {
  return {
    name: "wake",
    label: "End wait",
    title: "End a wait of",
    permission: "jobs:trigger",
    asks: [],
    about: `This ends ${wait} as if its time had run out, so the workflow does what it does after that timeout.`,
    command: (id) => ["pawl", "execution", "wake", id, "--wait", wait],
    call: async (id) => {
      await change(`Waking ${id}`, "POST", to(["executions", id, "wake"], { wait }));
      return { text: `${wait} has ended.` };
    },
  };
}
