// A job's details as JSON.

import { formatInstant } from "../../base/time.ts";
import type { StepInProgress } from "../../jobs/results.ts";
import type { DetailsView } from "../../jobs/views/details.ts";

const instant = (atMs: number | undefined): string | undefined => (atMs === undefined ? undefined : formatInstant(atMs));
const parsed = (text: string | undefined): unknown => (text ? JSON.parse(text) : undefined);

export function presentDetails({ outcome, hook, deadLetter: letter, ...view }: DetailsView): object {
  return {
    status: view.status,
    payload: view.payload,
    superseded: view.isSuperseded || undefined,
    created_at: instant(view.createdAtMs),
    due_at: instant(view.dueAtMs),
    started_at: instant(view.startedAtMs),
    first_started_at: instant(view.firstStartedAtMs),
    finished_at: instant(view.finishedAtMs),
    next_run_at: instant(view.nextRunAtMs),
    attempts: view.attempts,
    error: view.error,
    waiting_for: view.waitingFor,
    parent_id: view.parentId,
    outcome: outcome?.status,
    result: parsed(outcome?.result),
    result_omitted: outcome?.resultOmitted,
    progress: parsed(view.progress),
    current_step: presentCurrentStep(view.currentStep),
    hook: hook && { name: hook.name, id: hook.jobId, status: hook.status, error: hook.error, waiting_for: hook.waitingFor },
    dead_letter: letter && { error: letter.error, failed_at: instant(letter.failedAtMs), superseded: letter.isSuperseded },
  };
}

export function presentCurrentStep(step: StepInProgress | undefined): object | undefined {
  return step && { name: step.name, started_at: formatInstant(step.startedAtMs) };
}
