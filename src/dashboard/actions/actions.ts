// The dashboard's actions. Buttons, dialogs, shortcuts and CLI equivalents are all generated from these definitions.
// (D2) An irreversible action makes the user type the target's name. An action that needs input asks for it.
//      One that affects several jobs, or runs a paused job, asks for confirmation. All others run immediately.

import { operand, typeable, type CommandWord } from "../../base/values.ts";
import { change, fetchApi } from "../app/api.ts";
import { tookMs } from "../jobs/last-run.ts";
import { managedText, type ManagedResult } from "../jobs/drift-notice.ts";
import { ownerOf } from "../../definition/queues.ts";
import { editedSettings, queueChange, queueOptions, queueFormValues, type DialogValues } from "../cluster/queues.ts";
import type { Permission } from "../access/permissions.ts";
import { to } from "../app/router.ts";
import type { Execution, Queue } from "../app/types.ts";
import { duration } from "../../descriptions/humanize.ts";
import type { WaitKind } from "../../definition/actions.ts";
import { nameOf } from "../app/job-names.ts";
import { BEGUN_KEYS, cancelText, keyText } from "../../descriptions/consequences.ts";
import { cancelPermanently, isFinal, predictDeletion } from "./cancellation.ts";
import { awaitedEvent, waitText } from "../format/wait-reason.ts";

export type ActionResult = {
  readonly text: string;
  readonly link?: { readonly text: string; readonly address: string };
  readonly isBad?: boolean;
  readonly once?: OneTimeSecret;
  /** The run that the action started, so the job's page can show it. */
  readonly started?: { readonly jobId: string; readonly executionId: string };
};
/** A secret that is shown only once, along with ways to use it, such as a link or a command. */
export type OneTimeSecret = {
  readonly name: string;
  readonly secret: string;
  readonly others?: readonly { readonly label: string; readonly text: string }[];
};

export type PromptField = {
  readonly name: string;
  readonly label: string;
  readonly value?: string;
  readonly hint?: string;
  readonly note?: string;
  readonly isNeeded?: boolean;
  /** Masks the input, like a password. */
  readonly isHidden?: boolean;
  /** Its value is "on" or empty. */
  readonly isCheckbox?: boolean;
  /** Offered as radio buttons, followed by one for any other text. */
  readonly choices?: readonly string[];
  /** Explains the text that the user has entered. The explanation updates as they type. */
  readonly says?: (text: string) => string;
};

export type Action = {
  readonly name: string;
  readonly label: string;
  /** The dialog's title, which defaults to the label. The target's name is appended to the title. */
  readonly title?: string;
  /** The permission required in the target's namespace, or in all namespaces if `isOfAll` is set. Undefined if none is required. */
  readonly permission: Permission | undefined;
  readonly isOfAll?: true;
  readonly key?: string | undefined;
  /** Describes the irreversible effect. If set, the user must confirm by typing the name (D2). */
  readonly warning?: string;
  /** Fields to prompt for (D2), shown below the `about` text. An empty list gives a plain confirmation dialog. */
  readonly asks?: readonly PromptField[];
  readonly about?: string;
  /** Like `about`, for a text that depends on the dialog's targets or values. */
  readonly describe?: (ids: readonly string[], values: DialogValues) => string;
  /** Asks the node what the action would set off. The dialog can't be confirmed before it has the answer. */
  readonly predict?: (ids: readonly string[], values: DialogValues) => Promise<string>;
  /** Whether the dialog's values leave this target out. */
  readonly leavesOut?: (id: string, values: DialogValues) => boolean;
  /** The dialog offers to make the cancellation final, as the value `final`. */
  readonly canBeFinal?: boolean;
  /** What the dialog calls the target, if that is a run. */
  readonly target?: string;
  readonly command: (id: string, values?: DialogValues) => readonly CommandWord[];
  readonly call: (id: string, values?: DialogValues) => Promise<ActionResult>;
  /** Shows a failure of `call` on the page, instead of in the dialog. */
  readonly showFailure?: (failure: unknown) => Promise<void>;
  /** The batch version of `call`, if the API has one. Reports progress and returns an error message for each rejected id. */
  readonly callMany?: (ids: readonly string[], onProgress: (done: number) => void, values?: DialogValues) => Promise<readonly string[]>;
  /** Uses `callMany` even for one job, because it leaves out jobs that `call` would run. */
  readonly isBulk?: true;
};

export const jobPath = (id: string): string => `/jobs/${encodeURIComponent(id)}`;

/** A new run may have to wait, for example for a paused queue. So this asks the node, and uses `started` only if nothing holds it. */
export async function startedRun(
  jobId: string,
  executionId: string,
  started = `Started a run of ${nameOf(jobId)}.`,
): Promise<ActionResult> {
  const address = to(["executions", executionId]);
  // The change was made, so a failed read must not turn it into an error.
  const { body: run } = await fetchApi<Execution>(address).catch(() => ({ body: undefined }));
  const isWaiting = run === undefined || (run.status === "queued" && run.waiting_for !== undefined);
  const text = isWaiting ? `Queued a run of ${nameOf(jobId)}.${run?.waiting_for ? ` ${waitText(run.waiting_for)}.` : ""}` : started;
  return { text, link: { text: "View run", address }, started: { jobId, executionId } };
}

/** With `only`, the server refuses if the run has moved on. So a stale "Retry now" can't end a sleep. */
function wakeAction(label: string, done: string, only?: WaitKind, about?: string): Action {
  return {
    name: "wake",
    label,
    permission: "jobs:trigger",
    ...(about !== undefined && { title: label.replace(/ now$/, ""), asks: [], about }),
    command: (id) => ["pawl", "job", "wake", operand(id)],
    call: async (id) => {
      await change(`Waking ${nameOf(id)}`, "POST", to(["jobs", id, "wake"], { status: only }));
      return { text: `${nameOf(id)} ${done}.` };
    },
  };
}

/** Sleeps and delays are intended, so ending one asks first. */
export const wakeActions = {
  retrying: {
    ...wakeAction("Retry now", "is due for its retry now", "retrying"),
    about: "This skips the rest of the backoff. A retry uses up an attempt, so fix the cause first.",
  },
  sleeping: wakeAction("Wake now", "was woken", "sleeping", "This skips the rest of the sleep. Steps that have succeeded don't run again."),
  scheduled: wakeAction("Start now", "is due now", "scheduled", "This moves the scheduled time to now. It doesn't add a run."),
  other: wakeAction("Wake now", "was woken", undefined, "This skips the rest of the current wait. It doesn't add a run."),
} satisfies Record<WaitKind | "other", Action>;

export const jobActions = {
  trigger: {
    name: "trigger",
    label: "Run now",
    permission: "jobs:trigger",
    key: "r",
    command: (id) => ["pawl", "job", "trigger", operand(id)],
    call: async (id) => {
      const { execution_id: started } = await change<{ execution_id: string }>(`Running ${nameOf(id)}`, "POST", `${jobPath(id)}/trigger`);
      return startedRun(id, started);
    },
  },
  pause: {
    name: "pause",
    label: "Pause",
    permission: "jobs:write",
    key: "p",
    command: (id) => ["pawl", "job", "pause", operand(id)],
    call: async (id) => {
      const done = await change<ManagedResult>(`Pausing ${nameOf(id)}`, "POST", `${jobPath(id)}/pause`);
      return { text: `${nameOf(id)} is paused. It gets no new run until you resume it.${managedText(done)}` };
    },
  },
  resume: {
    name: "resume",
    label: "Resume",
    permission: "jobs:write",
    key: "p",
    command: (id) => ["pawl", "job", "resume", operand(id)],
    call: async (id) => {
      const done = await change<ManagedResult>(`Resuming ${nameOf(id)}`, "POST", `${jobPath(id)}/resume`);
      return { text: `${nameOf(id)} was resumed.${managedText(done)}` };
    },
  },
  delete: {
    name: "delete",
    label: "Delete",
    permission: "jobs:write",
    warning:
      "The job won't run again, and its queued and sleeping runs are cancelled. " +
      "Runs in progress can finish, but a workflow begins no further step.",
    predict: (ids, values) => predictDeletion(ids, isFinal(values)),
    command: (id, values?: DialogValues) => ["pawl", "job", "rm", operand(id), ...(isFinal(values) ? ["--final"] : [])],
    call: async (id, values?: DialogValues) => {
      if (isFinal(values)) return cancelPermanently(id);
      const done = await change<ManagedResult>(`Deleting ${nameOf(id)}`, "DELETE", jobPath(id));
      return { text: `${nameOf(id)} was deleted.${managedText(done)}` };
    },
  },
} satisfies Record<string, Action>;

const CANCELLING = "A cancelled run isn't retried.";

export const executionActions = {
  wake: {
    name: "wake",
    label: "Wake now",
    title: "Wake run",
    permission: "jobs:trigger",
    asks: [],
    command: (id) => ["pawl", "execution", "wake", id],
    call: async (id) => {
      await change(`Waking ${id}`, "POST", `/executions/${encodeURIComponent(id)}/wake`);
      return { text: "The run was woken." };
    },
  },
  cancel: {
    name: "cancel",
    label: "Cancel run",
    permission: "executions:cancel",
    asks: [],
    about: CANCELLING,
    predict: async ([id = ""]) => cancelText((await fetchApi<Execution>(to(["executions", id]), { isDecisive: true })).body.cancel_effects),
    command: (id) => ["pawl", "execution", "cancel", id],
    call: async (id) => {
      const { status } = await change<{ status: string }>(`Cancelling ${id}`, "POST", `/executions/${encodeURIComponent(id)}/cancel`);
      return { text: status === "cancelled" ? "The run was cancelled." : "Cancelling the run. Its node has been notified." };
    },
  },
} satisfies Record<string, Action>;

/** The confirmation shows the run's elapsed time, so the user can see how much work would be lost. */
export function cancelRun(run: Execution, nowMs: number): Action {
  const ms = tookMs(run, nowMs);
  const idle =
    run.sleep === undefined
      ? `is waiting to ${run.detail === "retrying" ? "retry" : "start"}`
      : `is ${awaitedEvent(run) ? "waiting" : "sleeping"} in ${run.sleep}`;
  const state = ms === undefined ? idle : `has been running for ${duration(ms)}`;
  return { ...executionActions.cancel, title: "Cancel the run of", target: nameOf(run), about: `${nameOf(run)} ${state}. ${CANCELLING}` };
}

/** Cancelling a one-off job's only run also ends the job. The user can make that final. */
export function cancelOnlyRun(run: Execution, nowMs: number): Action {
  const plain = cancelRun(run, nowMs);
  return {
    ...plain,
    canBeFinal: true,
    predict: async (ids, values) => `${await executionActions.cancel.predict(ids)} ${isFinal(values) ? keyText(true) : BEGUN_KEYS}`,
    command: (id, values) => (isFinal(values) ? ["pawl", "job", "rm", operand(run.job_id), "--final", "--running"] : plain.command(id)),
    call: (id, values) => (isFinal(values) ? cancelPermanently(run.job_id, "cancel") : plain.call(id)),
  };
}

/** Ends the backoff or sleep of one run, where its job may have several. */
export function wakeRun({ detail }: Execution): Action {
  const { label, about = "" } = wakeActions[detail === "retrying" ? detail : "sleeping"];
  return { ...executionActions.wake, label, about };
}

export const operationActions = {
  stop: {
    name: "stop-operation",
    label: "Stop",
    permission: "jobs:trigger",
    command: (id) => ["pawl", "operation", "cancel", id],
    call: async (id) => {
      await change(`Stopping operation ${id}`, "POST", `/operations/${encodeURIComponent(id)}/cancel`);
      return { text: "The operation was stopped. The changes it already made are kept." };
    },
  },
} satisfies Record<string, Action>;

export const memberActions = {
  lead: {
    name: "lead",
    label: "Make leader",
    permission: "cluster:operate",
    isOfAll: true,
    command: (id) => ["pawl", "cluster", "transfer", operand(id)],
    call: async (id) => {
      await change(`Transferring leadership to ${id}`, "POST", "/cluster/transfer", { to: id });
      return { text: `${id} is the leader, or will be shortly.` };
    },
  },
  promote: {
    name: "promote",
    label: "Promote to voter",
    permission: "cluster:admin",
    isOfAll: true,
    command: (id) => ["pawl", "cluster", "promote", operand(id)],
    call: async (id) => {
      await change(`Promoting ${id}`, "POST", `/cluster/members/${encodeURIComponent(id)}/promote`);
      return { text: `${id} is now a voter.` };
    },
  },
  remove: {
    name: "remove",
    label: "Remove",
    permission: "cluster:admin",
    isOfAll: true,
    warning: "Once its runs have ended, the node will no longer be a member, and can't rejoin this cluster with its current data.",
    command: (id) => ["pawl", "cluster", "remove", operand(id)],
    call: async (id) => {
      await change(`Removing ${id}`, "DELETE", `/cluster/members/${encodeURIComponent(id)}`);
      return { text: `${id} was removed, or will be shortly.` };
    },
  },
} satisfies Record<string, Action>;

const reasonFields: readonly PromptField[] = [
  { name: "reason", label: "Reason", hint: "the warehouse is down", note: "Shown to anyone who checks why a run is waiting" },
];

export function reasonIn({ reason = "" }: DialogValues = {}): {
  readonly option: readonly string[];
  readonly body: { readonly reason?: string };
} {
  const text = reason.trim();
  return text === "" ? { option: [], body: {} } : { option: ["--reason", text], body: { reason: text } };
}

const queuePath = (name: string): string => `/queues/${encodeURIComponent(name)}`;

const WEIGHT_NOTE = "Its share of starts when other queues have runs waiting too";

export const queueActions = {
  pause: {
    name: "pause-queue",
    label: "Pause",
    permission: "queues:write",
    asks: reasonFields,
    about: "No runs start in this queue until you resume it. Runs in progress continue, and new ones wait.",
    command: (name, values) => ["pawl", "queue", "pause", operand(name), ...reasonIn(values).option],
    call: async (name, values) => {
      await change(`Pausing ${name}`, "POST", `${queuePath(name)}/pause`, reasonIn(values).body);
      return { text: `${name} is paused. Its runs will wait.` };
    },
  },
  resume: {
    name: "resume-queue",
    label: "Resume",
    permission: "queues:write",
    command: (name) => ["pawl", "queue", "resume", operand(name)],
    call: async (name) => {
      const reply = (await change(`Resuming ${name}`, "POST", `${queuePath(name)}/resume`)) as { still_paused_by?: string };
      return {
        text: reply.still_paused_by === undefined ? `${name} was resumed.` : `${name} is still paused by ${reply.still_paused_by}.`,
      };
    },
  },
  resetOwner: {
    name: "reset-owner",
    label: "Remove the owner's limits",
    permission: "queues:write",
    asks: [],
    about: "This removes the limits that the queue's namespace has set. Its application can set them again.",
    command: (name) => ["pawl", "queue", "rm", operand(name), "--as-owner"],
    call: async (name) => {
      await change(`Resetting ${name}`, "DELETE", `${queuePath(name)}?namespace=${ownerOf(name)}`);
      return { text: `The owner's limits on ${name} were removed.` };
    },
  },
} satisfies Record<string, Action>;

/** An operator edits the operators' settings, and anybody else the owner's. */
export function updateQueueAction(queue: Queue, isOperator = true): Action {
  const current = editedSettings(queue, isOperator);
  const { weight = "", most = "", rate = "", burst = "", fair = "" } = queueFormValues(current);
  return {
    name: "set-queue",
    label: "Update",
    permission: "queues:write",
    asks: [
      ...(isOperator ? [{ name: "weight", label: "Weight", value: weight, hint: "1", note: WEIGHT_NOTE }] : []),
      { name: "most", label: "Concurrency limit", value: most, hint: "no limit", note: "Maximum number of runs at once" },
      { name: "rate", label: "Rate limit", value: rate, hint: "no limit", note: "Maximum starts per period, like 100/1m" },
      { name: "burst", label: "Burst", value: burst, hint: "none", note: "Extra starts allowed at once after an idle period" },
      { name: "fair", label: "Fair: concurrency keys take turns, however long their backlogs", value: fair, isCheckbox: true },
    ],
    command: (name, values = {}) => ["pawl", "queue", "set", operand(name), ...queueOptions(current, values)],
    call: async (name, values = {}) => {
      const changes = queueChange(current, { weight, ...values });
      if (Object.keys(changes).length === 0) return { text: `No changes to ${name}.` };
      await change(`Updating ${name}`, "PUT", queuePath(name), changes);
      return { text: `${name} was updated.` };
    },
  };
}

const nodePath = (id: string): string => `/nodes/${encodeURIComponent(id)}`;

export const nodeActions = {
  drain: {
    name: "drain",
    label: "Drain",
    permission: "cluster:operate",
    isOfAll: true,
    asks: reasonFields,
    about: "The node gets no new runs and hands over leadership. Runs in progress continue. Stop the node once they have finished.",
    command: (id, values) => ["pawl", "node", "drain", operand(id), ...reasonIn(values).option],
    call: async (id, values) => {
      await change(`Draining ${id}`, "POST", `${nodePath(id)}/drain`, reasonIn(values).body);
      return { text: `${id} gets no new runs.` };
    },
  },
  resume: {
    name: "resume-node",
    label: "Resume",
    permission: "cluster:operate",
    isOfAll: true,
    command: (id) => ["pawl", "node", "resume", operand(id)],
    call: async (id) => {
      await change(`Resuming ${id}`, "POST", `${nodePath(id)}/resume`);
      return { text: `${id} is no longer drained.` };
    },
  },
} satisfies Record<string, Action>;

/** Cluster-wide actions. They receive the cluster's name as the id. */
export const clusterActions = {
  pause: {
    name: "pause-cluster",
    label: "Pause everything",
    title: "Pause everything in",
    permission: "cluster:operate",
    isOfAll: true,
    asks: reasonFields,
    about: "No runs start until you resume the cluster. Runs in progress continue, and new ones wait.",
    command: (_, values) => ["pawl", "cluster", "pause", ...reasonIn(values).option],
    call: async (_, values) => {
      await change("Pausing the cluster", "POST", "/cluster/pause", reasonIn(values).body);
      return { text: "The cluster is paused. No runs will start." };
    },
  },
  resume: {
    name: "resume-cluster",
    label: "Resume everything",
    permission: "cluster:operate",
    isOfAll: true,
    command: () => ["pawl", "cluster", "resume"],
    call: async () => {
      await change("Resuming the cluster", "POST", "/cluster/resume");
      return { text: "The cluster was resumed." };
    },
  },
} satisfies Record<string, Action>;

const alertPath = (id: string): string => `/alerts/${encodeURIComponent(id)}`;

export const alertActions = {
  test: {
    name: "test-alert",
    label: "Test",
    permission: "jobs:trigger",
    command: (id) => ["pawl", "alert", "test", operand(id)],
    call: async (id) => {
      const { execution_id: started } = await change<{ execution_id: string }>(`Testing ${id}`, "POST", `${alertPath(id)}/test`);
      return { text: `${id} is sending a test message.`, link: { text: "Did it arrive?", address: to(["executions", started]) } };
    },
  },
  mute: {
    name: "mute-alert",
    label: "Mute for an hour",
    permission: "settings:write",
    command: (id) => ["pawl", "alert", "mute", operand(id), operand("1h")],
    call: async (id) => {
      await change(`Muting ${id}`, "POST", `${alertPath(id)}/mute`, { for: "PT1H" });
      return { text: `${id} is muted for an hour. Events during that time are dropped.` };
    },
  },
  unmute: {
    name: "unmute-alert",
    label: "Unmute",
    permission: "settings:write",
    command: (id) => ["pawl", "alert", "unmute", operand(id)],
    call: async (id) => {
      await change(`Unmuting ${id}`, "POST", `${alertPath(id)}/mute`, { for: null });
      return { text: `${id} is no longer muted.` };
    },
  },
} satisfies Record<string, Action>;

export function commandText(action: Action, id: string, values?: DialogValues): string {
  return typeable(action.command(id, values));
}
