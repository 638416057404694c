from datetime import time, timedelta
from zoneinfo import available_timezones

from django.core.exceptions import ValidationError
from django.core.validators import MaxValueValidator, MinValueValidator
from django.db import models
from pawl.django import jobs

ZONES = {name for name in available_timezones() if "/" in name}
BEFORE_MAX = timedelta(days=7)


def validate_zone(name):
    if name not in ZONES:
        raise ValidationError("Enter a time zone like Europe/Berlin.")


class Account(models.Model):
    email = models.EmailField(unique=True)
    timezone = models.CharField(max_length=64, validators=[validate_zone])


class Event(models.Model):
    owner = models.ForeignKey(Account, models.CASCADE, related_name="events")
    title = models.CharField(max_length=200)
    day = models.DateField()
    time = models.TimeField(null=True, blank=True, help_text="Empty for an all-day event")
    timezone = models.CharField(max_length=64, validators=[validate_zone])
    rule = models.CharField(max_length=500, blank=True, help_text="Like FREQ=WEEKLY;BYDAY=MO")
    last_day = models.DateField(null=True, blank=True)
    changes = models.JSONField(default=dict, blank=True, help_text="By an occurrence's local time, its new one, or null if it is deleted")

    def schedule(self):
        rrule = [f"DTSTART:{self.day:%Y%m%d}T{self.time or time(9):%H%M%S}"]
        if self.rule:
            rrule.append(f"RRULE:{self.rule}")
        added = {new for new in self.changes.values() if new}
        rrule += [f"RDATE:{each}" for each in sorted(added)]
        rrule += [f"EXDATE:{each}" for each in sorted(self.changes.keys() - added)]
        return {"rrule": rrule, "timezone": self.timezone, "end_at": self.last_day and f"{self.last_day}T23:59:59"}

    def clean(self):
        if self.day and self.timezone:
            jobs.validate_schedule(**self.schedule(), before=BEFORE_MAX)


class Reminder(models.Model):
    event = models.ForeignKey(Event, models.CASCADE, related_name="reminders")
    before = models.DurationField(validators=[MinValueValidator(timedelta()), MaxValueValidator(BEFORE_MAX)])


class Campaign(models.Model):
    Status = models.TextChoices("Status", "RUNNING PAUSED CANCELLED")

    subject = models.CharField(max_length=200)
    day = models.DateField()
    time = models.TimeField(help_text="In each account's own time zone")
    status = models.CharField(max_length=9, choices=Status, default=Status.RUNNING)
    last_account_id = models.BigIntegerField(default=0, help_text="The accounts up to this one have their job")

    @property
    def labels(self):
        return {"campaign": str(self.id)}
