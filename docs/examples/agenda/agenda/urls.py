from django.urls import path

from . import views

ACCOUNT, CAMPAIGN = "accounts/<int:account_id>", "campaigns/<int:campaign_id>"
EVENT = f"{ACCOUNT}/events/<int:event_id>"

urlpatterns = [
    path("accounts", views.add_account),
    path(ACCOUNT, views.delete_account),
    path(f"{ACCOUNT}/events", views.add_event),
    path(EVENT, views.change_event),
    path(f"{EVENT}/occurrence", views.change_occurrence),
    path(f"{EVENT}/following", views.change_following),
    path(f"{EVENT}/reminders", views.add_reminder),
    path(f"{EVENT}/reminders/<int:reminder_id>", views.change_reminder),
    path("campaigns", views.start_campaign),
    path(CAMPAIGN, views.show_campaign),
    path(f"{CAMPAIGN}/pause", views.pause_campaign),
    path(f"{CAMPAIGN}/resume", views.resume_campaign),
    path(f"{CAMPAIGN}/cancel", views.cancel_campaign),
]
