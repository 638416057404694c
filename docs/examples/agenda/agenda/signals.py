"""Keeps Pawl's jobs equal to the models. Each call commits or rolls back with the change that caused it."""

from django.db.models.signals import post_delete, post_save
from django.dispatch import receiver
from pawl.django import jobs

from .models import Account, Event, Reminder
from .tasks import remind


@receiver(post_save, sender=Reminder)
def set_reminder(instance, **_):
    event = instance.event
    labels = {"account": str(event.owner_id)}
    jobs.set(remind, [event.owner.email, event.title], key=instance.id, before=instance.before, labels=labels, **event.schedule())


@receiver(post_save, sender=Event)
def set_reminders(instance, **_):
    for reminder in instance.reminders.all():
        set_reminder(reminder)


@receiver(post_delete, sender=Reminder)
def cancel_reminder(instance, **_):
    jobs.cancel(remind, instance.id)


@receiver(post_delete, sender=Account)
def erase_account(instance, **_):
    jobs.erase(label=f"account={instance.id}", cancel=True)
