"""Creates the outbox's table, or adopts the one that a project has made by hand."""

from django.db import migrations, models


class CreateOrAdopt(migrations.CreateModel):
    def database_forwards(self, app_label, schema_editor, from_state, to_state):  # type: ignore[no-untyped-def]
        model, database = to_state.apps.get_model(app_label, self.name), schema_editor.connection
        if model._meta.db_table not in database.introspection.table_names() or schema_editor.collect_sql:
            super().database_forwards(app_label, schema_editor, from_state, to_state)
        elif self.allow_migrate_model(database.alias, model):
            with database.cursor() as cursor:
                known = database.introspection.get_constraints(cursor, model._meta.db_table)
            for index in model._meta.indexes:
                if index.name not in known:
                    schema_editor.add_index(model, index)


class Migration(migrations.Migration):
    initial = True

    operations = [
        CreateOrAdopt(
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
