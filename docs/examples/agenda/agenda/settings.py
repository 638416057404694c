"""PostgreSQL is found through PGHOST and PGUSER, and Pawl through PAWL_SERVER and PAWL_TOKEN_FILE, or as a running `pawl dev`."""

import os

INSTALLED_APPS = ["pawl.django", "agenda"]
TASKS = {"default": {"BACKEND": "pawl.django.Backend", "QUEUES": ["default", "mail"], "OPTIONS": {"namespace": "agenda"}}}
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "agenda", "ATOMIC_REQUESTS": True}}
PROVIDER_URL = os.environ.get("PROVIDER_URL")

ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
ROOT_URLCONF = "agenda.urls"
SECRET_KEY = "only an example"
TIME_ZONE = "UTC"
