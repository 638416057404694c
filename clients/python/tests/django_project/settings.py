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
