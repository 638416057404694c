"""A method for each route of the API. Generated from Pawl's OpenAPI document by `npm run docs`. Don't edit it."""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

import builtins
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any, Literal, Optional, Union

from . import _streams, types
from ._caller import UNSET, Call, Caller, fields_body, json_body, key_or_new, segment


class JobsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def submit(self, body: types.NewJob, *, idempotency_key: Optional[str] = None) -> types.JobsSubmitResponse:
        """POST /api/v1/jobs

        Submits a job; one as GET shows it is taken too, without what only answers have
        """
        call = Call("POST", "/api/v1/jobs", body=json_body(body), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["scheduled", "waiting", "paused", "queued", "running", "completed", "failed", "cancelled", "missed",
            "skipped", "unknown"]] = None, last_status: Optional[Literal["completed", "failed", "cancelled", "unknown", "missed",
            "skipped"]] = None, job_type: Optional[str] = None, queue: Optional[str] = None, namespace: Optional[str] = None,
            job_ids: Optional[str] = None, prefix: Optional[str] = None, label: Optional[str] = None, owner: Optional[str] = None,
            search: Optional[str] = None, start_time: Optional[Union[str, datetime]] = None, recent: Optional[int] = None,
            payload: Optional[bool] = None, cache_control: Optional[str] = None) -> Iterator[types.JobSummary]:
        """GET /api/v1/jobs

        Jobs by page. A page may be shorter than its limit, even empty: there is more for as long as the header Link names a next page
        """
        call = Call("GET", "/api/v1/jobs", query={"consistency": consistency, "limit": limit, "status": status, "last_status": last_status,
                "job_type": job_type, "queue": queue, "namespace": namespace, "job_ids": job_ids, "prefix": prefix, "label": label,
                "owner": owner, "search": search, "start_time": start_time, "recent": recent, "payload": payload},
                headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def update(self, job_id: str, body: types.JobChange, *, if_match: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.JobsUpdateResponse:
        """PUT /api/v1/jobs/{job_id}

        Changes what is named, also inside of objects; null takes back what was set. A job as GET shows it is taken too
        """
        call = Call("PUT", f"/api/v1/jobs/{segment(job_id)}", headers={"If-Match": if_match}, body=json_body(body),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def cancel(self, job_id: str, *, running: Optional[Literal["leave", "cancel"]] = None, dependants: Optional[Literal["cancel"]] = None,
            idempotency_key: Optional[str] = None) -> types.JobsCancelResponse:
        """DELETE /api/v1/jobs/{job_id}

        Cancels a job and what is queued of it; running executions end by themselves unless running=cancel
        """
        call = Call("DELETE", f"/api/v1/jobs/{segment(job_id)}", query={"running": running, "dependants": dependants},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def get(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.Job:
        """GET /api/v1/jobs/{job_id}

        One job, a one-shot with its execution's status
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}", query={"consistency": consistency})
        return self._caller.json(call)

    def graph(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> types.JobGraph:
        """GET /api/v1/jobs/{job_id}/graph

        Which jobs it runs after and which run after it, and so on; the nearest 1000
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/graph", query={"consistency": consistency},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def pause(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsPauseResponse:
        """POST /api/v1/jobs/{job_id}/pause

        Stops a job from becoming due
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/pause", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsResumeResponse:
        """POST /api/v1/jobs/{job_id}/resume

        Ends a pause
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def trigger(self, job_id: str, *, inputs: Optional[dict[str, str]] = None,
            idempotency_key: Optional[str] = None) -> types.JobsTriggerResponse:
        """POST /api/v1/jobs/{job_id}/trigger

        Runs a job now, beside its schedule; the body is optional and sets inputs for this run
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/trigger", body=fields_body({}, {"inputs": inputs}),
                key=key_or_new(idempotency_key))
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
            idempotency_key: Optional[str] = None) -> types.JobsSkipResponse:
        """DELETE /api/v1/jobs/{job_id}/skip

        Undoes the job's earliest skip, or the one at a time
        """
        call = Call("DELETE", f"/api/v1/jobs/{segment(job_id)}/skip", query={"at": at, "timezone": timezone},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def submit_many(self, jobs: Iterable[types.NewJob], *, results: Optional[Literal["all", "errors"]] = None,
            dry_run: Optional[bool] = None, idempotency_key: Optional[str] = None) -> builtins.list[Union[types.JobsSubmitManyLine,
            types.JobsSubmitManyLine2]]:
        """POST /api/v1/jobs/batch

        Submits a list of jobs, and answers line by line while it comes
        """
        call = Call("POST", "/api/v1/jobs/batch", query={"results": results, "dry_run": dry_run}, key=key_or_new(idempotency_key))
        return _streams.batch(self._caller, call, jobs)

    def executions(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "warned"]] = None, job_type: Optional[str] = None, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str,
            datetime]] = None, cache_control: Optional[str] = None) -> Iterator[types.Execution]:
        """GET /api/v1/jobs/{job_id}/executions

        Executions of one job, newest first. A page may be shorter than its limit, even empty: there is more for as long as the header
        Link names a next page
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/executions", query={"consistency": consistency, "limit": limit,
                "status": status, "job_type": job_type, "from": from_, "to": to}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def occurrences(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None) -> types.JobsOccurrencesResponse:
        """GET /api/v1/jobs/{job_id}/occurrences

        Due times of a job, oldest first: past ones with what became of them, and the next ones; of each up to the limit
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/occurrences", query={"consistency": consistency, "limit": limit, "from": from_,
                "to": to})
        return self._caller.json(call)

    def why(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, at: Optional[Union[str, datetime]] = None,
            timezone: Optional[str] = None) -> types.JobsWhyResponse:
        """GET /api/v1/jobs/{job_id}/why

        Why the job did or did not run at a time, or will; without `at` why it does not run now: a code, the cause, the next step
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/why", query={"consistency": consistency, "at": at, "timezone": timezone})
        return self._caller.json(call)

    def revisions(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.JobsRevisionsResponse:
        """GET /api/v1/jobs/{job_id}/revisions

        Who changed the job, when and how, newest first: its present revision and up to 20 earlier ones
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/revisions", query={"consistency": consistency})
        return self._caller.json(call)

    def diff(self, job_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None, from_: Optional[int] = None,
            to: Optional[int] = None) -> types.JobsDiffResponse:
        """GET /api/v1/jobs/{job_id}/diff

        The fields that differ between two revisions of the job
        """
        call = Call("GET", f"/api/v1/jobs/{segment(job_id)}/diff", query={"consistency": consistency, "from": from_, "to": to})
        return self._caller.json(call)

    def rollback(self, job_id: str, *, to: int, idempotency_key: Optional[str] = None) -> types.JobsUpdateResponse:
        """POST /api/v1/jobs/{job_id}/rollback

        Makes a new revision with the fields of an earlier one, and leaves a pause as it is. Takes If-Match, as PUT does
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/rollback", body=fields_body({"to": to}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def backfill(self, job_id: str, *, from_: Union[str, datetime], to: Optional[Union[str, datetime]] = None,
            only: Optional[Literal["missing", "all"]] = None, max_concurrent: Optional[int] = None, dry_run: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.JobsBackfillResponse:
        """POST /api/v1/jobs/{job_id}/backfill

        Begins to run past due times by the present schedule, oldest first; its answer is an operation
        """
        call = Call("POST", f"/api/v1/jobs/{segment(job_id)}/backfill", body=fields_body({"from": from_}, {"to": to, "only": only,
                "max_concurrent": max_concurrent, "dry_run": dry_run}), key=key_or_new(idempotency_key))
        return self._caller.json(call)


class ApplyRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def get(self, apply_name: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cursor: Optional[str] = None) -> types.ApplyGetResponse:
        """GET /api/v1/apply/{apply_name}

        The last apply under a name, and a page of what it manages. A name that was never applied has version 0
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

    def begin(self, apply_name: str, *, planned_on: int, commit: Optional[types.ApplyGetResponseLastApplyCommit] = None,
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


class ExecutionsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            status: Optional[Literal["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown",
            "warned"]] = None, job_type: Optional[str] = None, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str,
            datetime]] = None, job_id: Optional[str] = None, node_id: Optional[str] = None,
            cache_control: Optional[str] = None) -> Iterator[types.Execution]:
        """GET /api/v1/executions

        Executions by page: live ones, then the others, newest first; with node_id what runs there now. A page may be shorter than its
        limit, even empty: there is more for as long as the header Link names a next page
        """
        call = Call("GET", "/api/v1/executions", query={"consistency": consistency, "limit": limit, "status": status, "job_type": job_type,
                "from": from_, "to": to, "job_id": job_id, "node_id": node_id}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def get(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.Execution:
        """GET /api/v1/executions/{execution_id}

        One execution, with those of its attempts that the node that is asked remembers
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}", query={"consistency": consistency})
        return self._caller.json(call)

    def cancel(self, execution_id: str, *, idempotency_key: Optional[str] = None) -> types.ExecutionsCancelResponse:
        """POST /api/v1/executions/{execution_id}/cancel

        Cancels an execution
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/cancel", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def verify(self, execution_id: str, *, fencing_token: str) -> types.ExecutionsVerifyResponse:
        """POST /api/v1/executions/{execution_id}/verify

        Whether a fencing token is the newest of its execution, for targets that must not act for an attempt that was replaced
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/verify", body=fields_body({"fencing_token": fencing_token}, {}))
        return self._caller.json(call)

    def logs(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.Output]:
        """GET /api/v1/executions/{execution_id}/logs

        Output of an execution: plain text, or JSON by attempt and stream with Accept: application/json; as it comes with follow
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}/logs", query={"consistency": consistency})
        return self._caller.json(call)

    def follow(self, execution_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> Iterator[dict[str, Any]]:
        """GET /api/v1/executions/{execution_id}/logs

        Output of an execution: plain text, or JSON by attempt and stream with Accept: application/json; as it comes with follow
        """
        call = Call("GET", f"/api/v1/executions/{segment(execution_id)}/logs", query={"consistency": consistency})
        return _streams.output(self._caller, call)

    def checkpoint(self, execution_id: str, *, checkpoint: Any, fencing_token: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.ExecutionsCheckpointResponse:
        """POST /api/v1/executions/{execution_id}/checkpoint

        Saves how far an attempt has got, up to 4096 bytes, once a second: the next attempt begins with it
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/checkpoint", body=fields_body({"checkpoint": checkpoint},
                {"fencing_token": fencing_token}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def heartbeat(self, execution_id: str, *, fencing_token: Optional[str] = None) -> types.ExecutionsHeartbeatResponse:
        """POST /api/v1/executions/{execution_id}/heartbeat

        Says that an attempt is alive, where its job has a heartbeat_timeout; cancelling: it is to stop
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/heartbeat", body=fields_body({}, {"fencing_token": fencing_token}))
        return self._caller.json(call)

    def redrive(self, execution_id: str, *, idempotency_key: Optional[str] = None) -> types.ExecutionsRedriveResponse:
        """POST /api/v1/executions/{execution_id}/redrive

        Runs an execution once more that failed, if it is the newest of its job
        """
        call = Call("POST", f"/api/v1/executions/{segment(execution_id)}/redrive", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class DeadLettersRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            namespace: Optional[str] = None, error: Optional[str] = None, prefix: Optional[str] = None,
            cache_control: Optional[str] = None) -> Iterator[types.DeadLetter]:
        """GET /api/v1/dead-letters

        Jobs whose newest execution failed for good, by id; the header Pawl-Total counts what the caller may see. A page may be shorter
        than its limit, even empty: there is more for as long as the header Link names a next page
        """
        call = Call("GET", "/api/v1/dead-letters", query={"consistency": consistency, "limit": limit, "namespace": namespace,
                "error": error, "prefix": prefix}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def errors(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, namespace: Optional[str] = None,
            error: Optional[str] = None, prefix: Optional[str] = None,
            cache_control: Optional[str] = None) -> types.DeadLettersErrorsResponse:
        """GET /api/v1/dead-letters/errors

        The same by error, the most frequent first; numbers in their texts do not tell errors apart
        """
        call = Call("GET", "/api/v1/dead-letters/errors", query={"consistency": consistency, "namespace": namespace, "error": error,
                "prefix": prefix}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def redrive_many(self, *, jobs: builtins.list[types.DeadLettersRedriveManyJobsItem],
            idempotency_key: Optional[str] = None) -> types.DeadLettersRedriveManyResponse:
        """POST /api/v1/dead-letters/redrive

        Runs many once more, each at most once; those that were refused are named
        """
        call = Call("POST", "/api/v1/dead-letters/redrive", body=fields_body({"jobs": jobs}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def redrive(self, job_id: str, *, execution_id: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.ExecutionsRedriveResponse:
        """POST /api/v1/dead-letters/{job_id}/redrive

        Runs a job once more whose newest execution failed; with its id only if it still is that one
        """
        call = Call("POST", f"/api/v1/dead-letters/{segment(job_id)}/redrive", body=fields_body({}, {"execution_id": execution_id}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def put_aside(self, job_id: str, *, reason: Optional[str] = None, execution_id: Optional[str] = None,
            idempotency_key: Optional[str] = None) -> types.DeadLettersPutAsideResponse:
        """DELETE /api/v1/dead-letters/{job_id}

        Puts a failure aside, about which nothing more is to be done; the job itself goes on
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

        All alerts: what each reports, when it last did, and whether its messages are undelivered or were late
        """
        call = Call("GET", "/api/v1/alerts", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def mute(self, job_id: str, *, for_: Optional[str], idempotency_key: Optional[str] = None) -> types.AlertsMuteResponse:
        """POST /api/v1/alerts/{job_id}/mute

        An alert forgets what happens for a while
        """
        call = Call("POST", f"/api/v1/alerts/{segment(job_id)}/mute", body=fields_body({"for": for_}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def test(self, job_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsTriggerResponse:
        """POST /api/v1/alerts/{job_id}/test

        Sends a message that says that it is a test; what becomes of it is told by its execution
        """
        call = Call("POST", f"/api/v1/alerts/{segment(job_id)}/test", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class InboxRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, after: Optional[int] = None) -> builtins.list[types.InboxListResponseItem]:
        """GET /api/v1/inbox

        The mails that were caught instead of sent, newest first, without their texts
        """
        call = Call("GET", "/api/v1/inbox", query={"after": after})
        return self._caller.json(call)

    def get(self, mail_id: str) -> types.InboxGetResponse:
        """GET /api/v1/inbox/{mail_id}

        One mail of the inbox, with its text
        """
        call = Call("GET", f"/api/v1/inbox/{segment(mail_id)}")
        return self._caller.json(call)


class SchedulesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def preview(self, body: types.SchedulePreview) -> types.SchedulePreviews:
        """POST /api/v1/schedules/preview

        Next due times of up to a thousand schedules, and each in words; a wrong schedule is an error in its place
        """
        call = Call("POST", "/api/v1/schedules/preview", body=json_body(body))
        return self._caller.json(call)


class AuthRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def login(self, *, name: Optional[str] = None, password: Optional[str] = None, code: Optional[str] = None, token: Optional[str] = None,
            cookie: Optional[bool] = None) -> types.AuthLoginResponse:
        """POST /api/v1/auth/login

        Logs in by name and password, by a code that is good once, or by the admin's token. A browser gets a cookie
        """
        call = Call("POST", "/api/v1/auth/login", body=fields_body({}, {"name": name, "password": password, "code": code, "token": token,
                "cookie": cookie}))
        return self._caller.json(call)

    def logout(self) -> types.AuthLogoutResponse:
        """POST /api/v1/auth/logout

        Logs out: the login that is sent ends, at every node
        """
        call = Call("POST", "/api/v1/auth/logout")
        return self._caller.json(call)

    def change_password(self, *, password: str, new_password: str) -> types.AuthLoginResponse:
        """POST /api/v1/auth/password

        Sets another password for oneself. All logins end, and the answer has a new one
        """
        call = Call("POST", "/api/v1/auth/password", body=fields_body({"password": password, "new_password": new_password}, {}))
        return self._caller.json(call)

    def me(self) -> types.AuthMeResponse:
        """GET /api/v1/auth/me

        Who asks, what they may do, and whom they ask
        """
        call = Call("GET", "/api/v1/auth/me")
        return self._caller.json(call)

    def create_code(self, *, valid_minutes: Optional[int] = None) -> types.AuthCreateCodeResponse:
        """POST /api/v1/auth/codes

        Makes a code by which one browser can sign in once, at this node, as the caller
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

    def set(self, group: str, *, grants: builtins.list[str], idempotency_key: Optional[str] = None) -> types.GroupsListResponseItem:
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

        Users, by name, and what each may do
        """
        call = Call("GET", "/api/v1/users", query={"consistency": consistency})
        return self._caller.json(call)

    def create(self, *, name: str, grants: Optional[builtins.list[str]] = None, rate: Optional[int] = None,
            idempotency_key: Optional[str] = None) -> types.UsersCreateResponse:
        """POST /api/v1/users

        Makes a user, with a code that is good for one login, which sets the password
        """
        call = Call("POST", "/api/v1/users", body=fields_body({"name": name}, {"grants": grants, "rate": rate}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def get(self, user: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.UsersListResponseItem:
        """GET /api/v1/users/{user}

        One user
        """
        call = Call("GET", f"/api/v1/users/{segment(user)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, user: str, *, grants: Optional[builtins.list[str]] = None, rate: Optional[int] = UNSET,
            idempotency_key: Optional[str] = None) -> types.UsersListResponseItem:
        """PUT /api/v1/users/{user}

        Changes what a user may do: the grants that are named take the place of all that he has
        """
        call = Call("PUT", f"/api/v1/users/{segment(user)}", body=fields_body({"rate": rate}, {"grants": grants}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, user: str, *, idempotency_key: Optional[str] = None) -> types.GroupsRemoveResponse:
        """DELETE /api/v1/users/{user}

        Takes a user away, with his tokens; nothing by him gets in any more
        """
        call = Call("DELETE", f"/api/v1/users/{segment(user)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def create_code(self, user: str, *, idempotency_key: Optional[str] = None) -> types.UsersCreateResponse:
        """POST /api/v1/users/{user}/code

        A code that is good for one login, which sets a new password
        """
        call = Call("POST", f"/api/v1/users/{segment(user)}/code", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def logout(self, user: str, *, idempotency_key: Optional[str] = None) -> types.UsersListResponseItem:
        """POST /api/v1/users/{user}/logout

        Ends all logins of a user, whose password stays: a machine of his was lost
        """
        call = Call("POST", f"/api/v1/users/{segment(user)}/logout", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class TokensRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> builtins.list[types.TokensListResponseItem]:
        """GET /api/v1/tokens

        Tokens, by name: one's own, and those with grants that one may give
        """
        call = Call("GET", "/api/v1/tokens", query={"consistency": consistency})
        return self._caller.json(call)

    def create(self, *, name: str, grants: Optional[builtins.list[str]] = None, expires: Optional[str] = None, rate: Optional[int] = None,
            own: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.TokensCreateResponse:
        """POST /api/v1/tokens

        Makes a token for a program, or with own for oneself; it is told in this answer alone
        """
        call = Call("POST", "/api/v1/tokens", body=fields_body({"name": name}, {"grants": grants, "expires": expires, "rate": rate,
                "own": own}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, token: str, *, idempotency_key: Optional[str] = None) -> types.GroupsRemoveResponse:
        """DELETE /api/v1/tokens/{token}

        Ends a token; one's own also by its name without the user's
        """
        call = Call("DELETE", f"/api/v1/tokens/{segment(token)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class AuditRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, book: Optional[Literal["access", "work"]] = None,
            principal: Optional[str] = None, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None,
            limit: Optional[int] = None) -> Iterator[types.AuditListItem]:
        """GET /api/v1/audit

        Who changed what, when and from where, newest first. A page may be shorter than its limit, even empty: there is more for as long
        as the header Link names a next page
        """
        call = Call("GET", "/api/v1/audit", query={"consistency": consistency, "book": book, "principal": principal, "from": from_,
                "to": to, "limit": limit})
        return self._caller.pages(call)


class QueuesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            cache_control: Optional[str] = None) -> Iterator[types.Queue]:
        """GET /api/v1/queues

        Queues, by name. Who may see some namespaces only gets the queues of their jobs, and is told how many of these run and wait. A
        page may be shorter than its limit, even empty: there is more for as long as the header Link names a next page
        """
        call = Call("GET", "/api/v1/queues", query={"consistency": consistency, "limit": limit}, headers={"Cache-Control": cache_control})
        return self._caller.pages(call)

    def get(self, queue: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.Queue:
        """GET /api/v1/queues/{queue}

        One queue. Who may see some namespaces only gets the queues of their jobs, and is told how many of these run and wait
        """
        call = Call("GET", f"/api/v1/queues/{segment(queue)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, queue: str, body: types.QueueChange, *, idempotency_key: Optional[str] = None) -> types.Queue:
        """PUT /api/v1/queues/{queue}

        Sets what is named of a queue, and makes it if there is none; null takes back what was set
        """
        call = Call("PUT", f"/api/v1/queues/{segment(queue)}", body=json_body(body), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, queue: str, *, idempotency_key: Optional[str] = None) -> types.QueuesRemoveResponse:
        """DELETE /api/v1/queues/{queue}

        Takes back what was set of a queue; its jobs stay in it, and so does a pause
        """
        call = Call("DELETE", f"/api/v1/queues/{segment(queue)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def pause(self, queue: str, *, reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.QueuesPauseResponse:
        """POST /api/v1/queues/{queue}/pause

        Nothing more of a queue starts; what runs goes on, what is due waits
        """
        call = Call("POST", f"/api/v1/queues/{segment(queue)}/pause", body=fields_body({}, {"reason": reason}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, queue: str, *, idempotency_key: Optional[str] = None) -> types.QueuesResumeResponse:
        """POST /api/v1/queues/{queue}/resume

        Ends the pause of a queue
        """
        call = Call("POST", f"/api/v1/queues/{segment(queue)}/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class NamespacesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.NamespacesListResponseItem]:
        """GET /api/v1/namespaces

        Namespaces, by name, with how many jobs each has and may have
        """
        call = Call("GET", "/api/v1/namespaces", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def set(self, namespace: str, *, jobs_max: Optional[int], idempotency_key: Optional[str] = None) -> types.NamespacesListResponseItem:
        """PUT /api/v1/namespaces/{namespace}

        Sets how many jobs a namespace may have; null takes that back. Jobs that are there stay
        """
        call = Call("PUT", f"/api/v1/namespaces/{segment(namespace)}", body=fields_body({"jobs_max": jobs_max}, {}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)


class OperationsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def start(self, *, action: Literal["pause", "resume", "cancel", "trigger", "redrive"], select: types.OperationsStartSelect,
            all: Optional[bool] = None, rate: Optional[int] = None, dry_run: Optional[bool] = None, running: Optional[Literal["leave",
            "cancel"]] = None, dependants: Optional[Literal["cancel"]] = None,
            idempotency_key: Optional[str] = None) -> types.JobsBackfillResponse:
        """POST /api/v1/operations

        Begins to pause, resume, cancel, trigger or redrive all jobs that are selected; its answer says by which id to ask for it
        """
        call = Call("POST", "/api/v1/operations", body=fields_body({"action": action, "select": select}, {"all": all, "rate": rate,
                "dry_run": dry_run, "running": running, "dependants": dependants}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.JobsBackfillResponse]:
        """GET /api/v1/operations

        Operations that go on, or ended within a day, newest first; who may see some namespaces only gets his own
        """
        call = Call("GET", "/api/v1/operations", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def get(self, operation_id: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.JobsBackfillResponse:
        """GET /api/v1/operations/{operation_id}

        How far an operation is
        """
        call = Call("GET", f"/api/v1/operations/{segment(operation_id)}", query={"consistency": consistency})
        return self._caller.json(call)

    def cancel(self, operation_id: str, *, idempotency_key: Optional[str] = None) -> types.JobsBackfillResponse:
        """POST /api/v1/operations/{operation_id}/cancel

        Ends an operation where it is; what it has done stays
        """
        call = Call("POST", f"/api/v1/operations/{segment(operation_id)}/cancel", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class NodesRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def drain(self, node_id: str, *, reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.NodesDrainResponse:
        """POST /api/v1/nodes/{node_id}/drain

        Gives a node nothing new, until it is resumed; what runs there goes on, and leadership moves to another one
        """
        call = Call("POST", f"/api/v1/nodes/{segment(node_id)}/drain", body=fields_body({}, {"reason": reason}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, node_id: str, *, idempotency_key: Optional[str] = None) -> types.NodesResumeResponse:
        """POST /api/v1/nodes/{node_id}/resume

        Lets a node that drains take new work again
        """
        call = Call("POST", f"/api/v1/nodes/{segment(node_id)}/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> builtins.list[types.Node]:
        """GET /api/v1/nodes

        Nodes that run executions
        """
        call = Call("GET", "/api/v1/nodes", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)


class ClusterRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def pause(self, *, reason: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.ClusterPauseResponse:
        """POST /api/v1/cluster/pause

        Nothing starts anywhere, until it is resumed; what runs goes on, what is due waits
        """
        call = Call("POST", "/api/v1/cluster/pause", body=fields_body({}, {"reason": reason}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def resume(self, *, idempotency_key: Optional[str] = None) -> types.ClusterResumeResponse:
        """POST /api/v1/cluster/resume

        Ends the pause of the cluster
        """
        call = Call("POST", "/api/v1/cluster/resume", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def rotate_key(self, *, idempotency_key: Optional[str] = None) -> types.ClusterRotateKeyResponse:
        """POST /api/v1/cluster/key

        Replaces the key that protects secrets, and seals them anew; every member must be reachable
        """
        call = Call("POST", "/api/v1/cluster/key", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def status(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            cache_control: Optional[str] = None) -> types.Cluster:
        """GET /api/v1/cluster

        Members, leader and log of the cluster
        """
        call = Call("GET", "/api/v1/cluster", query={"consistency": consistency}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def confirm_clock(self, *, idempotency_key: Optional[str] = None) -> types.ClusterConfirmClockResponse:
        """POST /api/v1/cluster/clock/confirm

        Says that the leader's clock is right, after a gap so long that it waits for that
        """
        call = Call("POST", "/api/v1/cluster/clock/confirm", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def lower_clock(self, *, idempotency_key: Optional[str] = None) -> types.ClusterLowerClockResponse:
        """POST /api/v1/cluster/clock/lower

        Sets the cluster's clock back to the wall clocks, after a wrong one had moved it ahead
        """
        call = Call("POST", "/api/v1/cluster/clock/lower", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def grow(self, *, jobs: int, idempotency_key: Optional[str] = None) -> types.ClusterGrowResponse:
        """POST /api/v1/cluster/grow

        Raises the limit of jobs, once every member has room for that many
        """
        call = Call("POST", "/api/v1/cluster/grow", body=fields_body({"jobs": jobs}, {}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def add(self, body: types.NewMember, *, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members

        Adds a member, at first as a learner
        """
        call = Call("POST", "/api/v1/cluster/members", body=json_body(body), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, member_id: str, *, force: Optional[bool] = None, revoke: Optional[bool] = None,
            idempotency_key: Optional[str] = None) -> types.Cluster:
        """DELETE /api/v1/cluster/members/{member_id}

        Removes a member
        """
        call = Call("DELETE", f"/api/v1/cluster/members/{segment(member_id)}", query={"force": force, "revoke": revoke},
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def promote(self, member_id: str, *, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members/{member_id}/promote

        Makes a learner that has caught up a voter
        """
        call = Call("POST", f"/api/v1/cluster/members/{segment(member_id)}/promote", key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def demote(self, member_id: str, *, force: Optional[bool] = None, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/members/{member_id}/demote

        Makes a voter a learner that is promoted again when it has caught up
        """
        call = Call("POST", f"/api/v1/cluster/members/{segment(member_id)}/demote", query={"force": force}, key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def transfer(self, *, to: Optional[str] = None, idempotency_key: Optional[str] = None) -> types.Cluster:
        """POST /api/v1/cluster/transfer

        Hands leadership to a member, or to the voter that is furthest
        """
        call = Call("POST", "/api/v1/cluster/transfer", body=fields_body({}, {"to": to}), key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def backup(self) -> Iterator[bytes]:
        """GET /api/v1/cluster/backup

        A backup of the state that the node which is asked has applied, without history
        """
        call = Call("GET", "/api/v1/cluster/backup")
        return _streams.download(self._caller, call)


class SecretsRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def list(self, *, consistency: Optional[Literal["linearizable", "stale"]] = None, limit: Optional[int] = None,
            namespace: Optional[str] = None) -> Iterator[types.SecretsListItem]:
        """GET /api/v1/secrets

        Secrets by namespace and name, without their values. A page may be shorter than its limit, even empty: there is more for as long
        as the header Link names a next page
        """
        call = Call("GET", "/api/v1/secrets", query={"consistency": consistency, "limit": limit, "namespace": namespace})
        return self._caller.pages(call)

    def get(self, secret: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None,
            namespace: Optional[str] = None) -> types.SecretsListItem:
        """GET /api/v1/secrets/{secret}

        One secret, without its value
        """
        call = Call("GET", f"/api/v1/secrets/{segment(secret)}", query={"consistency": consistency, "namespace": namespace})
        return self._caller.json(call)

    def set(self, secret: str, *, namespace: Optional[str] = None, value: str, consistency: Optional[Literal["linearizable",
            "stale"]] = None, idempotency_key: Optional[str] = None) -> types.SecretsSetResponse:
        """PUT /api/v1/secrets/{secret}

        Sets a secret, which jobs of its namespace use from their next start on; no answer ever holds the value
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

        Calendars by name, each with its next holidays
        """
        call = Call("GET", "/api/v1/calendars", query={"consistency": consistency})
        return self._caller.json(call)

    def get(self, calendar: str, *, consistency: Optional[Literal["linearizable", "stale"]] = None) -> types.CalendarsGetResponse:
        """GET /api/v1/calendars/{calendar}

        One calendar with all its dates
        """
        call = Call("GET", f"/api/v1/calendars/{segment(calendar)}", query={"consistency": consistency})
        return self._caller.json(call)

    def set(self, calendar: str, *, dates: Optional[builtins.list[types.CalendarsListResponseItemNextItem]] = None,
            weekend: Optional[builtins.list[Literal["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]]] = None,
            idempotency_key: Optional[str] = None) -> types.CalendarsGetResponse:
        """PUT /api/v1/calendars/{calendar}

        Sets all days off of a calendar, and makes it if there is none; due times of the jobs that name it follow
        """
        call = Call("PUT", f"/api/v1/calendars/{segment(calendar)}", body=fields_body({}, {"dates": dates, "weekend": weekend}),
                key=key_or_new(idempotency_key))
        return self._caller.json(call)

    def remove(self, calendar: str, *, idempotency_key: Optional[str] = None) -> types.CalendarsRemoveResponse:
        """DELETE /api/v1/calendars/{calendar}

        Deletes a calendar that no job names
        """
        call = Call("DELETE", f"/api/v1/calendars/{segment(calendar)}", key=key_or_new(idempotency_key))
        return self._caller.json(call)


class WorkersRoutes:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    def demand(self, *, tags: Optional[str] = None, types: Optional[str] = None, ahead: Optional[str] = None,
            cache_control: Optional[str] = None) -> types.WorkersDemandResponse:
        """GET /api/v1/workers/demand

        How many slots of workers with these tags are wanted, for those who start and stop machines. Counted are jobs that ask for tags
        and are content with these, or without `tags` those that ask for none: what runs, what waits for a slot, and what is due in the
        coming whole minutes by a forecast, which may be half a minute old, with millions of jobs some minutes. An answer is kept for 5
        s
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
        self.apply = ApplyRoutes(caller)
        self.executions = ExecutionsRoutes(caller)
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
        self.operations = OperationsRoutes(caller)
        self.nodes = NodesRoutes(caller)
        self.cluster = ClusterRoutes(caller)
        self.secrets = SecretsRoutes(caller)
        self.calendars = CalendarsRoutes(caller)
        self.workers = WorkersRoutes(caller)

    def events(self, *, after: Optional[str] = None) -> Iterator[dict[str, Any]]:
        """GET /api/v1/events

        Events as they happen; resumes after Last-Event-ID, or after the parameter
        """
        call = Call("GET", "/api/v1/events", query={"after": after})
        return _streams.events(self._caller, call)

    def live(self) -> Iterator[dict[str, Any]]:
        """GET /api/v1/live

        How things stand, once a second, as server-sent events named live. Counted is what is in the namespaces that the caller may see;
        slots, members and pauses are the cluster's
        """
        call = Call("GET", "/api/v1/live")
        return _streams.live(self._caller, call)

    def activity(self, *, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None,
            step_minutes: Optional[int] = None, cache_control: Optional[str] = None) -> types.ActivityResponse:
        """GET /api/v1/activity

        How many executions started and ended, by steps of whole minutes; steps in which nothing happened are left out. Counted is what
        is in the namespaces that the caller may see
        """
        call = Call("GET", "/api/v1/activity", query={"from": from_, "to": to, "step_minutes": step_minutes},
                headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def forecast(self, *, from_: Optional[Union[str, datetime]] = None, to: Optional[Union[str, datetime]] = None,
            queue: Optional[str] = None, cache_control: Optional[str] = None) -> types.ForecastResponse:
        """GET /api/v1/forecast

        How many jobs are due in each coming minute, up to a week ahead; minutes in which none is are left out. Counted is what is in
        the namespaces that the caller may see
        """
        call = Call("GET", "/api/v1/forecast", query={"from": from_, "to": to, "queue": queue}, headers={"Cache-Control": cache_control})
        return self._caller.json(call)

    def openapi(self) -> dict[str, Any]:
        """GET /api/v1/openapi.json

        This document
        """
        call = Call("GET", "/api/v1/openapi.json")
        return self._caller.json(call)

    def metrics(self) -> str:
        """GET /metrics

        Metrics for Prometheus
        """
        call = Call("GET", "/metrics")
        return self._caller.text(call)

    def livez(self) -> types.LivezResponse:
        """GET /livez

        Whether this process should be left running
        """
        call = Call("GET", "/livez")
        return self._caller.json(call)

    def readyz(self) -> types.LivezResponse:
        """GET /readyz

        Whether this node should be sent requests
        """
        call = Call("GET", "/readyz")
        return self._caller.json(call)
