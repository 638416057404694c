import agenda.models
import datetime
import django.core.validators
import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):

    initial = True

    dependencies = [
    ]

    operations = [
        migrations.CreateModel(
            name='Account',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('email', models.EmailField(max_length=254, unique=True)),
                ('timezone', models.CharField(max_length=64, validators=[agenda.models.validate_zone])),
            ],
        ),
        migrations.CreateModel(
            name='Campaign',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('subject', models.CharField(max_length=200)),
                ('day', models.DateField()),
                ('time', models.TimeField(help_text="In each account's own time zone")),
                ('status', models.CharField(choices=[('RUNNING', 'Running'), ('PAUSED', 'Paused'), ('CANCELLED', 'Cancelled')], default='RUNNING', max_length=9)),
                ('last_account_id', models.BigIntegerField(default=0, help_text='The accounts up to this one have their job')),
            ],
        ),
        migrations.CreateModel(
            name='Event',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('title', models.CharField(max_length=200)),
                ('day', models.DateField()),
                ('time', models.TimeField(blank=True, help_text='Empty for an all-day event', null=True)),
                ('timezone', models.CharField(max_length=64, validators=[agenda.models.validate_zone])),
                ('rule', models.CharField(blank=True, help_text='Like FREQ=WEEKLY;BYDAY=MO', max_length=500)),
                ('last_day', models.DateField(blank=True, null=True)),
                ('changes', models.JSONField(blank=True, default=dict, help_text="By an occurrence's local time, its new one, or null if it is deleted")),
                ('owner', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='events', to='agenda.account')),
            ],
        ),
        migrations.CreateModel(
            name='Reminder',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('before', models.DurationField(validators=[django.core.validators.MinValueValidator(datetime.timedelta(0)), django.core.validators.MaxValueValidator(datetime.timedelta(days=7))])),
                ('event', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='reminders', to='agenda.event')),
            ],
        ),
    ]
