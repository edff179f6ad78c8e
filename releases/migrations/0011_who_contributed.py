"""Whose change each request is; for those that are there already, whoever asked, sealed or wrote."""

import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models


# Whoever still waits is looked at again within minutes, by releases/approvals/eligibility.py itself.
FILL = """
INSERT INTO releases_contributor (change_request_id, person_id)
SELECT number, requested_by_id FROM releases_changerequest
UNION
SELECT cr.number, r.sealed_by_id
FROM releases_changerequest cr JOIN releases_release r ON r.id = cr.release_id
UNION
SELECT cr.number, known.person_id
FROM releases_changerequest cr
JOIN releases_releaseitem i ON i.release_id = cr.release_id
JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
CROSS JOIN jsonb_array_elements(v.authors) author
JOIN (
    SELECT 'email' AS kind, lower(email) AS value, id AS person_id FROM catalog_user WHERE email <> ''
    UNION
    SELECT kind, lower(value), user_id FROM catalog_identity
) known ON (known.kind, known.value) IN (
    ('email', lower(author ->> 'email')),
    ('scm_login', lower(author ->> 'login')),
    ('mlflow', lower(author ->> 'mlflow'))
)
"""


class Migration(migrations.Migration):

    dependencies = [
        ('releases', '0010_from_what_and_what_to_know'),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    ]

    operations = [
        migrations.CreateModel(
            name='Contributor',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('change_request', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='contributors', to='releases.changerequest')),
                ('person', models.ForeignKey(db_index=False, on_delete=django.db.models.deletion.PROTECT, related_name='+', to=settings.AUTH_USER_MODEL)),
            ],
            options={
                'constraints': [models.UniqueConstraint(fields=('person', 'change_request'), name='contributor_once_per_request')],
            },
        ),
        migrations.RunSQL(FILL, "DELETE FROM releases_contributor"),
    ]
