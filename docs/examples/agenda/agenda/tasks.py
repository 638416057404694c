from django.db import transaction
from pawl import JobItem
from pawl.django import current_attempt, jobs, task

from .models import Account, Campaign
from .provider import send


@task(queue_name="mail", priority=1, expires="10m", retry={"attempts": 30, "max_delay": "30s"})
def remind(email, title):
    send(to=email, subject=title, starts_at=current_attempt().event_time.isoformat())


@task(queue_name="mail", expires="6h", retry={"attempts": 100, "max_delay": "5m"})
def announce(email, subject):
    send(to=email, subject=subject)


@task(retry={"attempts": 20, "max_delay": "5m"})
@transaction.atomic
def address(campaign_id):
    campaign = Campaign.objects.select_for_update().get(id=campaign_id)
    accounts = Account.objects.select_for_update().filter(id__gt=campaign.last_account_id).order_by("id")
    if campaign.status != Campaign.Status.RUNNING or not (batch := list(accounts[:500])):
        return
    items = [
        JobItem([each.email, campaign.subject], key=f"{campaign.id}-{each.id}", timezone=each.timezone, labels={"account": str(each.id)})
        for each in batch
    ]
    jobs.enqueue_many(announce, items, at=f"{campaign.day}T{campaign.time}", labels=campaign.labels)
    campaign.last_account_id = batch[-1].id
    campaign.save()
    address.enqueue(campaign_id)
