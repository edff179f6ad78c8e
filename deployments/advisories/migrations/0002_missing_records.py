"""Keep the records that left their feed, and store what shows the gaps of a feed."""

import django.contrib.postgres.fields
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('advisories', '0001_initial'),
    ]

    operations = [
        migrations.AddField(
            model_name='advisory',
            name='is_missing',
            field=models.BooleanField(db_default=False),
        ),
        migrations.AddField(
            model_name='advisory',
            name='system_packages',
            field=django.contrib.postgres.fields.ArrayField(base_field=models.TextField(), db_default=[], size=None),
        ),
        migrations.AddField(
            model_name='matchedreport',
            name='unreadable_names',
            field=models.JSONField(db_default=models.Value([], models.JSONField())),
        ),
        migrations.AlterField(
            model_name='match',
            name='reason',
            field=models.CharField(blank=True, choices=[('unordered_version', 'The version cannot be compared with the advisory'), ('other_numbering', 'The advisory uses another version numbering'), ('other_stream', 'The advisory may be about another module stream'), ('other_platform', 'The advisory may be about another platform'), ('missing_record', 'The advisory left its feed without being withdrawn'), ('withdrawn', 'The advisory was withdrawn'), ('corrected', 'The advisory no longer lists this version')], max_length=20),
        ),
    ]
