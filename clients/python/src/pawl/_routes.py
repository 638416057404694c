"""A method for each route of the API. Generated from Pawl's OpenAPI document by `npm run docs`. Don't edit it."""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

import builtins
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any, Literal, Optional, Union

from . import _streams, types
from ._caller import UNSET, Call, Caller, fields_body, json_body, key_or_new, seconds_held, segment


class JobsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def submit(self, body: types.NewJob, *, if_exists: Optional[Literal["keep", "replace", "keep_unfinished"]] = None,
            at_latest: Optional[str] = None, restart: Optional[bool] = None, keep_signals: Optional[bool] = None,
            declare_type: Optional[bool] = None, hold: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.JobsSubmitResponse:
        """POST /api/v1/jobs

        Submits a job. Also accepts a job as GET returns it, and ignores the read-only fields
        """
        call = Call("POST", "/api/v1/jobs", query={"if_exists": if_exists, "at_latest": at_latest, "restart": restart,
                "keep_signals": keep_signals, "declare_type": declare_type, "hold": hold}, body=json_body(body),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["scheduled", "waiting", "paused", "queued", "running", "completed", "failed", "cancelled", "missed",
            "skipped", "unknown", "retrying", "sleeping", "cancelling"]] = None, counted_as: Optional[str] = None,
            last_status: Optional[Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]] = None,
            job_type: Optional[str] = None, queue: Optional[str] = None, namespace: Optional[str] = None, job_ids: Optional[str] = None,
            prefix: Optional[str] = None, label: Optional[str] = None, labels: Optional[str] = None, owner: Optional[str] = None,
            search: Optional[str] = None, match: Optional[str] = None, start_time: Optional[Union[str, datetime]] = None,
            recent: Optional[int] = None, payload: Optional[bool] = None, actions: Optional[bool] = None, details: Optional[bool] = None,
            sort: Optional[Literal["name", "-name", "next_run", "-next_run", "time", "-time"]] = None,
            cache_control: Optional[str] = None) -> Iterator[types.JobSummary]:
        """GET /api/v1/jobs

        Lists jobs. A page can be shorter than its limit, or even empty. Keep going while the Link header has a next page
        """
        call = Call("GET", "/api/v1/jobs", query={"consistency": consistency, "limit": limit, "status": status, "counted_as": counted_as,
                "last_status": last_status, "job_type": job_type, "queue": queue, "namespace": namespace, "job_ids": job_ids,
                "prefix": prefix, "label": label, "labels": labels, "owner": owner, "search": search, "match": match,
                "start_time": start_time, "recent": recent, "payload": payload, "actions": actions, "details": details, "sort": sort},
                headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def update(self, job_id: str, body: types.JobChange, *, if_match: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.JobsUpdateResponse:
        """PUT /api/v1/jobs/{job_id}

        Updates the given fields, including nested ones; null resets a field. Also accepts a job as GET returns it
        """
        call = Call("PUT", f"/api/v1/jobs/{segment(job_id)}", headers={"If-Match": if_match}, body=json_body(body),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def cancel(self, job_id: str, *, running: Optional[Literal["leave", "cancel"]] = None, dependants: Optional[Literal["cancel"]] = None,
            finished: Optional[Literal["leave"]] = None, final: Optional[bool] = None, hold: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.JobsCancelResponse:
        """DELETE /api/v1/jobs/{job_id}

        Cancels a job and its queued executions. Running executions continue unless running=cancel
        """
        call = Call("DELETE", f"/api/v1/jobs/{segment(job_id)}", query={"running": running, "dependants": dependants, "finished": finished,
                "final": final, "hold": hold}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def get(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, details: Optional[bool] = None,
            receipt: Optional[str] = None, actions: Optional[bool] = None) -> types.Job:
        """GET /api/v1/jobs/{job_id}

        Returns a job. A one-off job has the status of its execution
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}", query={"consistency": consistency, "details": details, "receipt": receipt,
                "actions": actions})
        return self._caller.json(call)

    def graph(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> types.JobGraph:
        """GET /api/v1/jobs/{job_id}/graph

        Returns the jobs upstream and downstream of a job, up to the nearest 1000
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/graph", query={"consistency": consistency},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def pause(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsPauseResponse:
        """POST /api/v1/jobs/{job_id}/pause

        Pauses a job, so that it no longer becomes due
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/pause", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsResumeResponse:
        """POST /api/v1/jobs/{job_id}/resume

        Resumes a paused job
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def wake(self, job_id: str, *, status: Optional[Literal["retrying", "sleeping", "scheduled"]] = None,
            idempotency_key: Optional[str] = None) -> types.JobsWakeResponse:
        """POST /api/v1/jobs/{job_id}/wake

        Ends the backoffs and sleeps of a job's runs, or makes a delayed one-off job due now. Never adds a run
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/wake", query={"status": status}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def trigger(self, job_id: str, *, inputs: Optional[dict[str, str]] = None, restart: Optional[bool] = None,
            keep_signals: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.JobsTriggerResponse:
        """POST /api/v1/jobs/{job_id}/trigger

        Runs a job now, in addition to its schedule. The optional body sets inputs for this run
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/trigger", body=fields_body({}, {"inputs": inputs, "restart": restart,
                "keep_signals": keep_signals}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def skip(self, job_id: str, *, at: Optional[Union[str, datetime]] = None, timezone: Optional[str] = None, reason: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.JobsSkipResponse:
        """POST /api/v1/jobs/{job_id}/skip

        Skips the job's next run, or the one at a time
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/skip", body=fields_body({}, {"at": at, "timezone": timezone,
                "reason": reason}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def unskip(self, job_id: str, *, at: Optional[Union[str, datetime]] = None, timezone: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.JobsUnskipResponse:
        """DELETE /api/v1/jobs/{job_id}/skip

        Undoes the job's earliest skip, or the one at a time
        """
        call = Call("DELETE", f"/api/v1/jobs/{segment(job_id)}/skip", query={"at": at, "timezone": timezone},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def release(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsReleaseResponse:
        """POST /api/v1/jobs/{job_id}/release

        Ends a job's hold. A paused job stays paused
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/release", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def signal(self, job_id: str, *, topic: str, value: Optional[Any] = None, id: Optional[str] = None,
            start: Optional[types.NewJob] = None, hold: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.JobsSignalResponse:
        """POST /api/v1/jobs/{job_id}/signal

        Sends a signal to a one-off job, which keeps it until it is read. If there is no such job, `start` creates it
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/signal", query={"hold": hold}, body=fields_body({"topic": topic},
                {"value": value, "id": id, "start": start}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def submit_many(self, jobs: Iterable[types.NewJob], *, if_exists: Optional[Literal["keep", "replace", "keep_unfinished"]] = None,
            at_latest: Optional[str] = None, restart: Optional[bool] = None, keep_signals: Optional[bool] = None,
            declare_type: Optional[bool] = None, hold: Optional[bool] = None, results: Optional[Literal["all", "errors"]] = None,
            dry_run: Optional[bool] = None, idempotency_key: Optional[str] = None) -> builtins.list[Union[types.JobsSubmitManyLine,
            types.JobsSubmitManyLine2]]:
        """POST /api/v1/jobs/batch

        Submits jobs in bulk, and streams a result for each line
        """
        call = Call("POST", "/api/v1/jobs/batch", query={"if_exists": if_exists, "at_latest": at_latest, "restart": restart,
                "keep_signals": keep_signals, "declare_type": declare_type, "hold": hold, "results": results, "dry_run": dry_run},
                key=key_or_new(idempotency_key))
        return _streams.batch(self._caller, call, jobs)

    def executions(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown", "warned",
            "retrying", "sleeping", "cancelling"]] = None, job_type: Optional[str] = None, from_: Optional[Union[str, datetime]] = None,
            to: Optional[Union[str, datetime]] = None, sort: Optional[Literal["duration", "-duration"]] = None,
            cache_control: Optional[str] = None) -> Iterator[types.Execution]:
        """GET /api/v1/jobs/{job_id}/executions

        Lists a job's executions, newest first. A page can be shorter than its limit, or even empty. Keep going while the Link header
        has a next page
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/executions", query={"consistency": consistency, "limit": limit,
                "status": status, "job_type": job_type, "from": from_, "to": to, "sort": sort}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def result(self, job_id: str, *, wait: Optional[str] = None, receipt: Optional[str] = None,
            seen: Optional[str] = None) -> types.JobsResultResponse:
        """GET /api/v1/jobs/{job_id}/result

        Returns the outcome of a job's run. With `wait`, waits for the run to end
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/result", query={"wait": wait, "receipt": receipt, "seen": seen},
                wait=seconds_held(wait))
        return self._caller.json(call)

    def occurrences(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None) -> types.JobsOccurrencesResponse:
        """GET /api/v1/jobs/{job_id}/occurrences

        Lists a job's past scheduled times with their outcomes, then its next ones, oldest first. The limit applies to each
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/occurrences", query={"consistency": consistency, "limit": limit, "from": from_,
                "to": to})
        return self._caller.json(call)

    def why(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, at: Optional[Union[str, datetime]] = None,
            timezone: Optional[str] = None) -> types.JobsWhyResponse:
        """GET /api/v1/jobs/{job_id}/why

        Explain why a job did, didn't or will run at a given time, or without `at`, why it isn't running now
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/why", query={"consistency": consistency, "at": at, "timezone": timezone})
        return self._caller.json(call)

    def revisions(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.JobsRevisionsResponse:
        """GET /api/v1/jobs/{job_id}/revisions

        Lists who changed the job, when and how, newest first: the current revision and up to 20 before it
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/revisions", query={"consistency": consistency})
        return self._caller.json(call)

    def diff(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, from_: Optional[int] = None,
            to: Optional[int] = None) -> types.JobsDiffResponse:
        """GET /api/v1/jobs/{job_id}/diff

        Lists the fields that differ between two revisions of the job
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/diff", query={"consistency": consistency, "from": from_, "to": to})
        return self._caller.json(call)

    def rollback(self, job_id: str, *, to: int, idempotency_key: Optional[str] = None) -> types.JobsRollbackResponse:
        """POST /api/v1/jobs/{job_id}/rollback

        Creates a new revision from an earlier one, without pausing or resuming the job. Accepts If-Match, like PUT
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/rollback", body=fields_body({"to": to}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def backfill(self, job_id: str, *, from_: Union[str, datetime], to: Optional[Union[str, datetime]] = None,
            only: Optional[Literal["missing", "all"]] = None, max_concurrent: Optional[int] = None, dry_run: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.JobsBackfillResponse:
        """POST /api/v1/jobs/{job_id}/backfill

        Starts a backfill of past scheduled times, oldest first, using the current schedule. Returns an operation
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/backfill", body=fields_body({"from": from_}, {"to": to, "only": only,
                "max_concurrent": max_concurrent, "dry_run": dry_run}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class HoldsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            limit: Optional[int] = None) -> types.HoldsListResponse:
        """GET /api/v1/holds

        Lists jobs that are on hold, up to the limit
        """
        call = Call("GET", "/api/v1/holds", query={"consistency": consistency, "limit": limit})
        return self._caller.json(call)


class JobGroupsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def get(self, *, job_type: str, key: str, namespace: Optional[str] = None, summary_type: Optional[str] = None,
            consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.JobGroupsGetResponse:
        """GET /api/v1/job-groups

        Finds a group of the job library by its key, and returns the status of its items and its summary
        """
        call = Call("GET", "/api/v1/job-groups", query={"job_type": job_type, "key": key, "namespace": namespace,
                "summary_type": summary_type, "consistency": consistency})
        return self._caller.json(call)

    def cancel(self, *, job_type: str, key: str, namespace: Optional[str] = None, summary_type: Optional[str] = None,
            running: Optional[Literal["leave", "cancel"]] = None, idempotency_key: Optional[str] = None) -> types.JobGroupsCancelResponse:
        """POST /api/v1/job-groups/cancel

        Cancels a group's summary and items, except those that have finished
        """
        call = Call("POST", "/api/v1/job-groups/cancel", body=fields_body({"job_type": job_type, "key": key}, {"namespace": namespace,
                "summary_type": summary_type, "running": running}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def summarize(self, *, job_type: str, key: str, namespace: Optional[str] = None, summary_type: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.JobGroupsSummarizeResponse:
        """POST /api/v1/job-groups/summarize

        Runs a group's summary again with the newest outcomes of its items, once they have all finished
        """
        call = Call("POST", "/api/v1/job-groups/summarize", body=fields_body({"job_type": job_type, "key": key}, {"namespace": namespace,
                "summary_type": summary_type}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class ScheduleSetsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def set(self, *, name: str, namespace: Optional[str] = None, version: Optional[int] = None, jobs: builtins.list[dict[str, Any]],
            idempotency_key: Optional[str] = None) -> types.ScheduleSetsSetResponse:
        """POST /api/v1/schedule-sets

        Makes a named set of recurring jobs equal to a list. Safe to repeat
        """
        call = Call("POST", "/api/v1/schedule-sets", body=fields_body({"name": name, "jobs": jobs}, {"namespace": namespace,
                "version": version}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def reset(self, *, name: str, namespace: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.ScheduleSetsResetResponse:
        """POST /api/v1/schedule-sets/reset

        Sets the version of a set of schedules to 0, so that the next call applies
        """
        call = Call("POST", "/api/v1/schedule-sets/reset", body=fields_body({"name": name}, {"namespace": namespace}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)


class ExecutionsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def signal(self, execution_id: str, *, topic: str, value: Optional[Any] = None, id: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.ExecutionsSignalResponse:
        """POST /api/v1/executions/{execution_id}/signal

        Sends a signal to a run, or to the redrive that has resumed it
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/signal", body=fields_body({"topic": topic}, {"value": value,
                "id": id}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown", "warned",
            "retrying", "sleeping", "cancelling"]] = None, job_type: Optional[str] = None, from_: Optional[Union[str, datetime]] = None,
            to: Optional[Union[str, datetime]] = None, sort: Optional[Literal["duration", "-duration"]] = None,
            job_id: Optional[str] = None, node_id: Optional[str] = None, ran_on: Optional[str] = None, namespace: Optional[str] = None,
            label: Optional[str] = None, labels: Optional[str] = None, search: Optional[str] = None, match: Optional[str] = None,
            cache_control: Optional[str] = None) -> Iterator[types.Execution]:
        """GET /api/v1/executions

        Lists executions: live ones, then the rest, newest first. With node_id, those running on that node. A page can be shorter than
        its limit, or even empty. Keep going while the Link header has a next page
        """
        call = Call("GET", "/api/v1/executions", query={"consistency": consistency, "limit": limit, "status": status, "job_type": job_type,
                "from": from_, "to": to, "sort": sort, "job_id": job_id, "node_id": node_id, "ran_on": ran_on, "namespace": namespace,
                "label": label, "labels": labels, "search": search, "match": match}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def get(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.Execution:
        """GET /api/v1/executions/{execution_id}

        Returns an execution, with its steps and the attempts that this node remembers
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}", query={"consistency": consistency})
        return self._caller.json(call)

    def cancel(self, execution_id: str, *, idempotency_key: Optional[str] = None) -> types.ExecutionsCancelResponse:
        """POST /api/v1/executions/{execution_id}/cancel

        Cancels an execution
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/cancel", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def wake(self, execution_id: str, *, wait: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.ExecutionsWakeResponse:
        """POST /api/v1/executions/{execution_id}/wake

        Ends an execution's sleep, or its wait for a retry
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/wake", query={"wait": wait}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def verify(self, execution_id: str, *, fencing_token: str) -> types.ExecutionsVerifyResponse:
        """POST /api/v1/executions/{execution_id}/verify

        Checks whether a fencing token is its execution's newest, so that a target can reject a superseded attempt
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/verify", body=fields_body({"fencing_token": fencing_token}, {}))
        return self._caller.json(call)

    def logs(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.Output]:
        """GET /api/v1/executions/{execution_id}/logs

        Returns an execution's output as text, or by attempt and stream with Accept: application/json. `follow` streams it
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}/logs", query={"consistency": consistency})
        return self._caller.json(call)

    def follow(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> Iterator[dict[str, Any]]:
        """GET /api/v1/executions/{execution_id}/logs

        Returns an execution's output as text, or by attempt and stream with Accept: application/json. `follow` streams it
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}/logs", query={"consistency": consistency})
        return _streams.output(self._caller, call)

    def checkpoint(self, execution_id: str, *, checkpoint: Any, fencing_token: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.ExecutionsCheckpointResponse:
        """POST /api/v1/executions/{execution_id}/checkpoint

        Saves a checkpoint for the next attempt to start from: up to 4096 bytes, at most once a second
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/checkpoint", body=fields_body({"checkpoint": checkpoint},
                {"fencing_token": fencing_token}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def heartbeat(self, execution_id: str, *, fencing_token: Optional[str] = None) -> types.ExecutionsHeartbeatResponse:
        """POST /api/v1/executions/{execution_id}/heartbeat

        Sends a heartbeat, for a job with a heartbeat_timeout. If the response has `cancelling`, the attempt must stop
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/heartbeat", body=fields_body({}, {"fencing_token": fencing_token}))
        return self._caller.json(call)

    def redrive(self, execution_id: str, *, steps: Optional[Literal["resume", "fresh"]] = None, retry: Optional[builtins.list[str]] = None,
            force: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.ExecutionsRedriveResponse:
        """POST /api/v1/executions/{execution_id}/redrive

        Redrives a failed execution, if it is its job's latest
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/redrive", body=fields_body({}, {"steps": steps, "retry": retry,
                "force": force}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class ErasuresRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def start(self, *, job_id: Optional[str] = None, label: Optional[str] = None, prefix: Optional[str] = None,
            namespace: Optional[str] = None, job_type: Optional[str] = None, cursor: Optional[str] = None, now: Optional[bool] = None,
            thorough: Optional[bool] = None, cancel: Optional[bool] = None, dry_run: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.ErasuresStartResponse:
        """POST /api/v1/erasures

        Erases the data of a finished job, or of the next page of a selection. The ids stay taken
        """
        call = Call("POST", "/api/v1/erasures", body=fields_body({}, {"job_id": job_id, "label": label, "prefix": prefix,
                "namespace": namespace, "job_type": job_type, "cursor": cursor, "now": now, "thorough": thorough, "cancel": cancel,
                "dry_run": dry_run}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.ErasuresListResponseItem]:
        """GET /api/v1/erasures

        Lists the erasures that some member has yet to wipe from its disk
        """
        call = Call("GET", "/api/v1/erasures", query={"consistency": consistency})
        return self._caller.json(call)


class ApplyRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def get(self, apply_name: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cursor: Optional[str] = None) -> types.ApplyGetResponse:
        """GET /api/v1/apply/{apply_name}

        Returns the last apply under a name, and a page of what it manages. A name that was never applied has version 0
        """
        call = Call("GET", f"/api/v1/apply/{segment(apply_name)}", query={"consistency": consistency, "cursor": cursor})
        return self._caller.json(call)

    def plan(self, apply_name: str, *, items: builtins.list[types.ApplyPlanItemsItem],
            adopt: Optional[bool] = None) -> types.ApplyPlanResponse:
        """POST /api/v1/apply/{apply_name}/plan

        Compares items with the cluster, and lists those that differ or can't be applied. Changes nothing
        """
        call = Call("POST", f"/api/v1/apply/{segment(apply_name)}/plan", body=fields_body({"items": items}, {"adopt": adopt}))
        return self._caller.json(call)

    def begin(self, apply_name: str, *, planned_on: int, commit: Optional[types.ApplyBeginCommit] = None,
            idempotency_key: Optional[str] = None) -> types.ApplyBeginResponse:
        """POST /api/v1/apply/{apply_name}/begin

        Begins an apply and stops the one before it. Refused as superseded if the name has changed since `planned_on`
        """
        call = Call("POST", f"/api/v1/apply/{segment(apply_name)}/begin", body=fields_body({"planned_on": planned_on}, {"commit": commit}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def steps(self, apply_name: str, *, apply_id: int, items: builtins.list[types.ApplyStepsItemsItem], adopt: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.ApplyStepsResponse:
        """POST /api/v1/apply/{apply_name}/steps

        Carries out planned items, in any order, and lists those that failed
        """
        call = Call("POST", f"/api/v1/apply/{segment(apply_name)}/steps", body=fields_body({"apply_id": apply_id, "items": items},
                {"adopt": adopt}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class ResultsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def create(self, *, jobs: builtins.list[types.ResultsCreateJobsItem], wait: Optional[str] = None) -> types.ResultsCreateResponse:
        """POST /api/v1/results

        Waits for many jobs at once, and returns the outcomes of those that have news
        """
        call = Call("POST", "/api/v1/results", body=fields_body({"jobs": jobs}, {"wait": wait}), wait=seconds_held(wait))
        return self._caller.json(call)


class DeadLettersRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            namespace: Optional[str] = None, label: Optional[str] = None, labels: Optional[str] = None, search: Optional[str] = None,
            match: Optional[str] = None, job_type: Optional[str] = None, queue: Optional[str] = None, paused: Optional[bool] = None,
            child: Optional[bool] = None, error: Optional[str] = None, error_like: Optional[str] = None,
            error_pattern: Optional[str] = None, prefix: Optional[str] = None, sort: Optional[Literal["time", "-time"]] = None,
            preview: Optional[Literal["by_id", "in_bulk"]] = None, preview_steps: Optional[Literal["resume", "fresh"]] = None,
            preview_retry: Optional[str] = None, preview_force: Optional[bool] = None,
            cache_control: Optional[str] = None) -> Iterator[types.DeadLetter]:
        """GET /api/v1/dead-letters

        Lists dead letters by job id. The Pawl-Total header counts those that the caller can see. A page can be shorter than its limit,
        or even empty. Keep going while the Link header has a next page
        """
        call = Call("GET", "/api/v1/dead-letters", query={"consistency": consistency, "limit": limit, "namespace": namespace,
                "label": label, "labels": labels, "search": search, "match": match, "job_type": job_type, "queue": queue, "paused": paused,
                "child": child, "error": error, "error_like": error_like, "error_pattern": error_pattern, "prefix": prefix, "sort": sort,
                "preview": preview, "preview_steps": preview_steps, "preview_retry": preview_retry, "preview_force": preview_force},
                headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def errors(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, namespace: Optional[str] = None,
            label: Optional[str] = None, labels: Optional[str] = None, search: Optional[str] = None, match: Optional[str] = None,
            job_type: Optional[str] = None, queue: Optional[str] = None, paused: Optional[bool] = None, child: Optional[bool] = None,
            error: Optional[str] = None, error_like: Optional[str] = None, error_pattern: Optional[str] = None,
            prefix: Optional[str] = None, by: Optional[Literal["type"]] = None,
            cache_control: Optional[str] = None) -> types.DeadLettersErrorsResponse:
        """GET /api/v1/dead-letters/errors

        Groups dead letters by error, most frequent first. Errors that differ only in numbers are grouped together
        """
        call = Call("GET", "/api/v1/dead-letters/errors", query={"consistency": consistency, "namespace": namespace, "label": label,
                "labels": labels, "search": search, "match": match, "job_type": job_type, "queue": queue, "paused": paused, "child": child,
                "error": error, "error_like": error_like, "error_pattern": error_pattern, "prefix": prefix, "by": by},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def redrive_many(self, *, jobs: builtins.list[types.DeadLettersRedriveManyJobsItem], steps: Optional[Literal["resume", "fresh"]] = None,
            retry: Optional[builtins.list[str]] = None, force: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.DeadLettersRedriveManyResponse:
        """POST /api/v1/dead-letters/redrive

        Redrives many dead letters, each at most once, and lists those that were refused. Those with an execution id count as bulk
        """
        call = Call("POST", "/api/v1/dead-letters/redrive", body=fields_body({"jobs": jobs}, {"steps": steps, "retry": retry,
                "force": force}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def redrive(self, job_id: str, *, execution_id: Optional[str] = None, steps: Optional[Literal["resume", "fresh"]] = None,
            retry: Optional[builtins.list[str]] = None, force: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.DeadLettersRedriveResponse:
        """POST /api/v1/dead-letters/{job_id}/redrive

        Redrives a job whose last execution failed. With an execution id, only if that is still the last one
        """
        call = Call("POST", f"/api/v1/dead-letters/{segment(job_id)}/redrive", body=fields_body({}, {"execution_id": execution_id,
                "steps": steps, "retry": retry, "force": force}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def put_aside(self, job_id: str, *, reason: Optional[str] = None, execution_id: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.DeadLettersPutAsideResponse:
        """DELETE /api/v1/dead-letters/{job_id}

        Sets a dead letter aside without running it again. The job itself continues
        """
        call = Call("DELETE", f"/api/v1/dead-letters/{segment(job_id)}", query={"reason": reason, "execution_id": execution_id},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)


class AlertsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.AlertState]:
        """GET /api/v1/alerts

        Lists alerts: what each reports, when it last did, and whether its messages are undelivered or were late
        """
        call = Call("GET", "/api/v1/alerts", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def mute(self, job_id: str, *, for_: Optional[str], idempotency_key: Optional[str] = None) -> types.AlertsMuteResponse:
        """POST /api/v1/alerts/{job_id}/mute

        Mutes an alert for a while. Events during that time are dropped
        """
        call = Call("POST", f"/api/v1/alerts/{segment(job_id)}/mute", body=fields_body({"for": for_}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def test(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.AlertsTestResponse:
        """POST /api/v1/alerts/{job_id}/test

        Sends a test message. Its execution shows whether it was delivered
        """
        call = Call("POST", f"/api/v1/alerts/{segment(job_id)}/test", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class InboxRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, after: Optional[int] = None) -> builtins.list[types.InboxListResponseItem]:
        """GET /api/v1/inbox

        Lists the emails that were caught instead of sent, newest first, without text
        """
        call = Call("GET", "/api/v1/inbox", query={"after": after})
        return self._caller.json(call)

    def get(self, mail_id: str) -> types.InboxGetResponse:
        """GET /api/v1/inbox/{mail_id}

        Returns an email from the inbox, with its text
        """
        call = Call("GET", f"/api/v1/inbox/{segment(mail_id)}")
        return self._caller.json(call)


class SchedulesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def preview(self, body: types.SchedulePreview) -> types.SchedulePreviews:
        """POST /api/v1/schedules/preview

        Previews up to 1,000 schedules: their next times, and each in words. An invalid schedule gets an error in its place
        """
        call = Call("POST", "/api/v1/schedules/preview", body=json_body(body))
        return self._caller.json(call)


class AuthRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def login(self, *, name: Optional[str] = None, password: Optional[str] = None, code: Optional[str] = None, token: Optional[str] = None,
            cookie: Optional[bool] = None) -> types.AuthLoginResponse:
        """POST /api/v1/auth/login

        Logs in with a name and password, a one-time code, or the admin token. A browser gets a cookie
        """
        call = Call("POST", "/api/v1/auth/login", body=fields_body({}, {"name": name, "password": password, "code": code, "token": token,
                "cookie": cookie}))
        return self._caller.json(call)

    def logout(self) -> types.AuthLogoutResponse:
        """POST /api/v1/auth/logout

        Logs out: ends this login on every node
        """
        call = Call("POST", "/api/v1/auth/logout")
        return self._caller.json(call)

    def change_password(self, *, password: str, new_password: str) -> types.AuthChangePasswordResponse:
        """POST /api/v1/auth/password

        Changes your own password. Ends all your logins, and returns a new one
        """
        call = Call("POST", "/api/v1/auth/password", body=fields_body({"password": password, "new_password": new_password}, {}))
        return self._caller.json(call)

    def me(self) -> types.AuthMeResponse:
        """GET /api/v1/auth/me

        Returns the caller, their permissions, and the cluster they are calling
        """
        call = Call("GET", "/api/v1/auth/me")
        return self._caller.json(call)

    def create_code(self, *, valid_minutes: Optional[int] = None) -> types.AuthCreateCodeResponse:
        """POST /api/v1/auth/codes

        Creates a one-time code that logs a browser in as the caller, at this node
        """
        call = Call("POST", "/api/v1/auth/codes", body=fields_body({}, {"valid_minutes": valid_minutes}))
        return self._caller.json(call)


class GroupsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.GroupsListResponseItem]:
        """GET /api/v1/groups

        Lists the groups of the company login that have grants
        """
        call = Call("GET", "/api/v1/groups", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, group: str, *, grants: builtins.list[str], idempotency_key: Optional[str] = None) -> types.GroupsSetResponse:
        """PUT /api/v1/groups/{group}

        Sets the grants of a group of the company login, replacing the ones it had
        """
        call = Call("PUT", f"/api/v1/groups/{segment(group)}", body=fields_body({"grants": grants}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, group: str, *, idempotency_key: Optional[str] = None) -> types.GroupsRemoveResponse:
        """DELETE /api/v1/groups/{group}

        Removes a group's grants, also from members who are logged in
        """
        call = Call("DELETE", f"/api/v1/groups/{segment(group)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class UsersRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.UsersListResponseItem]:
        """GET /api/v1/users

        Lists users and their grants, by name
        """
        call = Call("GET", "/api/v1/users", query={"consistency": consistency})
        return self._caller.json(call)

    def create(self, *, name: str, grants: Optional[builtins.list[str]] = None, rate: Optional[int] = None,
            idempotency_key: Optional[str] = None) -> types.UsersCreateResponse:
        """POST /api/v1/users

        Creates a user, and returns a one-time code for setting their password
        """
        call = Call("POST", "/api/v1/users", body=fields_body({"name": name}, {"grants": grants, "rate": rate}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def get(self, user: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.UsersGetResponse:
        """GET /api/v1/users/{user}

        Returns a user
        """
        call = Call("GET", f"/api/v1/users/{segment(user)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, user: str, *, grants: Optional[builtins.list[str]] = None, rate: Optional[int] = UNSET,
            idempotency_key: Optional[str] = None) -> types.UsersSetResponse:
        """PUT /api/v1/users/{user}

        Updates a user. The given grants replace all existing ones
        """
        call = Call("PUT", f"/api/v1/users/{segment(user)}", body=fields_body({"rate": rate}, {"grants": grants}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, user: str, *, idempotency_key: Optional[str] = None) -> types.UsersRemoveResponse:
        """DELETE /api/v1/users/{user}

        Deletes a user and revokes their tokens and logins
        """
        call = Call("DELETE", f"/api/v1/users/{segment(user)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def create_code(self, user: str, *, idempotency_key: Optional[str] = None) -> types.UsersCreateCodeResponse:
        """POST /api/v1/users/{user}/code

        Creates a one-time code with which the user sets a new password
        """
        call = Call("POST", f"/api/v1/users/{segment(user)}/code", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def logout(self, user: str, *, idempotency_key: Optional[str] = None) -> types.UsersLogoutResponse:
        """POST /api/v1/users/{user}/logout

        Logs a user out everywhere, such as after a lost laptop. The password stays
        """
        call = Call("POST", f"/api/v1/users/{segment(user)}/logout", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class TokensRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.TokensListResponseItem]:
        """GET /api/v1/tokens

        Lists your own tokens and those whose grants you can give
        """
        call = Call("GET", "/api/v1/tokens", query={"consistency": consistency})
        return self._caller.json(call)

    def create(self, *, name: str, grants: Optional[builtins.list[str]] = None, expires: Optional[str] = None, rate: Optional[int] = None,
            own: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.TokensCreateResponse:
        """POST /api/v1/tokens

        Creates a token for a program, or with `own` a personal one. Only this response contains it
        """
        call = Call("POST", "/api/v1/tokens", body=fields_body({"name": name}, {"grants": grants, "expires": expires, "rate": rate,
                "own": own}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, token: str, *, idempotency_key: Optional[str] = None) -> types.TokensRemoveResponse:
        """DELETE /api/v1/tokens/{token}

        Revokes a token. For a personal token of yours, you can omit the user name
        """
        call = Call("DELETE", f"/api/v1/tokens/{segment(token)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class AuditRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, book: Optional[Literal["access", "work"]] = None,
            principal: Optional[str] = None, search: Optional[str] = None, from_: Optional[Union[str, datetime]] = None,
            to: Optional[Union[str, datetime]] = None, limit: Optional[int] = None) -> Iterator[types.AuditListItem]:
        """GET /api/v1/audit

        Lists audit records, newest first: who changed what, when and from where. A page can be shorter than its limit, or even empty.
        Keep going while the Link header has a next page
        """
        call = Call("GET", "/api/v1/audit", query={"consistency": consistency, "book": book, "principal": principal, "search": search,
                "from": from_, "to": to, "limit": limit})
        return self._caller.pages(call)


class QueuesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            cache_control: Optional[str] = None) -> Iterator[types.Queue]:
        """GET /api/v1/queues

        Lists queues by name. Callers limited to some namespaces see only their own queues and those of their jobs, and counts of only
        those jobs. A page can be shorter than its limit, or even empty. Keep going while the Link header has a next page
        """
        call = Call("GET", "/api/v1/queues", query={"consistency": consistency, "limit": limit}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def get(self, queue: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.Queue:
        """GET /api/v1/queues/{queue}

        Returns a queue. Callers limited to some namespaces see only their own queues and those of their jobs, and counts of only those
        jobs
        """
        call = Call("GET", f"/api/v1/queues/{segment(queue)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, queue: str, body: types.QueueChange, *, namespace: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.Queue:
        """PUT /api/v1/queues/{queue}

        Creates a queue or updates the given settings; null resets a setting. With settings:write in all namespaces you act as an
        operator, and otherwise as the namespace that owns the queue
        """
        call = Call("PUT", f"/api/v1/queues/{segment(queue)}", query={"namespace": namespace}, body=json_body(body),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, queue: str, *, namespace: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.QueuesRemoveResponse:
        """DELETE /api/v1/queues/{queue}

        Resets a queue's settings. Its jobs stay in it, and a paused queue stays paused. With settings:write in all namespaces you act
        as an operator, and otherwise as the namespace that owns the queue
        """
        call = Call("DELETE", f"/api/v1/queues/{segment(queue)}", query={"namespace": namespace}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def pause(self, queue: str, *, reason: Optional[str] = None, namespace: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.QueuesPauseResponse:
        """POST /api/v1/queues/{queue}/pause

        Pauses a queue. Running attempts continue, and due runs wait. With settings:write in all namespaces you act as an operator, and
        otherwise as the namespace that owns the queue
        """
        call = Call("POST", f"/api/v1/queues/{segment(queue)}/pause", query={"namespace": namespace}, body=fields_body({},
                {"reason": reason}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, queue: str, *, namespace: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.QueuesResumeResponse:
        """POST /api/v1/queues/{queue}/resume

        Resumes a queue. Its owner can't end an operator's pause. An operator ends an operator's pause, or else the owner's
        """
        call = Call("POST", f"/api/v1/queues/{segment(queue)}/resume", query={"namespace": namespace}, key=key_or_new(idempotency_key))
        return self._caller.json(call)


class NamespacesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.NamespacesListResponseItem]:
        """GET /api/v1/namespaces

        Lists namespaces by name, with each one's usage and limits
        """
        call = Call("GET", "/api/v1/namespaces", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def set(self, namespace: str, *, jobs_max: Optional[int] = UNSET, step_runs: Optional[int] = UNSET, step_bytes: Optional[int] = UNSET,
            keep: Optional[types.NamespacesSetKeep] = UNSET, idempotency_key: Optional[str] = None) -> types.NamespacesSetResponse:
        """PUT /api/v1/namespaces/{namespace}

        Sets the given limits of a namespace; null removes one. Existing jobs and steps are kept
        """
        call = Call("PUT", f"/api/v1/namespaces/{segment(namespace)}", body=fields_body({"jobs_max": jobs_max, "step_runs": step_runs,
                "step_bytes": step_bytes, "keep": keep}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class JobTypesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, namespace: Optional[str] = None,
            job_type: Optional[str] = None, queue: Optional[str] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.JobTypesListResponseItem]:
        """GET /api/v1/job-types

        Lists job types by name, with exact counts of their jobs, executions and dead letters, and their workers
        """
        call = Call("GET", "/api/v1/job-types", query={"consistency": consistency, "namespace": namespace, "job_type": job_type,
                "queue": queue}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)


class OperationsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def start(self, *, action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside"],
            select: types.OperationsStartSelect, all: Optional[bool] = None, rate: Optional[int] = None, dry_run: Optional[bool] = None,
            running: Optional[Literal["leave", "cancel"]] = None, dependants: Optional[Literal["cancel"]] = None,
            final: Optional[bool] = None, steps: Optional[Literal["resume", "fresh"]] = None, force: Optional[bool] = None,
            reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.OperationsStartResponse:
        """POST /api/v1/operations

        Starts an operation that pauses, resumes, cancels, triggers, wakes, redrives or sets aside the selected jobs
        """
        call = Call("POST", "/api/v1/operations", body=fields_body({"action": action, "select": select}, {"all": all, "rate": rate,
                "dry_run": dry_run, "running": running, "dependants": dependants, "final": final, "steps": steps, "force": force,
                "reason": reason}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.OperationsListResponseItem]:
        """GET /api/v1/operations

        Lists operations running or finished in the last day, newest first. Callers limited to some namespaces see only their own
        """
        call = Call("GET", "/api/v1/operations", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def get(self, operation_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.OperationsGetResponse:
        """GET /api/v1/operations/{operation_id}

        Returns an operation's progress
        """
        call = Call("GET", f"/api/v1/operations/{segment(operation_id)}", query={"consistency": consistency})
        return self._caller.json(call)

    def cancel(self, operation_id: str, *, idempotency_key: Optional[str] = None) -> types.OperationsCancelResponse:
        """POST /api/v1/operations/{operation_id}/cancel

        Stops an operation. What it has already done is not undone
        """
        call = Call("POST", f"/api/v1/operations/{segment(operation_id)}/cancel", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def preview(self, *, action: Literal["pause", "resume", "cancel", "trigger", "redrive", "wake", "put_aside"],
            select: types.OperationsPreviewSelect, steps: Optional[Literal["resume", "fresh"]] = None, force: Optional[bool] = None,
            dependants: Optional[Literal["cancel"]] = None, final: Optional[bool] = None,
            cursor: Optional[str] = None) -> types.OperationsPreviewResponse:
        """POST /api/v1/operations/preview

        Counts the jobs that an operation would change, and names some of them. `sample` and `cancel_effects` cover only this part
        """
        call = Call("POST", "/api/v1/operations/preview", body=fields_body({"action": action, "select": select}, {"steps": steps,
                "force": force, "dependants": dependants, "final": final, "cursor": cursor}))
        return self._caller.json(call)


class CountsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def jobs(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, cursor: Optional[str] = None,
            status: Optional[Literal["scheduled", "waiting", "paused", "queued", "running", "completed", "failed", "cancelled", "missed",
            "skipped", "unknown", "retrying", "sleeping", "cancelling"]] = None, counted_as: Optional[str] = None,
            last_status: Optional[Literal["completed", "failed", "cancelled", "unknown", "missed", "skipped"]] = None,
            job_type: Optional[str] = None, queue: Optional[str] = None, namespace: Optional[str] = None, prefix: Optional[str] = None,
            label: Optional[str] = None, labels: Optional[str] = None, owner: Optional[str] = None, search: Optional[str] = None,
            match: Optional[str] = None, start_time: Optional[Union[str, datetime]] = None,
            cache_control: Optional[str] = None) -> types.CountsJobsResponse:
        """GET /api/v1/counts/jobs

        Counts the jobs that match, the finished and paused ones, and the unfinished ones whose last result is failed or unknown
        """
        call = Call("GET", "/api/v1/counts/jobs", query={"consistency": consistency, "cursor": cursor, "status": status,
                "counted_as": counted_as, "last_status": last_status, "job_type": job_type, "queue": queue, "namespace": namespace,
                "prefix": prefix, "label": label, "labels": labels, "owner": owner, "search": search, "match": match,
                "start_time": start_time}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def statuses(self, *, status: Optional[str] = None, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cursor: Optional[str] = None, job_type: Optional[str] = None, queue: Optional[str] = None, namespace: Optional[str] = None,
            labels: Optional[str] = None, error: Optional[str] = None, cache_control: Optional[str] = None) -> types.CountsStatusesResponse:
        """GET /api/v1/counts/statuses

        Counts jobs and their unfinished runs by status, as /job-types does, but also by label. `failed` counts dead letters
        """
        call = Call("GET", "/api/v1/counts/statuses", query={"status": status, "consistency": consistency, "cursor": cursor,
                "job_type": job_type, "queue": queue, "namespace": namespace, "labels": labels, "error": error},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def executions(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, cursor: Optional[str] = None,
            status: Optional[Literal["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown", "warned",
            "retrying", "sleeping", "cancelling"]] = None, job_type: Optional[str] = None, from_: Optional[Union[str, datetime]] = None,
            to: Optional[Union[str, datetime]] = None, job_id: Optional[str] = None, node_id: Optional[str] = None,
            ran_on: Optional[str] = None, namespace: Optional[str] = None, label: Optional[str] = None, labels: Optional[str] = None,
            search: Optional[str] = None, match: Optional[str] = None,
            cache_control: Optional[str] = None) -> types.CountsExecutionsResponse:
        """GET /api/v1/counts/executions

        Counts the executions that match, and those that failed
        """
        call = Call("GET", "/api/v1/counts/executions", query={"consistency": consistency, "cursor": cursor, "status": status,
                "job_type": job_type, "from": from_, "to": to, "job_id": job_id, "node_id": node_id, "ran_on": ran_on,
                "namespace": namespace, "label": label, "labels": labels, "search": search, "match": match},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)


class SuggestionsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, field: Optional[Literal["label", "owner"]] = None, search: Optional[str] = None, namespace: Optional[str] = None,
            limit: Optional[int] = None, cursor: Optional[str] = None, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> types.SuggestionsListResponse:
        """GET /api/v1/suggestions

        Lists the labels or owners in use that contain the search's words, sorted
        """
        call = Call("GET", "/api/v1/suggestions", query={"field": field, "search": search, "namespace": namespace, "limit": limit,
                "cursor": cursor, "consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)


class NodesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def drain(self, node_id: str, *, reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.NodesDrainResponse:
        """POST /api/v1/nodes/{node_id}/drain

        Drains a node: it gets no new work until resumed. Running attempts continue, and leadership moves to another member
        """
        call = Call("POST", f"/api/v1/nodes/{segment(node_id)}/drain", body=fields_body({}, {"reason": reason}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, node_id: str, *, idempotency_key: Optional[str] = None) -> types.NodesResumeResponse:
        """POST /api/v1/nodes/{node_id}/resume

        Resumes a drained node
        """
        call = Call("POST", f"/api/v1/nodes/{segment(node_id)}/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.Node]:
        """GET /api/v1/nodes

        Lists the nodes that run executions
        """
        call = Call("GET", "/api/v1/nodes", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def settings(self, node_id: str) -> builtins.list[types.NodesSettingsResponseItem]:
        """GET /api/v1/nodes/{node_id}/settings

        Lists the settings that a member was started with, without the values of secrets
        """
        call = Call("GET", f"/api/v1/nodes/{segment(node_id)}/settings")
        return self._caller.json(call)


class ClusterRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def pause(self, *, reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.ClusterPauseResponse:
        """POST /api/v1/cluster/pause

        Pauses the cluster: nothing starts until it is resumed. Running attempts continue, and due runs wait
        """
        call = Call("POST", "/api/v1/cluster/pause", body=fields_body({}, {"reason": reason}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, *, idempotency_key: Optional[str] = None) -> types.ClusterResumeResponse:
        """POST /api/v1/cluster/resume

        Resumes the cluster
        """
        call = Call("POST", "/api/v1/cluster/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def rotate_key(self, *, idempotency_key: Optional[str] = None) -> types.ClusterRotateKeyResponse:
        """POST /api/v1/cluster/key

        Rotates the cluster key and re-encrypts all secrets. Every member must be reachable
        """
        call = Call("POST", "/api/v1/cluster/key", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def status(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> types.Cluster:
        """GET /api/v1/cluster

        Returns the cluster's members, leader and log status
        """
        call = Call("GET", "/api/v1/cluster", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def confirm_clock(self, *, idempotency_key: Optional[str] = None) -> types.ClusterConfirmClockResponse:
        """POST /api/v1/cluster/clock/confirm

        Confirms the leader's clock, when the leader is waiting for that after a long gap
        """
        call = Call("POST", "/api/v1/cluster/clock/confirm", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def lower_clock(self, *, idempotency_key: Optional[str] = None) -> types.ClusterLowerClockResponse:
        """POST /api/v1/cluster/clock/lower

        Resets the cluster's clock to the wall clocks, after a wrong clock moved it ahead
        """
        call = Call("POST", "/api/v1/cluster/clock/lower", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def grow(self, *, jobs: int, idempotency_key: Optional[str] = None) -> types.ClusterGrowResponse:
        """POST /api/v1/cluster/grow

        Raises the job limit, once every member has room for that many jobs
        """
        call = Call("POST", "/api/v1/cluster/grow", body=fields_body({"jobs": jobs}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def bodies(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.ClusterBodiesResponse:
        """GET /api/v1/cluster/bodies

        Shows which members have the payloads and results of finished jobs
        """
        call = Call("GET", "/api/v1/cluster/bodies", query={"consistency": consistency})
        return self._caller.json(call)

    def bodies_give_up(self, *, idempotency_key: Optional[str] = None) -> types.ClusterBodiesGiveUpResponse:
        """POST /api/v1/cluster/bodies/give-up

        Gives up the payloads, results and history that no member has. Every member must answer
        """
        call = Call("POST", "/api/v1/cluster/bodies/give-up", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def space(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.ClusterSpaceResponse:
        """GET /api/v1/cluster/space

        Shows how much disk space the payloads and results of each day's finished jobs take
        """
        call = Call("GET", "/api/v1/cluster/space", query={"consistency": consistency})
        return self._caller.json(call)

    def space_free(self, *, through: str, dry_run: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.ClusterSpaceFreeResponse:
        """POST /api/v1/cluster/space/free

        Permanently drops the payloads and results of the one-off jobs that finished up to a day. Their ids stay taken
        """
        call = Call("POST", "/api/v1/cluster/space/free", body=fields_body({"through": through}, {"dry_run": dry_run}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def space_expire(self, *, dry_run: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.ClusterSpaceExpireResponse:
        """POST /api/v1/cluster/space/expire

        Permanently expires all runs and finished jobs that are past history.retention_days
        """
        call = Call("POST", "/api/v1/cluster/space/expire", body=fields_body({}, {"dry_run": dry_run}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def add(self, body: types.NewMember, *, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members

        Adds a member, initially as a learner
        """
        call = Call("POST", "/api/v1/cluster/members", body=json_body(body), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, member_id: str, *, force: Optional[bool] = None, revoke: Optional[bool] = None, grace: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.Cluster:
        """DELETE /api/v1/cluster/members/{member_id}

        Drains a member, waits for its runs, and removes it
        """
        call = Call("DELETE", f"/api/v1/cluster/members/{segment(member_id)}", query={"force": force, "revoke": revoke, "grace": grace},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def promote(self, member_id: str, *, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members/{member_id}/promote

        Promotes a learner that has caught up to voter
        """
        call = Call("POST", f"/api/v1/cluster/members/{segment(member_id)}/promote", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def demote(self, member_id: str, *, force: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members/{member_id}/demote

        Demotes a voter to learner. It is promoted again once it has caught up
        """
        call = Call("POST", f"/api/v1/cluster/members/{segment(member_id)}/demote", query={"force": force}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def transfer(self, *, to: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/transfer

        Transfers leadership to a given member, or to the most up-to-date voter
        """
        call = Call("POST", "/api/v1/cluster/transfer", body=fields_body({}, {"to": to}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def backup(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, bodies: Optional[bool] = None) -> Iterator[bytes]:
        """GET /api/v1/cluster/backup

        Downloads a backup of the cluster, without history
        """
        call = Call("GET", "/api/v1/cluster/backup", query={"consistency": consistency, "bodies": bodies})
        return _streams.download(self._caller, call)

    def health(self, *, cache_control: Optional[str] = None) -> types.ClusterHealthResponse:
        """GET /api/v1/cluster/health

        Returns the cluster's problems as the leader judges them, or as this node does if it has no leader
        """
        call = Call("GET", "/api/v1/cluster/health", headers={"Cache-Control": cache_control})
        return self._caller.json(call)


class SecretsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            namespace: Optional[str] = None) -> Iterator[types.SecretsListItem]:
        """GET /api/v1/secrets

        Lists secrets by namespace and name, without their values. A page can be shorter than its limit, or even empty. Keep going while
        the Link header has a next page
        """
        call = Call("GET", "/api/v1/secrets", query={"consistency": consistency, "limit": limit, "namespace": namespace})
        return self._caller.pages(call)

    def get(self, secret: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            namespace: Optional[str] = None) -> types.SecretsGetResponse:
        """GET /api/v1/secrets/{secret}

        Returns a secret, without its value
        """
        call = Call("GET", f"/api/v1/secrets/{segment(secret)}", query={"consistency": consistency, "namespace": namespace})
        return self._caller.json(call)

    def set(self, secret: str, *, namespace: Optional[str] = None, value: str, consistency: Optional[Literal["linearizable",
            "stale"]] = None, idempotency_key: Optional[str] = None) -> types.SecretsSetResponse:
        """PUT /api/v1/secrets/{secret}

        Sets a secret. Jobs in its namespace use it from their next start. The API never returns the value
        """
        call = Call("PUT", f"/api/v1/secrets/{segment(secret)}", query={"consistency": consistency}, body=fields_body({"value": value},
                {"namespace": namespace}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, secret: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, namespace: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.SecretsRemoveResponse:
        """DELETE /api/v1/secrets/{secret}

        Deletes a secret; jobs that refer to it fail until it is set again
        """
        call = Call("DELETE", f"/api/v1/secrets/{segment(secret)}", query={"consistency": consistency, "namespace": namespace},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)


class CalendarsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.CalendarsListResponseItem]:
        """GET /api/v1/calendars

        Lists calendars by name, each with its next holidays
        """
        call = Call("GET", "/api/v1/calendars", query={"consistency": consistency})
        return self._caller.json(call)

    def get(self, calendar: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.CalendarsGetResponse:
        """GET /api/v1/calendars/{calendar}

        Returns a calendar and its dates
        """
        call = Call("GET", f"/api/v1/calendars/{segment(calendar)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, calendar: str, *, dates: Optional[builtins.list[types.CalendarsSetDatesItem]] = None,
            weekend: Optional[builtins.list[Literal["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]]] = None,
            idempotency_key: Optional[str] = None) -> types.CalendarsSetResponse:
        """PUT /api/v1/calendars/{calendar}

        Creates a calendar or replaces its days off. Jobs that use it are rescheduled
        """
        call = Call("PUT", f"/api/v1/calendars/{segment(calendar)}", body=fields_body({}, {"dates": dates, "weekend": weekend}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, calendar: str, *, idempotency_key: Optional[str] = None) -> types.CalendarsRemoveResponse:
        """DELETE /api/v1/calendars/{calendar}

        Deletes a calendar that no job uses
        """
        call = Call("DELETE", f"/api/v1/calendars/{segment(calendar)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class BackupsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def get(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.BackupsGetResponse:
        """GET /api/v1/cluster/backup/schedule

        Returns the backup schedule, its last backup, and whether backups are happening
        """
        call = Call("GET", "/api/v1/cluster/backup/schedule", query={"consistency": consistency})
        return self._caller.json(call)

    def schedule(self, *, to: str, schedule: types.BackupsScheduleSchedule, keep: Optional[int] = None, bodies: Optional[bool] = None,
            incremental: Optional[bool] = None, node: Optional[str] = None, timeout: Optional[str] = None, endpoint: Optional[str] = None,
            region: Optional[str] = None, credentials: Optional[types.BackupsScheduleCredentials] = None,
            idempotency_key: Optional[str] = None) -> types.BackupsScheduleResponse:
        """PUT /api/v1/cluster/backup/schedule

        Sets the backup schedule. Without credentials, the stored ones are kept. To take a backup now, trigger its job
        """
        call = Call("PUT", "/api/v1/cluster/backup/schedule", body=fields_body({"to": to, "schedule": schedule}, {"keep": keep,
                "bodies": bodies, "incremental": incremental, "node": node, "timeout": timeout, "endpoint": endpoint, "region": region,
                "credentials": credentials}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def off(self, *, idempotency_key: Optional[str] = None) -> types.BackupsOffResponse:
        """DELETE /api/v1/cluster/backup/schedule

        Turns scheduled backups off, and deletes their credentials. Existing backups are kept
        """
        call = Call("DELETE", "/api/v1/cluster/backup/schedule", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class WorkersRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def demand(self, *, tags: Optional[str] = None, types: Optional[str] = None, ahead: Optional[str] = None,
            cache_control: Optional[str] = None) -> types.WorkersDemandResponse:
        """GET /api/v1/workers/demand

        Returns how many worker slots with these tags are needed, for autoscaling. It counts jobs whose required tags these satisfy, or
        without `tags`, jobs that require none. That includes runs in progress, runs waiting for a slot, and runs forecast for the
        coming whole minutes. The forecast can be 30 s old, or a few minutes with millions of jobs. Responses are cached for 5 s
        """
        call = Call("GET", "/api/v1/workers/demand", query={"tags": tags, "types": types, "ahead": ahead},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def take(self, name: str, body: types.TakeRequest) -> types.TakeAnswer:
        """POST /api/v1/workers/{name}/take

        A worker reports its results and takes the next attempts. Safe to repeat, at any member
        """
        call = Call("POST", f"/api/v1/workers/{segment(name)}/take", body=json_body(body))
        return self._caller.json(call)


class Routes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller
        self.jobs = JobsRoutes(caller)
        self.holds = HoldsRoutes(caller)
        self.job_groups = JobGroupsRoutes(caller)
        self.schedule_sets = ScheduleSetsRoutes(caller)
        self.executions = ExecutionsRoutes(caller)
        self.erasures = ErasuresRoutes(caller)
        self.apply = ApplyRoutes(caller)
        self.results = ResultsRoutes(caller)
        self.dead_letters = DeadLettersRoutes(caller)
        self.alerts = AlertsRoutes(caller)
        self.inbox = InboxRoutes(caller)
        self.schedules = SchedulesRoutes(caller)
        self.auth = AuthRoutes(caller)
        self.groups = GroupsRoutes(caller)
        self.users = UsersRoutes(caller)
        self.tokens = TokensRoutes(caller)
        self.audit = AuditRoutes(caller)
        self.queues = QueuesRoutes(caller)
        self.namespaces = NamespacesRoutes(caller)
        self.job_types = JobTypesRoutes(caller)
        self.operations = OperationsRoutes(caller)
        self.counts = CountsRoutes(caller)
        self.suggestions = SuggestionsRoutes(caller)
        self.nodes = NodesRoutes(caller)
        self.cluster = ClusterRoutes(caller)
        self.secrets = SecretsRoutes(caller)
        self.calendars = CalendarsRoutes(caller)
        self.backups = BackupsRoutes(caller)
        self.workers = WorkersRoutes(caller)

    def events(self, *, after: Optional[str] = None) -> Iterator[dict[str, Any]]:
        """GET /api/v1/events

        Streams events. Resumes after Last-Event-ID, or after the `after` parameter
        """
        call = Call("GET", "/api/v1/events", query={"after": after})
        return _streams.events(self._caller, call)

    def live(self) -> Iterator[dict[str, Any]]:
        """GET /api/v1/live

        Streams the status once a second, as server-sent events named live. Counts cover the namespaces that the caller can see; slots,
        members and pauses are cluster-wide
        """
        call = Call("GET", "/api/v1/live")
        return _streams.live(self._caller, call)

    def activity(self, *, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None,
            step_minutes: Optional[int] = None, cache_control: Optional[str] = None) -> types.ActivityResponse:
        """GET /api/v1/activity

        Counts started and finished executions in steps of whole minutes, omitting empty steps. Counts cover the namespaces that the
        caller can see
        """
        call = Call("GET", "/api/v1/activity", query={"from": from_, "to": to, "step_minutes": step_minutes},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def forecast(self, *, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None,
            queue: Optional[str] = None, cache_control: Optional[str] = None) -> types.ForecastResponse:
        """GET /api/v1/forecast

        Forecasts how many jobs are due each minute, up to a week ahead, omitting empty minutes. Counts cover the namespaces that the
        caller can see
        """
        call = Call("GET", "/api/v1/forecast", query={"from": from_, "to": to, "queue": queue}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def openapi(self) -> dict[str, Any]:
        """GET /api/v1/openapi.json

        Returns this document
        """
        call = Call("GET", "/api/v1/openapi.json")
        return self._caller.json(call)

    def metrics(self) -> str:
        """GET /metrics

        Returns Prometheus metrics
        """
        call = Call("GET", "/metrics")
        return self._caller.text(call)

    def livez(self) -> types.LivezResponse:
        """GET /livez

        Liveness check: whether this process should keep running
        """
        call = Call("GET", "/livez")
        return self._caller.json(call)

    def readyz(self) -> types.ReadyzResponse:
        """GET /readyz

        Readiness check: whether this node should receive requests
        """
        call = Call("GET", "/readyz")
        return self._caller.json(call)
