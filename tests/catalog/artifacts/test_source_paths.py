"""Who can limit an artifact's authors to paths, and what approvers see."""

import pytest

from catalog.actions.update_project import update_project
from catalog.artifacts.source_paths import clean_paths, is_narrowed
from catalog.errors import InvalidInput, NotPermitted
from catalog.forms.projects import SourcePathsField
from catalog.models import ConfigChange
from catalog.protection.errors import ApprovalRequired
from catalog.protection.review import replay_action
from tests import factories


def set_paths(world, setting):
    update_project(world.project, source_paths=setting, by=world.oskar)
    world.project.refresh_from_db()


@pytest.mark.parametrize("path", ["", "/api", "../api", "api/*", ":(exclude)api", ".", "a//b"])
def test_only_plain_paths_are_accepted(path):
    with pytest.raises(InvalidInput, match="Invalid path"):
        clean_paths("paths", [path])


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, {"api": ["api"]}, True),
        ({"api": ["api"]}, {}, False),
        ({"api": ["services/api"]}, {"api": ["services"]}, False),
        ({"api": ["api-docs"]}, {"api": ["api"]}, True),
        ({"*": ["a"], "api": []}, {"*": ["a"]}, True),
        ({"*": ["a", "b"]}, {"*": ["a", "b"], "api": ["a"]}, True),
    ],
)
def test_narrowing_is_detected(before, after, expected):
    assert is_narrowed(before, after) is expected


def test_form_field_round_trips_and_keeps_the_setting_if_omitted():
    field, setting = SourcePathsField(required=False), {"*": ["a", "b"], "api": []}
    cleaned = field.clean(field.prepare_value(setting))
    assert {name: clean_paths("", paths) for name, paths in cleaned.items()} == setting
    assert (field.clean(None), field.clean("")) == (None, {})


def test_pipeline_cannot_choose_narrower_paths(world):
    with pytest.raises(InvalidInput, match="must cover the whole repository"):
        world.version(paths=["api"])
    with pytest.raises(NotPermitted):
        update_project(world.project, source_paths={"*": ["api"]}, by=factories.person("outsider"))
    set_paths(world, {"*": ["./libs/", "api"]})
    with pytest.raises(InvalidInput, match="must cover api, libs"):
        world.version(paths=["api"])
    assert world.version().source_paths == []


def test_narrowing_needs_a_second_person_in_a_protected_project(world):
    world.project.environments.update(protected=True)
    with pytest.raises(ApprovalRequired):
        set_paths(world, {"*": ["api"]})
    replay_action(ConfigChange.objects.get())
    world.project.refresh_from_db()
    assert world.project.source_paths == {"*": ["api"]}
    set_paths(world, {"*": ["api", "libs"]})
    assert world.project.source_paths == {"*": ["api", "libs"]}


def test_approvers_see_the_paths(world, client):
    set_paths(world, {"*": ["api"]})
    version = world.version(paths=["api"], commits=[{"id": "a" * 40, "title": "Round up"}])
    request = world.request(world.release(version))
    client.force_login(world.oskar)
    url = f"/change-requests/CR-{request.number}/"
    assert "Only commits under api" in client.get(url, {"tab": "evidence"}).text
    assert "only commits under api are listed" in client.get(url, {"tab": "changes"}).text
    assert "*: api" in client.get(f"/projects/{world.project.slug}/settings/").text
