"""Compares three accounts of what happened: the application's history, the provider's ledger, and Pawl's records."""

import json
from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import datetime
from itertools import groupby
from math import inf

from django.utils.dateparse import parse_duration

from deployment import CONCURRENCY, WORKERS
from occurrences import DAY, due_of, instant_of, occurrences, shown
from people import BAD_RULE

REMIND, ANNOUNCE = "agenda:agenda.tasks.remind:", "agenda:agenda.tasks.announce:"
REMINDER_EXPIRES, CAMPAIGN_EXPIRES = 600, 6 * 3600
SLOTS = len(WORKERS) * CONCURRENCY
#: A commit gets its timestamp a moment before others can see it.
SLACK = 0.5
#: A worker begins no attempt that it got longer ago than this.
LEASE = 30


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


@dataclass
class Version:
    """A reminder as one transaction left it. That began to write at `written`, and Pawl had its rows by `sent`."""

    written: float
    committed: float
    sent: float
    event: dict | None
    before: float
    email: str | None

    def events(self, start, end):
        return [] if self.event is None or self.event["rule"] == BAD_RULE else [*occurrences(self.event, start, end)]

    def has(self, instant):
        return bool(self.events(instant, instant))

    def due(self, instant):
        return due_of(instant, self.before, self.event["timezone"])


class Audit:
    def __init__(self, trial):
        self.trial, self.site, self.admin = trial, trial.site, trial.site.admin
        self.tally, self.problems = Counter(), {}
        self.end = trial.settled[-1]
        self.versions, self.requests, self.runs = defaultdict(list), defaultdict(list), defaultdict(list)
        #: By account, its row, and when it was created and deleted.
        self.accounts, self.created, self.deleted = {}, {}, {}
        for request in self.site.provider.requests:
            self.requests[request.message["reference"]].append(request)
        for run in self.admin.executions.list(limit=1000):
            is_reminder = run["execution_id"] and run["job_id"].startswith(REMIND)
            self.runs[run["job_id"]].append(self.admin.executions.get(run["execution_id"]) if is_reminder else run)
        self.read_history()

    def read_history(self):
        query = "SELECT *, extract(epoch FROM pg_xact_commit_timestamp(xmin))::float AS at FROM history ORDER BY at, txid, id"
        history = self.site.sql(query)
        left = [row for row in history if row["name"] == "pawl_outbox" and (row["is_deletion"] or row["content"]["error"])]
        sent = {row["content"]["id"]: self.site.faked(row["at"]) for row in reversed(left)}
        events, reminders, of_event = {}, {}, defaultdict(set)
        for (at, _), rows in groupby(history, lambda row: (self.site.faked(row["at"]), row["txid"])):
            touched, written, row_ids = set(), at, []
            for row in rows:
                name, content, now = row["name"], row["content"], None if row["is_deletion"] else row["content"]
                written = min(written, self.site.faked(row["began"].timestamp()))
                if name == "agenda_account":
                    self.accounts[content["id"]] = content
                    (self.created if now else self.deleted)[content["id"]] = at
                elif name == "agenda_event":
                    events[content["id"]] = now
                    touched |= {each for each in of_event[content["id"]] if reminders[each]}
                elif name == "agenda_reminder":
                    reminders[content["id"]] = now
                    of_event[content["event_id"]].add(content["id"])
                    touched.add(content["id"])
                else:
                    row_ids.append(content["id"])
            sent_at = max(map(sent.get, row_ids), default=at)
            for each in touched:
                event = reminders[each] and events[reminders[each]["event_id"]]
                before = parse_duration(reminders[each]["before"]).total_seconds() if event else 0
                email = event and self.accounts[event["owner_id"]]["email"]
                self.versions[f"{REMIND}{each}"].append(Version(written, at, sent_at, event, before, email))

    def expect(self, holds, job_id, problem):
        if not holds:
            self.problems.setdefault(job_id, {})[problem] = None

    def evidence(self, job_id):
        def times(run):
            return [run.get(name) for name in ("execution_id", "status", "reason", "event_time", "scheduled_at", "range_count", "end_time")]

        versions = self.versions.get(job_id, [])
        return "\n".join([
            *(f"  {shown(each.committed)}, sent {shown(each.sent)}: {each.before} s before {each.event}" for each in versions),
            *(f"  {shown(each.at)} {each.key} {each.status} {each.message}" for each in self.requests.get(job_id, [])),
            *(f"  {times(run)}" for run in self.runs.get(job_id, [])),
        ])

    def run(self):
        for job_id in {*self.requests, *self.runs}:
            self.check_runs(job_id)
        for job_id in {*self.versions, *(each for each in self.requests if each.startswith(REMIND))}:
            self.check_requests(job_id)
            self.check_nothing_is_lost(job_id)
        for campaign, local in self.trial.campaigns.items():
            self.check_campaign(campaign, local)
        self.check_steering(max(self.trial.campaigns))
        self.check_erasures()
        self.tally["requests"] = len(self.site.provider.requests)
        self.expect(all(each.status != 429 for each in self.site.provider.requests), "the provider", "its limit was exceeded")
        for case in "sent", "missed", "failed", "cancelled", "sent by a retry", "sent after the change", "accounts deleted", "rules refused":
            self.expect(self.tally[case], "the trial", f"it has no case of: {case}")
        return [f"{job_id}: {'; '.join(problems)}\n{self.evidence(job_id)}" for job_id, problems in self.problems.items()]

    def check_runs(self, job_id):
        """Pawl's record of each run agrees with the requests that have its key."""
        runs = {run["execution_id"]: run for run in self.runs[job_id]}
        for request in self.requests[job_id]:
            status = runs.get(request.key, {}).get("status")
            self.expect(status not in (None, "missed", "skipped"), job_id, f"{request.key} made a request, and is {status}")
        accepted = {each.key for each in self.requests[job_id] if each.is_accepted}
        for key, run in runs.items():
            is_message = job_id.startswith((REMIND, ANNOUNCE))
            self.expect(not is_message or run["status"] != "completed" or key in accepted, job_id, f"{key} completed without a message")
            self.expect(run["end_time"] or seconds(run["scheduled_at"]) > self.end, job_id, f"{key} never ended")

    def check_requests(self, job_id):
        """Each request is for a real occurrence, on time, and under that occurrence's only key."""
        versions, keys, previous = self.versions[job_id], {}, {}
        runs = {run["execution_id"]: run for run in self.runs[job_id]}
        for request in self.requests[job_id]:
            instant, run = seconds(request.message["starts_at"]), runs.get(request.key)
            self.expect(keys.setdefault(instant, request.key) == request.key, job_id, f"{shown(instant)} has a second key")
            if run is None:
                continue
            due = seconds(run["scheduled_at"])
            asked_for = any(
                each.has(instant) and (each.email, each.event["title"]) == (request.message["to"], request.message["subject"])
                and max(each.due(instant), each.written) - SLACK <= due <= max(each.due(instant), each.sent) + SLACK
                and due <= (following.sent if following else inf) + SLACK
                for each, following in zip(versions, [*versions[1:], None])
            )
            self.expect(asked_for, job_id, f"no version has {request.key} due at {shown(due)}")
            self.expect(due <= request.at <= due + REMINDER_EXPIRES + 60, job_id, f"{request.key} came at {shown(request.at)}")
            handed_out = max(due, previous.get(request.key, 0), request.at - LEASE)
            previous[request.key] = request.at
            earlier = [each for each in versions if each.committed < handed_out - SLACK]
            possible = [*earlier[-1:], *(each for each in versions[len(earlier) :] if each.written <= request.at)]
            self.expect(any(each.has(instant) for each in possible), job_id, f"{request.key} started after its occurrence was removed")

    def check_nothing_is_lost(self, job_id):
        """Each reminder that became due was sent, or has a record whose reason is true."""
        versions, became_due = self.versions[job_id], {}
        for each, following in zip(versions, [*versions[1:], None]):
            until = min(following.committed if following else inf, self.end)
            for instant in each.events(each.committed, until + each.before + DAY):
                if max(each.due(instant), each.committed) < until:
                    became_due[instant] = each
        for instant, version in became_due.items():
            outcome = self.outcome(job_id, instant, version)
            self.tally[outcome] += 1
            self.expect(outcome != "lost", job_id, f"the reminder of {shown(instant)} is lost")

    def outcome(self, job_id, instant, version):
        requests = [each for each in self.requests[job_id] if seconds(each.message["starts_at"]) == instant]
        due = max(version.due(instant), version.committed)
        if any(each.is_accepted for each in requests):
            self.tally["sent by a retry"] += len(requests) > 1
            self.tally["sent after the change"] += instant >= self.trial.change and version.event["timezone"] == self.trial.zone
            return "sent"
        settled = min(each for each in self.trial.settled if each >= due)
        versions = self.versions[job_id]
        for run in self.runs[job_id]:
            if run["status"] in ("missed", "failed") and self.is_true(run, instant, versions) and seconds(run["end_time"]) <= settled + 60:
                return run["status"]
        later = [each for each in versions if version.committed < each.committed <= settled]
        if not any(not each.has(instant) or each.due(instant) > each.committed for each in later):
            return self.known_gap(job_id, instant, version) or "lost"
        # An edit can also arrive before Pawl has made a run, for example because the node was down.
        has_run = any(run["status"] == "cancelled" and self.covers(run, instant, versions) for run in self.runs[job_id])
        return "cancelled" if has_run else "cancelled before it had a run"

    def known_gap(self, job_id, instant, version):
        """The two cases that docs/schedules.md names, in which an occurrence that an edit adds gets no record of its own."""
        for run in self.runs[job_id]:
            is_own = "event_time" in run and seconds(run["event_time"]) == instant
            if not is_own and version.written <= instant <= seconds(run.get("range_to", run["scheduled_at"])) <= version.sent:
                return "overtaken by a later run"
            for each in self.versions[job_id] if run["reason"] == "crowded" else []:
                due = seconds(run["scheduled_at"])
                near = [other for other in each.events(due, due + each.before + DAY) if each.due(other) <= due]
                if each.written - SLACK <= due <= version.sent and each is not version and near and near[0] < instant < near[-1]:
                    return "among events that were missed together"
        return None

    def covers(self, run, instant, versions):
        """Only a run names its event, and an erasure removes that too. Other records have only due times."""
        if "event_time" in run:
            return seconds(run["event_time"]) == instant
        # Events that are missed because they are due with another are recorded a millisecond after it.
        start, end = seconds(run["scheduled_at"]) - 0.002, seconds(run.get("range_to", run["scheduled_at"]))
        spans = [(each.due(instant), each) for each in versions if each.has(instant)]
        return any(start <= due <= end or (due <= start and each.written - SLACK <= start <= each.sent + SLACK) for due, each in spans)

    def is_true(self, run, instant, versions):
        if not self.covers(run, instant, versions):
            return False
        due, ended = seconds(run["scheduled_at"]), seconds(run["end_time"])
        if ended >= due + REMINDER_EXPIRES and run["reason"] != "misfire":
            return True
        versions = [each for each in versions if each.has(instant) and each.written <= ended]
        if run["reason"] == "misfire":
            return any(each.due(other) <= ended for each in versions for other in each.events(instant + 1, ended + each.before + DAY))
        return run["reason"] == "crowded" and any(each.events(due - 1, instant - 1) for each in versions)

    def check_campaign(self, campaign, local):
        is_cancelled, sent = campaign == max(self.trial.campaigns), 0
        for account, row in self.accounts.items():
            job_id = f"{ANNOUNCE}{campaign}-{account}"
            requests, runs = self.requests[job_id], self.runs[job_id]
            due = instant_of(local, row["timezone"])
            self.expect(len({each.key for each in requests}) <= 1 and len(runs) <= 1, job_id, "it ran twice")
            is_right = all(due <= each.at <= due + CAMPAIGN_EXPIRES + 60 and each.message["to"] == row["email"] for each in requests)
            self.expect(is_right and all(seconds(run["scheduled_at"]) == due for run in runs), job_id, f"it is due at {shown(due)}")
            if account in self.deleted:
                self.expect(all(each.at <= self.deleted[account] + LEASE for each in requests), job_id, "it outlived its account")
                continue
            is_sent = any(each.is_accepted for each in requests)
            sent += is_sent
            if row["email"].startswith("user") and not is_cancelled and due < self.end:
                is_missed = any(run["status"] == "missed" and seconds(run["end_time"]) >= due + CAMPAIGN_EXPIRES for run in runs)
                self.expect(is_sent or is_missed, job_id, "it is lost")
        counts = self.site.call("GET", f"/campaigns/{campaign}")
        self.expect(counts["completed"] == sent > 0, f"campaign {campaign}", f"the provider has {sent} messages, and Pawl counts {counts}")
        self.tally[f"campaign {campaign} sent"] = sent

    def check_steering(self, campaign):
        """The attempts that workers already had can still arrive."""
        (_, paused), (resumed, _), (_, cancelled) = map(self.trial.steering.get, ("pause", "resume", "cancel"))
        job_ids, name = [f"{ANNOUNCE}{campaign}-{account}" for account in self.accounts], f"campaign {campaign}"
        begun = sum(paused < self.requests[each][0].at < resumed for each in job_ids if self.requests[each])
        self.expect(begun <= SLOTS, name, f"{begun} messages began during its pause")
        late = sum(request.at > cancelled for each in job_ids for request in self.requests[each])
        self.expect(late <= SLOTS, name, f"{late} requests came after its cancellation")
        statuses = Counter(job["status"] for job in self.admin.jobs.list(label=f"campaign={campaign}", limit=1000))
        self.expect(statuses["cancelled"] and statuses.keys() <= {"completed", "cancelled", "missed"}, name, f"its jobs are {statuses}")
        self.tally.update({f"{name} cancelled": statuses["cancelled"], f"{name} requests after the cancellation": late})

    def check_erasures(self):
        owners = {job_id: versions[0].event["owner_id"] for job_id, versions in self.versions.items()}
        for job in self.admin.jobs.list(limit=1000):
            job_id = job["job_id"]
            owner = int(job_id.rpartition("-")[2]) if job_id.startswith(ANNOUNCE) else owners.get(job_id)
            self.expect((job.get("removed") == "erased") == (owner in self.deleted), job_id, f"its removal is {job.get('removed')}")
            if owner in self.deleted:
                text = json.dumps([self.admin.jobs.get(job_id, details=True), self.runs[job_id]])
                self.expect("@example.com" not in text and not job["labels"], job_id, "it has data")
                self.tally["jobs erased"] += 1
        refused = {job_id for job_id, versions in self.versions.items() if (versions[-1].event or {}).get("rule") == BAD_RULE}
        left = {row["job_id"] for row in self.site.sql("SELECT job_id FROM pawl_outbox")}
        self.expect(left == refused, "the outbox", f"it has rows for {left}, and should have them for {refused}")
        for job_id in refused:
            self.expect(self.admin.jobs.get(job_id)["status"] == "cancelled", job_id, "its old rule goes on")
        self.tally.update({"accounts deleted": len(self.deleted), "rules refused": len(refused)})
