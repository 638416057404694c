"""Plays some days around a DST change, and then checks what was sent. agenda.test.ts starts it, with its setup as JSON.

Days don't fit into a test, so the system runs in short windows. Between them, every process is killed and the clock jumps.
"""

import itertools
import json
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from datetime import timedelta
from random import Random

from audit import Audit
from deployment import WORKERS, Deployment, connect, until
from occurrences import COMPACT, DAY, local_of, next_change, shown
from people import BAD_RULE, EDITS, People

CHANGES = [(zone, after) for zone in ("Europe/Berlin", "America/New_York", "America/Santiago") for after in ("2027-02-01", "2027-07-01")]
HOUR = 3600
EDITORS = 2
BEFORE = 600


class Trial:
    def __init__(self, setup):
        self.size, self.random = setup["size"], Random(setup["seed"])
        self.zone, after = CHANGES[setup["seed"] % len(CHANGES)]
        self.change, shift = next_change(self.zone, after)
        offsets = [0, shift - DAY, -HOUR, DAY - shift, -DAY, DAY][: self.size["windows"]]
        half = self.size["seconds"] // 2
        self.windows = [(self.change + offset - half, self.change + offset + half) for offset in sorted(offsets)]
        self.site = Deployment(setup, self.size["rate"])
        self.people = [People(self.site, Random(self.random.random()), self.windows, self.zone, self.change, shift) for _ in range(EDITORS)]
        self.shift = shift
        self.names = itertools.count()
        #: The times at which nothing that was due was left to do.
        self.settled = []
        self.campaigns = {}
        self.steering = {}

    def play(self):
        self.site.install(self.windows[0][0] - 3 * HOUR, self.size["rate"])
        self.fill()
        for number, (start, end) in enumerate(self.windows):
            self.site.restart_at(start)
            if number == 0:
                self.start_campaign(start + 5)
            with self.editing():
                self.cause_trouble(end)
            self.settled.append(self.site.settle())
            if number < len(self.windows) - 1:
                self.leave_a_retry()
        self.steer_a_campaign()
        self.settled.append(self.site.settle())
        self.site.stop(*WORKERS)

    def fill(self):
        people = self.people[0]
        with self.site.database.cursor() as cursor:
            rows = [(f"user{number}@example.com", people.any_zone()) for number in range(self.size["accounts"])]
            cursor.executemany("INSERT INTO agenda_account (email, timezone) VALUES (%s, %s)", rows)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda each: [each.add_event() for _ in range(self.size["events"] // EDITORS)], self.people))
        # A daily event in the hour that changes, one just after it, and an all-day event whose 9:00 is the moment of the change.
        last = local_of(self.change - 1, self.zone)
        for local in last + timedelta(seconds=self.shift / 2), local_of(self.change + 2, self.zone), last:
            self.witness(day=local.date() - timedelta(3), time=local.time(), timezone=self.zone, rule="FREQ=DAILY")
        zone = f"Etc/GMT{(int(self.change // HOUR) - 9 + 12) % 24 - 12:+}"
        self.witness(day=local_of(self.change, zone).date(), timezone=zone)
        self.settled.append(self.site.settle())

    def witness(self, seconds=None, **event):
        """Adds an account that no random edit touches, with a reminder that is due in `seconds`. Returns both paths, and the form."""
        if seconds is not None:
            local = local_of(int(self.site.now() + seconds + BEFORE), "Asia/Tokyo")
            event = {"day": local.date(), "time": local.time(), "timezone": "Asia/Tokyo", "rule": "FREQ=DAILY"}
        email, event = f"witness{next(self.names)}@example.com", {**event, "title": self.people[0].any_title()}
        account = f"/accounts/{self.site.call('POST', '/accounts', email=email, timezone='Asia/Tokyo')['id']}"
        path = f"{account}/events/{self.site.call('POST', f'{account}/events', **event)['id']}"
        self.site.call("POST", f"{path}/reminders", before=0 if seconds is None else BEFORE)
        return account, path, event

    @contextmanager
    def editing(self):
        is_over = threading.Event()

        def edit(people):
            for kind in EDITS:
                until(f"{kind} is answered", lambda: people.edit(kind) == (500 if kind == "roll_back" else 200))
            while not is_over.wait(self.size["pause"]):
                people.edit()

        with ThreadPoolExecutor() as pool:
            editors = [pool.submit(edit, people) for people in self.people]
            try:
                yield
            finally:
                is_over.set()
        for editor in editors:
            editor.result()

    def cause_trouble(self, end):
        troubles = [self.kill_worker, self.kill_web, self.kill_node, self.block_outbox, self.stop_provider, self.mute_provider]
        for count, trouble in enumerate(itertools.cycle(self.random.sample(troubles, len(troubles)))):
            if count >= len(troubles) and self.site.now() >= end:
                return
            trouble()
            self.let_pass(0, 1)

    def let_pass(self, least, most):
        time.sleep(self.random.uniform(least, most))

    def kill_worker(self):
        name = self.random.choice(WORKERS)
        self.await_request(self.witness(seconds=1))
        self.site.kill(name)
        self.site.start(name)

    def kill_web(self):
        self.site.kill("web")
        self.site.start("web")

    def kill_node(self):
        with self.overtaking():
            (account, event, form), (_, other, other_form) = self.witness(seconds=60), self.witness(seconds=60)
            self.site.kill("node")
        # No form can check a rule now, so these two rows will be refused.
        self.site.call("POST", event, **{**form, "rule": BAD_RULE})
        self.site.call("POST", other, **{**other_form, "rule": BAD_RULE})
        self.site.call("DELETE", account)
        self.let_pass(2, 3)
        self.site.start("node")

    def block_outbox(self):
        with connect() as sender:
            with self.overtaking():
                sender.execute("SELECT pg_advisory_lock('pawl_outbox'::regclass::oid::bigint)")
            self.let_pass(3, 4)

    @contextmanager
    def overtaking(self):
        """Three reminders become due while the rows that stop them can't be sent, unless the machine is too slow for that."""
        (account, _, _), (_, deleted, _), (_, moved, form) = (self.witness(seconds=3) for _ in range(3))
        [newest] = self.site.sql("SELECT coalesce(max(id), 0) AS id FROM pawl_outbox")
        until("they are sent", lambda: not self.site.sql("SELECT id FROM pawl_outbox WHERE error IS NULL AND id <= %s", newest["id"]))
        yield
        original = f"{form['day']:%Y%m%d}T{form['time']:%H%M%S}"
        new = local_of(self.site.now() + 8 + BEFORE, form["timezone"])
        self.site.call("POST", f"{moved}/occurrence", original=original, new=f"{new:{COMPACT}}")
        self.site.call("DELETE", deleted)
        self.site.call("DELETE", account)

    def stop_provider(self, how="down"):
        self.site.provider.trouble = how
        self.await_request(self.witness(seconds=1))
        self.let_pass(0.5, 2)
        self.site.provider.trouble = None

    def mute_provider(self):
        self.stop_provider("mute")

    def await_request(self, witness):
        _, _, form = witness
        until("it is tried", lambda: any(each.message["subject"] == form["title"] for each in self.site.provider.requests))

    def leave_a_retry(self):
        """It expires while everything is down."""
        self.site.provider.trouble = "down"
        self.await_request(self.witness(seconds=2))
        self.site.close()
        self.site.provider.trouble = None

    def start_campaign(self, due):
        local = local_of(int(due), self.zone)
        campaign = self.site.call("POST", "/campaigns", subject=f"News {len(self.campaigns)}", day=local.date(), time=local.time())["id"]
        self.campaigns[campaign] = local
        return f"/campaigns/{campaign}"

    def steer_a_campaign(self):
        """The provider goes down twice, after a tenth of the accounts each. The campaign is paused, and then cancelled."""
        provider = self.site.provider

        def is_idle(*states):
            counts = self.site.call("GET", path)
            return not any(counts[state] for state in states)

        def steer(action):
            asked_at = self.site.now()
            self.site.call("POST", f"{path}/{action}")
            self.steering[action] = asked_at, self.site.now()

        provider.quota = self.size["accounts"] // 10
        path = self.start_campaign(self.site.now())
        until("the provider is down", lambda: provider.quota <= 0)
        steer("pause")
        provider.quota = float("inf")
        until("the begun messages are sent", lambda: is_idle("running", "retrying"))
        self.let_pass(1, 1)
        provider.quota = self.size["accounts"] // 10
        steer("resume")
        until("the provider is down again", lambda: provider.quota <= 0 or (is_idle("waiting", "running", "retrying") and self.site.settle()))
        steer("cancel")
        provider.quota = float("inf")
        self.let_pass(2, 2)


def main():
    trial = Trial(json.loads(sys.argv[1]))
    print(f"{trial.zone} changes its clocks by {trial.shift:+.0f} s at {shown(trial.change)} UTC")
    with closing(trial.site):
        trial.play()
        edits = sum((people.edits for people in trial.people), Counter())
        print("edits by status:", dict(Counter(status for _, status in edits.elements())), "kills:", dict(trial.site.kills))
        audit = Audit(trial)
        problems = audit.run()
    print(dict(sorted(audit.tally.items())), *problems[:20], f"{len(problems)} problems", sep="\n")


if __name__ == "__main__":
    main()
