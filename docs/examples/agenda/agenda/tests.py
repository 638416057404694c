from unittest import mock

from django.test import TestCase
from pawl.django.testing import test_pawl


class AgendaTest(TestCase):
    """Berlin's clocks go forward on March 28."""

    def setUp(self):
        self.pawl = self.enterContext(test_pawl(now="2027-03-26T12:00:00Z"))
        self.sent = []
        self.enterContext(mock.patch("agenda.tasks.send", lambda to, **_: self.sent.append(f"{self.pawl.now():%d %H:%M} {to}")))
        self.ann = self.add("/accounts", email="ann@example.com", timezone="Europe/Berlin")

    def post(self, path, **form):
        response = self.client.post(path, form)
        self.assertEqual(response.status_code, 200, response.content)
        return response.json()

    def add(self, path, **form):
        return f"{path}/{self.post(path, **form)['id']}"

    def add_event(self, *befores, day="2027-03-27", **form):
        event = self.add(f"{self.ann}/events", title="Lunch", day=day, timezone="Europe/Berlin", **form)
        for before in befores:
            self.add(f"{event}/reminders", before=before)
        return event

    def assert_sent(self, *times):
        self.pawl.advance("7d")
        self.assertEqual(self.sent, [f"{time} ann@example.com" for time in times])

    def test_occurrences_keep_their_local_time_and_can_be_moved_or_deleted(self):
        event = self.add_event("10:00", time="12:00", rule="FREQ=DAILY;COUNT=4")
        self.post(f"{event}/occurrence", original="20270329T120000", new="20270329T140000")
        self.post(f"{event}/occurrence", original="20270330T120000")
        self.assert_sent("27 10:50", "28 09:50", "29 11:50")

    def test_an_occurrence_can_take_the_place_of_a_deleted_one(self):
        event = self.add_event("0", time="12:00", rule="FREQ=DAILY;COUNT=2")
        self.post(f"{event}/occurrence", original="20270328T120000")
        self.post(f"{event}/occurrence", original="20270327T120000", new="20270328T120000")
        self.assert_sent("28 10:00")

    def test_an_all_day_event_has_reminders_at_nine_the_day_before_and_on_the_day(self):
        self.add_event("0", "P1D", day="2027-03-28")
        self.assert_sent("27 08:00", "28 07:00")

    def test_this_and_following(self):
        event = self.add_event("0", time="12:00", rule="FREQ=DAILY")
        new = {"title": "Tea", "day": "2027-03-29", "time": "16:00", "timezone": "Europe/Berlin", "rule": "FREQ=DAILY;COUNT=1"}
        self.post(f"{event}/following", first_day="2027-03-29", **new)
        self.assert_sent("27 11:00", "28 10:00", "29 14:00")

    def test_the_form_names_what_is_wrong_with_a_rule(self):
        form = {"title": "Lunch", "day": "2027-03-27", "timezone": "Europe/Berlin", "rule": "FREQ=WEEKLY;BYDAYS=MO"}
        self.assertContains(self.client.post(f"{self.ann}/events", form), "did you mean BYDAY?", status_code=400)

    def test_a_deleted_account_gets_nothing_more(self):
        self.add_event("0", time="12:00", rule="FREQ=DAILY")
        self.pawl.advance("1d")
        self.client.delete(self.ann)
        self.assert_sent("27 11:00")

    def test_a_campaign_goes_by_local_time_and_can_be_paused_and_cancelled(self):
        self.add("/accounts", email="kei@example.com", timezone="Asia/Tokyo")
        self.add("/accounts", email="bob@example.com", timezone="America/New_York")
        campaign = self.add("/campaigns", subject="Spring", day="2027-03-27", time="09:00")
        for time, action in ("07:00", "pause"), ("08:30", "resume"), ("12:00", "cancel"):
            self.pawl.advance_to(f"2027-03-27T{time}:00Z")
            self.post(f"{campaign}/{action}")
        self.pawl.advance("1d")
        self.assertEqual(self.sent, ["27 00:00 kei@example.com", "27 08:30 ann@example.com"])
        self.assertEqual(self.client.get(campaign).json()["completed"], 2)
