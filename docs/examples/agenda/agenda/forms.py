from django import forms

from .models import Account, Campaign, Event, Reminder

AccountForm = forms.modelform_factory(Account, fields=["email", "timezone"])
ReminderForm = forms.modelform_factory(Reminder, fields=["before"])
CampaignForm = forms.modelform_factory(Campaign, fields=["subject", "day", "time"])


class EventForm(forms.ModelForm):
    class Meta:
        model = Event
        fields = ["title", "day", "time", "timezone", "rule"]

    def clean(self):
        # The occurrences that were moved or deleted belong to the old times.
        if {"day", "time", "rule"} & {*self.changed_data}:
            self.instance.changes = {}


class OccurrenceForm(forms.Form):
    """Local times, like 20270301T090000. Without `new`, the occurrence is deleted."""

    original = forms.RegexField(r"^\d{8}T\d{6}\Z")
    new = forms.RegexField(r"^\d{8}T\d{6}\Z", required=False, empty_value=None)


class FollowingForm(EventForm):
    first_day = forms.DateField(help_text="The day from which the new event replaces the old one")
