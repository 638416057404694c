"""The outbox's table, as docs/outbox.md describes it."""

from django.db import models


class OutboxRow(models.Model):
    """A call that hasn't reached Pawl yet, or that Pawl has refused with `error`."""

    id = models.BigAutoField(primary_key=True)
    job_id = models.CharField(max_length=128)
    job = models.TextField(null=True)
    error = models.TextField(null=True)

    class Meta:
        db_table = "pawl_outbox"
        indexes = [models.Index(fields=["job_id"], name="pawl_outbox_job")]
        default_permissions = ()
