"""Automatic requests in configuration files."""

import yaml

from releases.models import ModelSubscription
from tests.models_registry.subscriptions.scenario import PAUSE
from tests.portal.configuration.helpers import Caller, summarize


def build_file(team, *entries):
    project = {"slug": team.project.slug, "automatic_requests": list(entries)}
    return yaml.safe_dump({"projects": [project]})


def test_export_has_automatic_requests_and_applies_without_a_change(team):
    admin = Caller("admin")
    exported = admin.export()
    [project] = yaml.safe_load(exported)["projects"]
    assert project["automatic_requests"] == [{"artifact": "credit", "pause_seconds": PAUSE}]
    assert summarize(admin.apply(exported, prune=True)) == []


def test_file_changes_automatic_requests_with_the_usual_review(team):
    admin, label = Caller("admin"), f"{team.project.slug}/credit"
    every_version = build_file(team, {"artifact": "credit"})
    assert Caller("mei").problems(every_version, status=403)
    admin.apply(every_version)
    assert ModelSubscription.objects.get().pause_seconds is None

    assert summarize(admin.apply(build_file(team))) == []
    admin.apply(build_file(team), prune=True)
    assert not ModelSubscription.objects.get().is_active

    assert summarize(admin.apply(every_version)) == [
        ("create", "automatic request", label, "needs_approval")
    ]
    assert not ModelSubscription.objects.get().is_active


def test_model_that_is_not_imported_is_deferred(team):
    [change] = Caller("admin").apply(build_file(team, {"artifact": "churn"}))["changes"]
    assert change["status"] == "deferred"
