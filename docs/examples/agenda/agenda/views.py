"""Each view takes a form and returns JSON. It first locks the account, so that a person's edits reach Pawl in order."""

from dataclasses import asdict
from datetime import timedelta
from functools import wraps

from django.core.exceptions import ValidationError
from django.http import JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_http_methods
from pawl.django import jobs

from .forms import AccountForm, CampaignForm, EventForm, FollowingForm, OccurrenceForm, ReminderForm
from .models import Account, Campaign, Event, Reminder
from .tasks import address, announce


def api(*methods):
    def decorate(view):
        @require_http_methods(methods)
        @wraps(view)
        def respond(request, **ids):
            try:
                return JsonResponse(view(request, **ids) or {})
            except ValidationError as error:
                return JsonResponse({"errors": dict(error)}, status=400)

        return respond

    return decorate


def valid(form):
    if not form.is_valid():
        raise ValidationError(form.errors.as_data())
    return form


def locked(model, id):
    return get_object_or_404(model.objects.select_for_update(), id=id)


def event_of(account_id, event_id):
    return get_object_or_404(locked(Account, account_id).events, id=event_id)


@api("POST")
def add_account(request):
    return {"id": valid(AccountForm(request.POST)).save().id}


@api("DELETE")
def delete_account(request, account_id):
    locked(Account, account_id).delete()


@api("POST")
def add_event(request, account_id):
    return {"id": valid(EventForm(request.POST, instance=Event(owner=locked(Account, account_id)))).save().id}


@api("POST", "DELETE")
def change_event(request, account_id, event_id):
    event = event_of(account_id, event_id)
    if request.method == "DELETE":
        event.delete()
    else:
        valid(EventForm(request.POST, instance=event)).save()


@api("POST")
def change_occurrence(request, account_id, event_id):
    event, change = event_of(account_id, event_id), valid(OccurrenceForm(request.POST)).cleaned_data
    event.changes[change["original"]] = change["new"]
    event.full_clean()
    event.save()


@api("POST")
def change_following(request, account_id, event_id):
    old = event_of(account_id, event_id)
    form = valid(FollowingForm(request.POST, instance=Event(owner=old.owner, last_day=old.last_day)))
    old.last_day = min(filter(None, [old.last_day, form.cleaned_data["first_day"] - timedelta(days=1)]))
    old.save()
    new = form.save()
    for reminder in old.reminders.all():
        new.reminders.create(before=reminder.before)
    return {"id": new.id}


@api("POST")
def add_reminder(request, account_id, event_id):
    return {"id": valid(ReminderForm(request.POST, instance=Reminder(event=event_of(account_id, event_id)))).save().id}


@api("POST", "DELETE")
def change_reminder(request, account_id, event_id, reminder_id):
    reminder = get_object_or_404(event_of(account_id, event_id).reminders, id=reminder_id)
    if request.method == "DELETE":
        reminder.delete()
    else:
        valid(ReminderForm(request.POST, instance=reminder)).save()


@api("POST")
def start_campaign(request):
    campaign = valid(CampaignForm(request.POST)).save()
    address.enqueue(campaign.id)
    return {"id": campaign.id}


@api("GET")
def show_campaign(request, campaign_id):
    campaign = get_object_or_404(Campaign, id=campaign_id)
    return {"status": campaign.status, **asdict(jobs.jobs(announce).counts(labels=campaign.labels, completed=True))}


def set_status(campaign_id, status):
    campaign = locked(Campaign, campaign_id)
    if campaign.status == Campaign.Status.CANCELLED != status:
        raise ValidationError({"status": "The campaign is cancelled."})
    campaign.status = status
    campaign.save()
    return campaign


@api("POST")
def pause_campaign(request, campaign_id):
    campaign = set_status(campaign_id, Campaign.Status.PAUSED)
    jobs.jobs(announce).pause(labels=campaign.labels)


@api("POST")
def resume_campaign(request, campaign_id):
    campaign = set_status(campaign_id, Campaign.Status.RUNNING)
    jobs.jobs(announce).resume(labels=campaign.labels)
    address.enqueue(campaign.id)


@api("POST")
def cancel_campaign(request, campaign_id):
    campaign = set_status(campaign_id, Campaign.Status.CANCELLED)
    jobs.jobs(announce).cancel(labels=campaign.labels)
