"""Erasure removes a user's MLflow name but keeps the user as an author of their models."""

import json

import pytest
from django.db import connection, transaction

from audit.models import Event
from audit.privacy.disclosures import get_disclosed_values
from catalog import erasure as of_the_catalog
from catalog.actions.add_identity import add_identity
from catalog.models import ArtifactVersion, User
from models_registry import erasure
from models_registry.models import ModelVersion
from releases.contents.author_credits import get_credits
from releases.contents.authorship import match_authors
from tests import factories
from tests.models_registry.scenario import register_trained_version
from tests.support.erasure_events import record_pruned

pytestmark = [pytest.mark.core, pytest.mark.django_db]


def tables_containing(word):
    tables = []
    with connection.cursor() as cursor:
        for table in (
            "models_registry_modelversion",
            "catalog_artifactversion",
            "catalog_identity",
        ):
            cursor.execute(f"SELECT row_to_json(t)::text FROM {table} t")  # noqa: S608 -- the table names are constants
            tables += [table for (row,) in cursor.fetchall() if f'"{word}"' in row.lower()]
    return tables


def test_erased_trainer_is_pseudonymized_and_remains_author(model_project, anna):
    tom = factories.person("tom")
    add_identity(tom, kind="mlflow", value="anna", by=factories.admin())
    anna.model("credit-risk")
    register_trained_version(anna, user="anna", tags={"mlflow.user": "anna", "team": "risk"})
    model_project.sync()
    assert tables_containing("anna")
    event_id = Event.objects.get(type="models_registry.version_taken_in").pk
    assert get_disclosed_values([event_id])[event_id]["trained_by"] == "anna"
    before = ModelVersion.objects.get()

    with transaction.atomic():
        record_pruned()  # Disclosures cannot be deleted without this event.
        erased = erasure.erase(tom)
        of_the_catalog.erase(User.objects.get(pk=tom.pk))

    assert erased.counts["models"] == 1
    assert [value.field for value in erased.taken] == ["trained_by"]
    assert tables_containing("anna") == []
    assert "trained_by" not in get_disclosed_values([event_id])[event_id]
    version = ModelVersion.objects.get()
    assert version.trained_by == tom.pseudonym
    assert version.run_tags["team"] == "risk"
    assert version.snapshot_digest == before.snapshot_digest
    assert "anna" not in json.dumps(ArtifactVersion.objects.get().authors)
    versions = ArtifactVersion.objects.select_related("artifact")
    assert match_authors(get_credits(versions)).known == {
        tom.pk: "trained or registered credit-risk 1"
    }
