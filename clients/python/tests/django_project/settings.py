"""The project that test/python/django.test.ts tests. DATABASE is the JSON of its database's settings."""

import json
import os

SECRET_KEY = "test"
INSTALLED_APPS = ["pawl.django", "shop"]
DATABASES = {"default": json.loads(os.environ["DATABASE"])}
TASKS = {
    "default": {"BACKEND": "pawl.django.Backend", "QUEUES": ["default", "mail"], "OPTIONS": {"namespace": "shop"}},
    "immediate": {"BACKEND": "django.tasks.backends.immediate.ImmediateBackend"},
}
if "DJANGO_LOG" in os.environ:
    LOGGING = {
        "version": 1,
        "disable_existing_loggers": False,
        "handlers": {"console": {"class": "logging.StreamHandler"}},
        "root": {"handlers": ["console"], "level": "INFO"},
    }
