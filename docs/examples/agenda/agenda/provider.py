"""The client of the service that delivers messages. It sends each idempotency key's message once."""

import json
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pawl
from django.conf import settings
from pawl.django import current_attempt


def send(**message):
    attempt = current_attempt()
    headers = {"Idempotency-Key": attempt.execution_id, "Content-Type": "application/json"}
    body = json.dumps({**message, "reference": attempt.job_id}).encode()
    try:
        urlopen(Request(settings.PROVIDER_URL, body, headers), timeout=20).close()
    except HTTPError as error:
        if error.code == 429 or error.code >= 500:
            raise pawl.Retry(str(error), after=error.headers["Retry-After"]) from None
        raise pawl.GiveUp(str(error)) from None
