"""Creates the outbox's table."""

from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = [
        migrations.CreateModel(
            name="OutboxRow",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("job_id", models.CharField(max_length=128)),
                ("job", models.TextField(null=True)),
                ("error", models.TextField(null=True)),
            ],
            options={
                "db_table": "pawl_outbox",
                "indexes": [models.Index(fields=["job_id"], name="pawl_outbox_job")],
                "default_permissions": (),
            },
        ),
    ]
