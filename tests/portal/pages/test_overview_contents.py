"""The Overview and the default reason say what a change is."""

import pytest
from django.test import Client
from django.urls import reverse

from common.ticket_keys import build_ticket_url
from integrations.cli.src.git import get_pull_request_title
from integrations.notifications.models import Subscription
from releases.actions.create_release import create_release
from releases.contents.notes import render_notes
from tests import factories
from tests.releases.risks.project import RiskScenario

pytestmark = pytest.mark.core


@pytest.fixture
def project(world):
    return RiskScenario(world)


def build(project, *titles):
    commits = [
        {"id": factories.digest(title)[-40:], "title": title, "authors": [project.author]}
        for title in titles
    ]
    return project.build(commits=commits)


def release(project, version, notes):
    fields = {"version": "2.0", "artifact_versions": [version.pk], "notes": notes}
    return create_release(project.world.project, **fields, by=project.ci)


def test_overview_shows_notes_commits_tickets_and_reports(project):
    old = build(project, "Start")
    project.world.deployed(project.request(old))
    for owner in (factories.project("lending"), project.world.project):
        address = f"https://{owner.slug}.example.com/"
        Subscription.objects.create(
            channel="jira", address=address, project=owner, owner=factories.admin(), events=[]
        )
    new = build(project, "PAY-7: read UTF-8 <b>names</b> (#12)")
    request = project.request(release=release(project, new, "Needs **0042**"), ticket="OPS-25")
    text = project.read_overview(request)
    assert "PAY-7: read UTF-8 <b>names</b> (#12) Olga Tickets PAY-7 Reports" in text
    assert new.evidence.get().summary in text.partition(" Reports ")[2]
    page = project.browser.get(f"/change-requests/{request.label}/").text
    assert "Needs <strong>0042</strong>" in page
    assert f'href="{new.repository}/compare/{old.commit}...{new.commit}"' in page
    for key in ("PAY-7", "OPS-25"):
        assert f'href="https://payments.example.com/browse/{key}"' in page


def test_hotfix_link_fills_in_the_reason(project):
    request = project.request(build(project, "Fix rounding"))
    url = reverse("releases:new-change-request", args=[request.project.slug])
    query = {"release": request.release_id, "environment": request.environment_id}
    client = Client()
    client.force_login(factories.admin())
    form = client.get(url, {**query, "kind": "emergency"}).context["form"]
    assert form["reason"].value() == "Fix rounding"


def test_default_reason_lists_the_commits_that_are_new_to_the_environment(project):
    first = project.world.deployed(project.request(build(project, "Start")))
    assert project.request(release=first.release).reason == f"Redeploy {first.release}"
    build(project, "Fix rounding", "Add tax", "Add a README")
    version = build(project, "Merge branch 'main' into refunds", "Add refunds (#4)", "Add refunds")
    assert project.request(version).reason == "Add refunds; Fix rounding; Add tax (and 1 more)"
    model = project.build("ranker", kind="model")
    assert project.request(model).reason == f"Deploy {model}"


@pytest.mark.parametrize(
    ("notes", "reason"),
    [
        (
            "\ufeff# 2.0\r\n\r\nNeeds `0042`\r\nfirst.\r\n\r\n- Adds *tax*",
            "Needs 0042 first. Adds tax",
        ),
        (
            "<!-- x -->\n## What's Changed\n* Add tax by @olga in https://example.com/pull/1",
            "Add tax",
        ),
        (
            "Intro\n## [2.1]\n- Later\n## [2.0]\nReleased 2027-01-05\n- Tax https://a.example\n## 1.0\n- Old",
            "Tax",
        ),
        ("# Only a heading", "Start"),
    ],
)
def test_default_reason_prefers_the_release_notes(project, notes, reason):
    assert (
        project.request(release=release(project, build(project, "Start"), notes)).reason == reason
    )


@pytest.mark.parametrize(
    ("notes", "unsafe"),
    [
        ("<script>alert(1)</script> https://example.com/<script>", "<script"),
        ('https://example.com/"onclick="x', '"onclick'),
        (
            "[a](javascript:alert(1)) [b](JaVa&#115;cript:x) <data:text/html,x> [c](/logout/)",
            "href",
        ),
        ("![a](https://example.com/pixel.png)", "<img"),
        ("# Approved by security", "<h1"),
        ("| a |\n|--:|\n| 1 |", "style"),
    ],
)
def test_notes_are_sanitized(notes, unsafe):
    assert unsafe not in render_notes(notes)


@pytest.mark.parametrize(
    ("ticket", "url"),
    [
        ("PAY-7", "https://jira.example.com/browse/PAY-7"),
        ("OPS-2", "https://jira.example.com/browse/OPS-2"),
        ("https://example.com/9", "https://example.com/9"),
        ("javascript:alert(1)", ""),
    ],
)
def test_ticket_links_use_the_tracker_of_a_repository(ticket, url):
    assert build_ticket_url(ticket, ["", "https://jira.example.com/browse/PAY-"], "") == url


@pytest.mark.parametrize(
    ("subject", "body", "title"),
    [
        ("Merge pull request #4 from acme/tax", "Add tax\n", "Add tax (#4)"),
        (
            "Merge branch 'tax' into 'main'",
            "Add tax\n\nSee merge request acme/shop!4\n",
            "Add tax (!4)",
        ),
        ("Merge pull request #4 from acme/tax", "", ""),
        ("Add tax", "Because.", ""),
    ],
)
def test_merge_commit_is_listed_by_its_pull_request_title(subject, body, title):
    assert get_pull_request_title(subject, body) == title


def test_link_references_do_not_multiply_the_size_of_the_page():
    notes = f"[a]: https://example.com/{'x' * 5000}\n\n{'[a] ' * 500}"
    assert len(render_notes(notes)) < 2 * len(notes)


def test_malformed_repository_url_gives_no_link_and_does_not_fail_the_request(project):
    project.world.deployed(project.request(project.build()))
    request = project.request(project.build(repository="https://[git/orders"))
    assert "Compare" not in project.read_overview(request)
