"""The entry for INSTALLED_APPS."""

from django.apps import AppConfig


class PawlConfig(AppConfig):
    name = "pawl.django"
    label = "pawl"
