// The pages for creating and editing a job. If the job has changed since it was loaded, saving fails and both versions are shown.

import { useEffect, useRef, useState } from "preact/hooks";
import { joinWithAnd, operand, orElse, type CommandWord } from "../../base/values.ts";
import { runsPrograms } from "../../jobs/access.ts";
import { Problem, fetchApi, change, errorMessage } from "../app/api.ts";
import { disabledReason, notice, start as startAction } from "../actions/run-action.ts";
import { definitionCommand } from "../editor/cli-command.ts";
import { changesOf, definitionOf, differences, shellScriptOf, rebaseDraft, textIn, type Fields } from "../editor/draft.ts";
import { Changes, outcomeOf, PlannedChanges, type Base } from "../editor/changes.tsx";
import { settle, type Schedule } from "../editor/previews.ts";
import { fieldLabel } from "../format/api-words.ts";
import { timeText } from "../actions/cancellation.ts";
import { Command } from "../ui/copy-command.tsx";
import { fieldErrorsOf, showFieldErrors, findInvalidInput } from "../editor/text-field.tsx";
import { FORM_ID, JobForm } from "../editor/job-form.tsx";
import { ErrorText, Head, JobLink, Link } from "../ui/page-layout.tsx";
import { Managed } from "../jobs/managed-banner.tsx";
import { navigateAfterSave, currentRoute, to } from "../app/router.ts";
import { localZone } from "../app/preferences.ts";
import type { Job } from "../app/types.ts";
import { nameOf } from "../app/job-names.ts";
import { isOneOff } from "../actions/offered-actions.ts";
import { jobPath, type Action } from "../actions/actions.ts";
import { nodeNowMs } from "../app/node-time.ts";
import { urlSecretOf } from "../../definition/secret-addresses.ts";

const EMPTY: Fields = { job_type: "http", schedule: { when: "every hour", timezone: localZone }, payload: { method: "GET", url: "" } };
const needsWrite = { permission: "jobs:write" } as const;
/** Editing a job's command needs a separate permission, because the command runs with all the privileges of its OS user. */
const needsShell = { permission: "shell:write" } as const;
const COMMAND_FIELDS = ["job_type", "payload"];

async function loadJob(id: string): Promise<Base> {
  const { body: job, etag } = await fetchApi<Job>(jobPath(id));
  return { job, was: definitionOf(job), etag };
}

/** If nothing says when the job should run, schedules it for now, as `pawl job add` does. */
function withTime(fields: Fields): Fields {
  const hasTime = ["schedule", "schedule_time", "depends_on", "alert"].some((name) => fields[name] !== undefined);
  return hasTime ? fields : { ...fields, schedule_time: new Date(nodeNowMs()).toISOString() };
}

/** Validates the form before it is sent, and clears the server's errors from the previous attempt. */
function validate({ job_type: type, payload }: Fields = {}): string | undefined {
  const field = type === "http" ? "payload.url" : "payload.argv";
  const text = type === "http" ? (urlSecretOf(payload) ?? textIn(payload, "url")) : type === "shell" ? shellScriptOf(payload) : undefined;
  return findInvalidInput() ?? showFieldErrors(text?.trim() === "" ? [{ field, detail: "is empty" }] : []);
}

export function New() {
  const like = currentRoute.value.query.get("like");
  return <NewLike key={like} like={like} />;
}

function NewLike({ like }: { readonly like: string | null }) {
  const [first, start] = useState<Fields | undefined>(like === null ? EMPTY : undefined);
  const [fields = first, set] = useState<Fields>();
  const [error, setError] = useState<string>();
  const [isRepeat, setRepeat] = useState(false);
  useEffect(() => {
    if (like !== null)
      loadJob(like).then(
        ({ was, job }) => {
          start({ ...was, namespace: job.namespace, ...(job.paused && { paused: true }) });
          setRepeat(isOneOff(job) && job.execution_id !== null);
        },
        (failure: unknown) => setError(errorMessage(failure)),
      );
  }, [like]);
  const save = async (): Promise<void> => {
    const invalid = validate(fields);
    setError(invalid);
    if (invalid !== undefined) return;
    try {
      const typed = fields?.["schedule"] as Schedule | undefined;
      const settled = typed?.when !== undefined && { schedule: (await settle(typed, undefined)).schedule };
      const { job_id: id } = await change<{ job_id: string }>("Creating the job", "POST", "/jobs", withTime({ ...fields, ...settled }));
      notice.value = { text: `${nameOf({ job_id: id, job_type: textIn(fields, "job_type") })} was created.` };
      navigateAfterSave(to(["jobs", id]));
    } catch (failure) {
      setError(showFieldErrors(fieldErrorsOf(failure)));
    }
  };
  return (
    <>
      <Head small title="New job" trail={<Link path={["jobs"]}>Jobs</Link>}>
        New job{like === null ? "" : ` based on ${nameOf(like)}`}
        {fields?.["paused"] === true ? <span>, created paused</span> : null}
      </Head>
      {isRepeat && like !== null ? (
        <p class="why odd">
          <b>The new job does all of the work again,</b> including steps that have succeeded. If <JobLink id={like} look="" /> is waiting or
          has failed, you can continue it on its page instead.
        </p>
      ) : null}
      {fields === undefined ? null : <JobForm fields={fields} set={set} isNew isChanged={differences(first, fields).length > 0} />}
      <Save
        error={error}
        label="Create"
        save={save}
        back={to(["jobs"])}
        space={textIn(fields, "namespace") || undefined}
        isCommand={runsPrograms(textIn(fields, "job_type"))}
      />
      {fields === undefined ? null : <CliCommand words={["pawl", "job", "add"]} body={fields} />}
    </>
  );
}

function EditHead({ id }: { readonly id: string }) {
  return (
    <Head
      small
      title={`Edit ${nameOf(id)}`}
      trail={
        <>
          <Link path={["jobs"]}>Jobs</Link> / <Link path={["jobs", id]}>{nameOf(id)}</Link>
        </>
      }
    >
      Edit {nameOf(id)}
    </Head>
  );
}

type ConflictProps = { readonly was: Fields; readonly mine: Fields; readonly theirs: Fields; readonly resolve: (isMine: boolean) => void };

function Conflict({ was, mine, theirs, resolve }: ConflictProps) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => box.current?.focus(), []);
  const changed = new Set(differences(was, theirs).map(({ field }) => field));
  const replaced = differences(theirs, rebaseDraft(was, mine, theirs)).flatMap(({ field }) => (changed.has(field) ? [field] : []));
  return (
    <div ref={box} class="why" role="alert" tabIndex={-1}>
      <p>
        <b>Someone else changed this job while you were editing.</b> Your changes haven't been saved.
        {replaced.length === 0 ? "" : ` If you reapply them, they overwrite the other changes to ${replaced.map(fieldLabel).join(", ")}.`}
      </p>
      <Changes title="What they changed" was={was} now={theirs} />
      <div class="acts">
        <button type="button" class="first" onClick={() => resolve(true)}>
          Reapply my changes
        </button>
        <button type="button" onClick={() => resolve(false)}>
          Discard my changes
        </button>
      </div>
    </div>
  );
}

/** It asks first if a new time would add a second run. The run may have begun since the form was loaded. */
async function updateAction(id: string, changes: Fields, etag: string | undefined, lapsing: readonly string[]): Promise<Action> {
  const isRescheduled = "schedule" in changes || "schedule_time" in changes;
  const warning = isRescheduled && (await fetchApi<Job>(`${jobPath(id)}?actions=true`)).body.reschedule_warning;
  return {
    ...needsWrite,
    name: "update",
    label: "Add a run",
    title: "Add a run of",
    ...(warning && { asks: [], about: `${warning}.` }),
    command: () => ["pawl", "job", "update", operand(id), "--file", "-"],
    call: async () => {
      await change(`Updating ${nameOf(id)}`, "PUT", jobPath(id), changes, etag === undefined ? {} : { "if-match": etag });
      const skips = lapsing.length === 0 ? "" : ` It is no longer due ${joinWithAnd(lapsing.map(timeText))}, so it skips nothing then.`;
      return { text: `${nameOf(id)} was updated.${skips}` };
    },
  };
}

export function Edit() {
  const id = currentRoute.value.parts[1] ?? "";
  const [base, start] = useState<Base>();
  const [fields, set] = useState<Fields>();
  const [theirs, setTheirs] = useState<Base>();
  const [error, setError] = useState<string>();
  useEffect(() => {
    loadJob(id).then(
      (found) => {
        start(found);
        set(found.was);
      },
      (failure: unknown) => setError(errorMessage(failure)),
    );
  }, [id]);
  const changes = base === undefined || fields === undefined ? {} : changesOf(base.was, fields);
  const back = to(base?.was["alert"] === undefined ? ["jobs", id] : ["alerts"]);
  const isChanged = Object.keys(changes).length > 0;
  const showFailure = async (failure: unknown): Promise<void> => {
    if (failure instanceof Problem && failure.status === 412)
      await loadJob(id).then(setTheirs, (next: unknown) => setError(errorMessage(next)));
    else setError(showFieldErrors(fieldErrorsOf(failure)));
  };
  const save = async (): Promise<void> => {
    const invalid = validate(fields);
    setError(invalid);
    if (invalid !== undefined || base === undefined || fields === undefined || !isChanged) return;
    try {
      const { saved, lapsing, refusals } = await outcomeOf(base, fields);
      if (refusals !== undefined) return setError(showFieldErrors(refusals));
      const action = await updateAction(id, changesOf(base.was, saved), base.etag, lapsing);
      if (action.asks !== undefined) return startAction({ ...action, showFailure }, [id], () => navigateAfterSave(back));
      notice.value = await action.call(id);
      navigateAfterSave(back);
    } catch (failure) {
      await showFailure(failure);
    }
  };
  /** Resolves a conflict by reapplying the user's edits to the latest version, or discarding them. */
  const resolve = (isMine: boolean): void => {
    if (base === undefined || theirs === undefined || fields === undefined) return;
    start(theirs);
    set(isMine ? rebaseDraft(base.was, fields, theirs.was) : theirs.was);
    setTheirs(undefined);
  };
  return (
    <>
      <EditHead id={id} />
      <Managed name={base?.job.managed_by} />
      {fields === undefined ? null : <JobForm key={base?.etag} fields={fields} set={set} isChanged={isChanged} />}
      {base === undefined || fields === undefined ? null : <PlannedChanges base={base} fields={fields} />}
      {theirs && base && fields ? <Conflict was={base.was} mine={fields} theirs={theirs.was} resolve={resolve} /> : null}
      <Save
        error={error}
        label={isChanged ? "Save" : "No changes"}
        save={save}
        back={back}
        isOff={!isChanged || theirs !== undefined}
        space={base?.job.namespace}
        isCommand={runsPrograms(textIn(fields, "job_type")) && COMMAND_FIELDS.some((name) => Object.hasOwn(changes, name))}
      />
      {isChanged ? <CliCommand words={["pawl", "job", "update", operand(id)]} body={changes} /> : null}
    </>
  );
}

type SaveProps = {
  readonly error: string | undefined;
  readonly label: string;
  readonly save: () => Promise<void>;
  readonly back: string;
  readonly isOff?: boolean;
  readonly space: string | undefined;
  readonly isCommand: boolean;
};

function Save({ error, label, save, back, isOff = false, space, isCommand }: SaveProps) {
  const [isBusy, setBusy] = useState(false);
  const why = disabledReason(needsWrite, space) ?? (isCommand ? disabledReason(needsShell, space) : undefined);
  const press = (event: Event): void => {
    // Suppress the submit event. That event would mark the draft as saved, even if the server then rejects the draft.
    event.preventDefault();
    if (isOff || isBusy || why !== undefined) return;
    setBusy(true);
    void save().finally(() => setBusy(false));
  };
  return (
    <div class="acts save saving">
      <ErrorText error={error} />
      <button form={FORM_ID} class="first" aria-disabled={isOff || isBusy || why !== undefined} title={why} onClick={press}>
        {isBusy ? "Saving…" : label}
      </button>
      <a class="button" href={back}>
        Cancel
      </a>
      {why === undefined ? null : <span class="soft">{why}</span>}
    </div>
  );
}

function CliCommand({ words, body }: { readonly words: readonly CommandWord[]; readonly body: Fields }) {
  // Catch errors, because hand-edited JSON can have any shape and an exception here would crash the whole form.
  const text = orElse(() => definitionCommand(words, body), undefined);
  if (text === undefined) return null;
  return (
    <details class="commands">
      <summary>CLI command</summary>
      <Command text={text} />
    </details>
  );
}
