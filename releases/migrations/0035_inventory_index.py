import django.contrib.postgres.fields
import django.contrib.postgres.indexes
import django.db.models.deletion
from django.db import migrations, models

# The extension stays if an administrator installed it or something else uses it.
DROP_EXTENSION = """
DO $$ BEGIN
    DROP EXTENSION IF EXISTS pg_trgm;
EXCEPTION WHEN insufficient_privilege OR dependent_objects_still_exist THEN NULL;
END $$
"""


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0034_reword_labels'),
    ]

    operations = [
        migrations.RunSQL('CREATE EXTENSION IF NOT EXISTS pg_trgm', DROP_EXTENSION),
        migrations.CreateModel(
            name='IndexedReport',
            fields=[
                ('evidence', models.OneToOneField(on_delete=django.db.models.deletion.CASCADE, primary_key=True, related_name='+', serialize=False, to='releases.evidence')),
                ('is_complete', models.BooleanField()),
            ],
        ),
        migrations.CreateModel(
            name='Package',
            fields=[
                ('id', models.BigIntegerField(primary_key=True, serialize=False)),
                ('ecosystem', models.TextField(blank=True)),
                ('name', models.TextField()),
                ('key', models.TextField()),
            ],
            options={
                'indexes': [django.contrib.postgres.indexes.GinIndex(fields=['key'], name='packages_by_key', opclasses=['gin_trgm_ops'])],
            },
        ),
        migrations.CreateModel(
            name='Vulnerability',
            fields=[
                ('id', models.BigIntegerField(primary_key=True, serialize=False)),
                ('name', models.TextField()),
                ('reported_id', models.TextField()),
                ('identifiers', django.contrib.postgres.fields.ArrayField(base_field=models.TextField(), size=None)),
            ],
            options={
                'verbose_name_plural': 'vulnerabilities',
                'indexes': [django.contrib.postgres.indexes.GinIndex(fields=['identifiers'], name='vulnerabilities_by_identifier'), django.contrib.postgres.indexes.GinIndex(fields=['name'], name='vulnerabilities_by_name', opclasses=['gin_trgm_ops'])],
            },
        ),
        migrations.CreateModel(
            name='ReportComponent',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('version', models.TextField(blank=True)),
                ('evidence', models.ForeignKey(db_constraint=False, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='releases.evidence')),
                ('package', models.ForeignKey(db_constraint=False, db_index=False, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='releases.package')),
            ],
            options={
                'indexes': [models.Index(fields=['package', 'evidence'], include=('version',), name='components_by_package')],
            },
        ),
        migrations.CreateModel(
            name='ReportFinding',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('version', models.TextField(blank=True)),
                ('severity', models.CharField(max_length=10)),
                ('reported_name', models.TextField(blank=True)),
                ('purl', models.TextField(blank=True)),
                ('fixed_in', models.TextField(blank=True)),
                ('is_exploited', models.BooleanField()),
                ('is_ignored', models.BooleanField()),
                ('evidence', models.ForeignKey(db_constraint=False, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='releases.evidence')),
                ('package', models.ForeignKey(db_constraint=False, db_index=False, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='releases.package')),
                ('vulnerability', models.ForeignKey(db_constraint=False, db_index=False, on_delete=django.db.models.deletion.DO_NOTHING, related_name='+', to='releases.vulnerability')),
            ],
            options={
                'indexes': [models.Index(fields=['vulnerability', 'evidence'], name='findings_by_vulnerability')],
            },
        ),
    ]
