"""Prepared writes store what the ORM would."""

import pytest
from django.db import DatabaseError
from django.forms import model_to_dict

from catalog.models import ArtifactVersion, Team
from common.db.prepared_writes import insert_row, update_row
from tests import factories


def test_inserted_row_equals_that_of_the_orm(kept_payments):
    saved = ArtifactVersion.objects.get(pk=factories.version(kept_payments).pk)
    copy = ArtifactVersion.objects.get(pk=saved.pk)
    copy.pk, copy.version = None, "100%s' --"
    stored = ArtifactVersion.objects.get(pk=insert_row(copy).pk)
    assert model_to_dict(stored) == {**model_to_dict(saved), "id": copy.pk, "version": copy.version}
    assert stored.registered_at == copy.registered_at != saved.registered_at


def test_conflict_leaves_the_row_without_a_key(db):
    Team.objects.create(slug="web", name="Web")
    assert insert_row(Team(slug="web", name="Other"), on_conflict="DO NOTHING").pk is None


def test_update_writes_the_named_fields_or_all(db):
    team = insert_row(Team(slug="web", name="Web"))
    team.name, team.directory_groups = "Shop", ["a", 'b,"c"']
    update_row(team, "directory_groups")
    rows = Team.objects.filter(pk=team.pk).values_list("name", "directory_groups")
    assert rows.get() == ("Web", team.directory_groups)
    update_row(team)
    assert rows.get() == ("Shop", team.directory_groups)


def test_update_of_a_missing_row_fails(db):
    with pytest.raises(DatabaseError, match="Team 0 does not exist"):
        update_row(Team(pk=0), "name")
