import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('catalog', '0040_config_change_review'),
        ('forges', '0002_comparisons_by_paths'),
    ]

    operations = [
        migrations.AddField(
            model_name='repository',
            name='confirmation',
            field=models.ForeignKey(blank=True, db_constraint=False, db_index=False, null=True, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='catalog.configchange'),
        ),
        migrations.CreateModel(
            name='MergeRecord',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('commit', models.CharField(max_length=64)),
                ('data', models.JSONField()),
                ('is_final', models.BooleanField(default=False)),
                ('read_at', models.DateTimeField(auto_now=True)),
                ('repository', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='merges', to='forges.repository')),
                ('version', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='+', to='catalog.artifactversion')),
            ],
            options={
                'constraints': [models.UniqueConstraint(fields=('repository', 'commit'), name='merge_record_unique_commit')],
            },
        ),
        migrations.CreateModel(
            name='ReviewLookup',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('base', models.CharField(max_length=64)),
                ('head', models.CharField(max_length=64)),
                ('commits', models.JSONField(default=list)),
                ('problem', models.CharField(blank=True, max_length=30)),
                ('is_final', models.BooleanField(default=False)),
                ('read_at', models.DateTimeField(auto_now=True)),
                ('repository', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='+', to='forges.repository')),
            ],
            options={
                'constraints': [models.UniqueConstraint(fields=('repository', 'head', 'base'), name='review_lookup_unique_range')],
            },
        ),
    ]
