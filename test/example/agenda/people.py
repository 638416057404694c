"""Users who add and edit events through the example's web server. They aim at the times when the trial is running."""

from collections import Counter
from datetime import timedelta

from occurrences import COMPACT, DAY, instant_of, local_of, occurrences

ZONES = """Europe/Berlin Europe/London America/New_York America/Los_Angeles America/Santiago America/St_Johns Asia/Kolkata Asia/Kathmandu
Asia/Shanghai Asia/Tokyo Australia/Sydney Australia/Lord_Howe Pacific/Chatham Pacific/Kiritimati Pacific/Pago_Pago Africa/Lagos""".split()
BEFORES = (0, 0, 5, 20, 600, 600, 3600, DAY)
BAD_RULE = "FREQ=WEEKLY;BYDAYS=MO"
FIELDS = ("title", "day", "time", "timezone", "rule")
EDITS = {
    "add_event": 8, "rename": 4, "retime": 4, "move_one": 6, "delete_one": 4, "change_following": 3, "change_before": 4, "add_reminder": 2,
    "delete_reminder": 1, "delete_event": 2, "delete_account": 1, "roll_back": 3,
}


class People:
    """`windows` are the trial's stretches of time, and `zone` changes its clocks by `shift` at `change`."""

    def __init__(self, site, random, windows, zone, change, shift):
        self.site, self.random, self.windows, self.zone, self.change, self.shift = site, random, windows, zone, change, shift
        #: By kind and HTTP status.
        self.edits = Counter()

    def any_zone(self):
        return self.zone if self.random.random() < 0.5 else self.random.choice(ZONES)

    def any_title(self):
        return f"Zoë's {self.random.getrandbits(32):08x}"

    def any_due(self):
        now = self.site.now()
        start, end = self.random.choice([window for window in self.windows if window[1] > now] or [(now, now)])
        return int(now + self.random.uniform(-3, 8) if self.random.random() < 0.4 else self.random.uniform(max(start, now), end))

    def any_local(self, before, zone):
        """A local time whose reminder is due while the trial runs. Some are in the hour that DST skips or repeats."""
        if zone == self.zone and self.random.random() < 0.15:
            return local_of(self.change - 1, zone) + timedelta(seconds=1 + int(self.random.random() * self.shift))
        due = self.any_due()
        return local_of(due, zone) + timedelta(days=1) if before == DAY else local_of(due + before, zone)

    def any_times(self, before, zone):
        local = self.any_local(before, zone)
        weekday, seconds = local.strftime("%a")[:2].upper(), ",".join(str((local.second + step) % 60) for step in (0, 7, 31))
        days_earlier, rule = self.random.choice([
            (0, ""), (0, "FREQ=DAILY"), (400, "FREQ=DAILY"), (1, "FREQ=DAILY;COUNT=2"), (2, "FREQ=DAILY;COUNT=2"), (1, "FREQ=HOURLY"),
            (2, "FREQ=DAILY;INTERVAL=2"), (3, f"FREQ=DAILY;UNTIL={local:{COMPACT}}"), (14, f"FREQ=WEEKLY;INTERVAL=2;BYDAY={weekday}"),
            (0, f"FREQ=MONTHLY;BYMONTHDAY={local.day}"), (1, f"FREQ=DAILY;BYSECOND={seconds}"),
        ])
        return {"day": local.date() - timedelta(days_earlier), "time": local.time(), "timezone": zone, "rule": rule}

    def edit(self, kind=None):
        """Edits one of the events whose reminders are nearest, since that is where edits and runs can collide."""
        kind = kind or self.random.choices([*EDITS], EDITS.values())[0]
        events = self.site.sql(
            """SELECT to_jsonb(e) AS event, r.id, extract(epoch FROM r.before)::int AS before FROM agenda_event e
            JOIN agenda_reminder r ON r.event_id = e.id JOIN agenda_account a ON a.id = e.owner_id
            WHERE a.email LIKE 'user%%' ORDER BY md5(r.id || %s) LIMIT 12""",
            str(self.random.random()),
        )
        now, near = self.site.now(), []
        for row in events:
            for instant, original in occurrences(row["event"], now + row["before"] - 5, now + row["before"] + 2 * DAY).items():
                near.append((instant - row["before"], row["event"], {**row, "original": original}))
        kind, (_, event, row) = (kind, min(near, key=lambda each: each[0])) if near else ("add_event", (None, None, None))
        path = event and f"/accounts/{event['owner_id']}/events/{event['id']}"
        status, body = getattr(self, kind)(path, event, row)
        assert status != 400, (kind, event, body)
        self.edits[kind, status] += 1
        return status

    def add_event(self, *_):
        query = "SELECT id FROM agenda_account WHERE email LIKE 'user%%' ORDER BY md5(id || %s) LIMIT 1"
        events = f"/accounts/{self.site.sql(query, str(self.random.random()))[0]['id']}/events"
        before, zone = self.random.choice(BEFORES), self.any_zone()
        times = self.any_times(before, zone)
        if self.random.random() < 0.15:
            due = self.any_due()
            day = (local_of(due, zone) + timedelta(hours=15)).date()
            times = {"day": day, "time": None, "timezone": zone, "rule": self.random.choice(["", "FREQ=DAILY"])}
            before = int(instant_of(local_of(due, zone).replace(day.year, day.month, day.day, 9, 0, 0), zone) - due) % DAY
        status, body = self.site.request("POST", events, title=self.any_title(), **times)
        return self.site.request("POST", f"{events}/{body['id']}/reminders", before=before) if status == 200 else (status, body)

    def rename(self, path, event, _):
        return self.site.request("POST", path, **{**{name: event[name] for name in FIELDS}, "title": self.any_title()})

    def retime(self, path, event, row):
        return self.site.request("POST", path, title=event["title"], **self.any_times(row["before"], self.any_zone()))

    def move_one(self, path, event, row):
        new = self.any_local(row["before"], event["timezone"])
        return self.site.request("POST", f"{path}/occurrence", original=f"{row['original']:{COMPACT}}", new=f"{new:{COMPACT}}")

    def delete_one(self, path, _, row):
        return self.site.request("POST", f"{path}/occurrence", original=f"{row['original']:{COMPACT}}")

    def change_following(self, path, event, row):
        times = self.any_times(row["before"], event["timezone"])
        return self.site.request("POST", f"{path}/following", first_day=row["original"].date(), title=self.any_title(), **times)

    def change_before(self, path, _, row):
        before = self.random.choice([*BEFORES, *(max(0, row["before"] + step) for step in (-10, -3, 3, 10))])
        return self.site.request("POST", f"{path}/reminders/{row['id']}", before=min(before, DAY))

    def add_reminder(self, path, _, row):
        return self.site.request("POST", f"{path}/reminders", before=self.random.choice([*BEFORES, min(row["before"] + 4, DAY)]))

    def delete_reminder(self, path, _, row):
        return self.site.request("DELETE", f"{path}/reminders/{row['id']}")

    def delete_event(self, path, *_):
        return self.site.request("DELETE", path)

    def delete_account(self, _, event, __):
        return self.site.request("DELETE", f"/accounts/{event['owner_id']}")

    def roll_back(self, path, event, row):
        edit = self.random.choice([self.rename, self.retime, self.delete_one, self.delete_reminder, self.delete_event, self.delete_account])
        self.site.sql("INSERT INTO doomed VALUES (%s)", event["owner_id"])
        try:
            return edit(path, event, row)
        finally:
            self.site.sql("DELETE FROM doomed WHERE account_id = %s", event["owner_id"])
