"""Schedules with all their fields, items with their own keys, times and labels, and sets of jobs by label. They run on the test clock."""

import json
import sqlite3
import unittest
from datetime import datetime, timedelta, timezone

import pawl
from pawl.testing import TestPawl

NOW = "2027-03-01T00:00:00Z"
BERLIN = "Europe/Berlin"
LABELS = {"campaign": "sale, \\ 50%"}


class CampaignsTest(unittest.TestCase):
    def setUp(self):
        def run(user: int):
            if user < 0:
                raise pawl.GiveUp("no such phone")
            self.sent.append(f"{user} {self.jobs.now():%d %H:%M}")

        self.sent = []
        self.notify = pawl.define_job("notify")(run)
        self.jobs = TestPawl([self.notify], now=NOW)
        self.addCleanup(self.jobs.close)

    def submit(self):
        zones = enumerate(["Asia/Tokyo", BERLIN, "America/New_York"])
        items = (pawl.JobItem(user, key=f"sale:{user}", timezone=zone, labels={"user": str(user)}) for user, zone in zones)
        return [item.status for item in self.jobs.enqueue_many(self.notify, items, at=datetime(2027, 3, 1, 10), labels=LABELS).items]

    def test_a_schedule_takes_every_field(self):
        mondays = {"every": timedelta(weeks=2), "timezone": BERLIN, "anchor": datetime(2027, 3, 8, 9), "max_executions": 3}
        self.jobs.set(self.notify, 1, key=1, **mondays)
        rules = [{"cron": "0 9 2 * *", "timezone": BERLIN, "dst": {"gap": "skip"}}]
        self.jobs.set_schedules("all", [pawl.Schedule(self.notify, 2, any_of=rules, end_at=datetime(2027, 4, 1, tzinfo=timezone.utc))])
        self.jobs.enqueue(self.notify, 3, at="2027-03-28T09:00", timezone=BERLIN)
        self.jobs.advance("60d")
        self.assertEqual(self.sent, ["2 02 08:00", "1 08 08:00", "1 22 08:00", "3 28 07:00", "1 05 07:00"])

    def test_what_would_mean_something_else_is_refused_before_a_transaction_commits(self):
        cases = {
            "anchor": {"key": 1, "every": "2w", "timezone": BERLIN}, "timezone": {"in_": 1, "timezone": BERLIN}, "before": {"before": "1h"},
            "key": {"rrule": "RRULE:FREQ=DAILY"}, "rrule": {"key": 1, "rrule": None}, "at": {"at": datetime(2027, 3, 1)},
            "as_of": {"key": 1, "cron": "* * * * *", "as_of": NOW},
        }
        for field, options in cases.items():
            with self.assertRaises(pawl.Rejected) as raised:
                self.jobs.outbox(self.fail).enqueue(self.notify, 1, **options)
            self.assertEqual(raised.exception.field, field)
        with self.assertRaisesRegex(pawl.Rejected, "rrule: must be a text"):
            self.jobs.outbox(self.fail).set(self.notify, 1, key=1, rrule=object())

    def test_whole_days_before_are_calendar_days(self):
        rows = []
        for before in timedelta(days=1), "1d", "24h", 86_400, timedelta(hours=25):
            self.jobs.outbox(rows.append).enqueue(self.notify, 1, at=NOW, before=before)
        self.assertEqual([json.loads(row["job"])["schedule"]["before"] for row in rows], ["P1D", "1d", "24h", "PT86400S", "PT90000S"])

    def test_a_series_runs_ahead_of_its_events_and_a_stopped_outbox_loses_none(self):
        rows = []
        day = self.jobs.enqueue(self.notify, 1, at=datetime(2027, 3, 28, 9), timezone=BERLIN, before=timedelta(days=1))
        calls = self.jobs.outbox(rows.append)
        calls.set(self.notify, 2, key=2, rrule=["DTSTART:20270301T090000", "RRULE:FREQ=WEEKLY;COUNT=2"], timezone=BERLIN, before="10m")
        calls.set(self.notify, 3, key=3, expires="1h")
        self.jobs.advance("9h")
        database = sqlite3.connect(":memory:", check_same_thread=False)
        self.addCleanup(database.close)
        database.execute("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)")
        database.executemany("INSERT INTO pawl_outbox (job_id, job) VALUES (:job_id, :job)", rows)
        calls = self.jobs.outbox(database)
        for user in 4, 5:
            calls.set(self.notify, user, key=4, expires="1h")
            self.jobs.advance()
        self.jobs.advance("30d")
        self.assertEqual(sorted(self.sent), ["1 27 08:00", "2 01 09:00", "2 08 07:50", "4 01 09:00", "5 01 09:00"])
        self.assertIsNone(day.result())
        self.assertRaisesRegex(pawl.JobFailed, "expired", self.jobs.result, "default:notify:3")

    def test_a_run_that_expires_has_no_result(self):
        idle = pawl.define_job("idle", input=int, expires=timedelta(minutes=10))
        parent = pawl.define_workflow("parent")(lambda _, attempt: attempt.call("child", idle, 1, expires=60))
        with TestPawl([parent], now=NOW) as jobs:
            missed = [jobs.enqueue(idle, 1), jobs.set(idle, 1, key=1), *jobs.enqueue_many(idle, [1, 2], expires="1m").items]
            ended = [*missed, jobs.enqueue(parent), jobs.set(idle, 1, key=2, at="2027-02-01T00:00:00Z", before="1h")]
            jobs.advance("11m")
            statuses = []
            for job in ended:
                with self.assertRaises(pawl.JobFailed) as raised:
                    job.result()
                statuses.append(raised.exception.status)
        self.assertEqual(statuses, [*["missed"] * 4, "failed", "skipped"])

    def test_each_item_has_its_own_key_time_and_labels(self):
        self.assertEqual(self.submit(), ["submitted"] * 3)
        self.assertEqual([job.key for job in self.jobs.jobs().list(labels={**LABELS, "user": "1"})], ["sale:1"])
        self.jobs.erase(label="user=1", cancel=True)
        self.jobs.advance("2h")
        self.assertEqual(self.submit(), ["kept"] * 3)
        items = [7, pawl.JobItem(8, in_="2h"), pawl.JobItem(9, at="2027-03-01T06:00")]
        self.jobs.enqueue_many(self.notify, items, key="list", at="2027-03-01T04:00", timezone=BERLIN)
        self.jobs.advance("1d")
        self.assertEqual(self.sent, ["0 01 01:00", "7 01 03:00", "8 01 04:00", "9 01 05:00", "2 01 15:00"])

    def test_an_item_that_is_refused_is_named_and_a_unique_one_runs_again(self):
        keyed = pawl.JobItem(1, key=1)
        self.assertRaisesRegex(pawl.Rejected, "either the list", self.jobs.enqueue_many, self.notify, [keyed], key="list")
        self.assertRaisesRegex(pawl.Rejected, "item 1: at", self.jobs.enqueue_many, self.notify, [keyed, pawl.JobItem(2, at=None)])
        self.assertRaisesRegex(pawl.Rejected, "key", pawl.JobItem, 1, key=None)
        with self.assertRaisesRegex(pawl.OutcomeUnknown, "item 1: .*Mars.*adds only what is missing"):
            self.jobs.enqueue_many(self.notify, [keyed, pawl.JobItem(2, key=2, at="2027-03-01T10:00", timezone="Mars/Olympus")], at=NOW)
        scan = pawl.define_job("notify", input=int, unique="unfinished")
        for expected in ["kept", "submitted"], ["submitted", "submitted"]:
            self.assertEqual([item.status for item in self.jobs.enqueue_many(scan, [keyed, pawl.JobItem(3, key=3)]).items], expected)
            self.jobs.advance(1)

    def test_a_campaign_is_counted_paused_resumed_and_cancelled_by_its_label(self):
        campaign = self.jobs.jobs(self.notify)
        self.submit()
        failed = self.jobs.enqueue(self.notify, -1, labels=LABELS)
        self.jobs.enqueue(self.notify, 9, in_="3h")
        self.jobs.advance("2h")
        self.assertEqual(campaign.pause(labels=LABELS).changed, 2)
        self.jobs.advance("1d")
        self.assertEqual(campaign.counts(labels=LABELS, completed=True), pawl.JobSetCounts(0, 0, 0, 0, 0, 2, 1, 1))
        campaign.cancel(labels={**LABELS, "user": "2"})
        self.assertEqual(campaign.resume(labels=LABELS).changed, 1)
        self.jobs.advance(1)
        self.assertEqual(self.sent, ["0 01 01:00", "9 01 03:00", "1 02 02:00"])
        self.assertEqual(campaign.counts(labels=LABELS, status="cancelled"), pawl.JobSetCounts(0, 0, 0, 0, 0, 0, 0, None, 1))
        filters = {"error": "PHONE"}, {"error": "busy"}, {"id": failed.id}, {"id": failed.id, "labels": {"user": "1"}}
        self.assertEqual([campaign.counts(status="failed", **each).failed for each in filters], [1, 0, 1, 0])
        self.assertRaisesRegex(pawl.Rejected, "labels", campaign.pause, labels=None)
