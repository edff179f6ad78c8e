"""Baselines through the REST API and the pages."""

import pytest
from django.urls import reverse

from catalog.models import Project, User
from releases.models import BaselinePolicy
from tests.portal.pages.test_query_counts import count_page_queries
from tests.releases.policy.baselines.helpers import RISK, add_baseline, make_editor
from tests.releases.scenario import COVERAGE
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

API = "/api/v1/baseline-policies/"


def post(user, path=API, **body):
    return create_api_client(user).post(path, body, format="json")


def test_activate_weaken_and_remove(scene):
    scene.publish_policy("org", approvals=[RISK])
    body = {"policy": "org", "version": 1, "tiers": ["production"], "projects": ["payments"]}
    assert post(scene.tom, **body).status_code == 403
    created = post(scene.admin, **body)
    assert created.status_code == 201
    assert (
        created.json().items() >= (body | {"risk_tiers": [], "require_protection": False}).items()
    )
    [listed] = create_api_client(scene.tom).get(API).json()["results"]
    assert listed | {"warnings": []} == created.json()

    scene.publish_policy("org", approvals=[])
    weakened = post(scene.admin, policy="org", version=2)
    assert weakened.status_code == 202
    approve = f"/api/v1/config-changes/{weakened.json()['config_change']}/approve/"
    assert post(scene.admin, approve).status_code == 403
    assert create_api_client(scene.tom).get(f"{API}org/").json()["version"] == 1
    assert post(make_editor("erin"), approve).status_code == 200
    assert create_api_client(scene.tom).get(f"{API}org/").json()["version"] == 2

    assert create_api_client(scene.tom).delete(f"{API}org/").status_code == 403
    assert create_api_client(scene.admin).delete(f"{API}org/").status_code == 202


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("policy", "other"),
        ("version", 9),
        ("tiers", ["prod"]),
        ("risk_tiers", "high"),
        ("projects", ["x"]),
    ],
)
def test_invalid_field_is_named(scene, field, value):
    scene.publish_policy("org")
    response = post(scene.admin, **{"policy": "org", "version": 1, field: value})
    assert response.status_code == 400
    assert field in response.text
    assert not BaselinePolicy.objects.exists()


def test_replay_reports_blocked_requests_and_changes_nothing(scene):
    scene.use_policy()
    request = scene.request()
    scene.publish_policy("org", gates=[COVERAGE])
    assert post(scene.tom, f"{API}org/replay/", version=1).status_code == 403
    report = post(scene.admin, f"{API}org/replay/", version=1).json()
    [result] = report["results"]
    assert (report["in_scope"], result["environment"]) == (2, "staging")
    assert [row["change_request"] for row in result["blocked"]] == [request.number]
    assert (
        post(scene.admin, f"{API}org/replay/", version=1, tiers=["production"]).json()["results"]
        == []
    )
    assert not BaselinePolicy.objects.exists()


def test_hidden_projects_are_never_named(scene, client):
    scene.use_policy()
    scene.request()
    add_baseline(scene, scope={"projects": [scene.project]})
    editor = make_editor("erin")
    client.force_login(editor)
    removal = create_api_client(scene.admin).delete(f"{API}org/").json()["config_change"]
    version = BaselinePolicy.objects.get().policy_version_id
    responses = [
        create_api_client(editor).get(API),
        create_api_client(editor).get(f"/api/v1/config-changes/{removal}/"),
        post(editor, f"{API}org/replay/", version=1),
        client.get(reverse("releases:baselines")),
        client.get(reverse("releases:baseline-edit"), {"policy_version": version}),
        client.get(reverse("releases:policy", args=["org"])),
    ]
    assert {(response.status_code, "ayments" in response.text) for response in responses} == {
        (200, False)
    }
    assert responses[0].json()["results"][0]["hidden_projects"] == 1
    assert "in 1 selected project" in responses[4].text
    outsider = User.objects.create_user("olga")
    assert create_api_client(outsider).get(API).json()["results"] == []


def test_replay_then_activate_on_the_page(scene, client):
    scene.use_policy()
    request = scene.request()
    version = scene.publish_policy("org", gates=[COVERAGE])
    url = f"{reverse('releases:baseline-edit')}?policy_version={version.pk}&tiers=staging"
    client.force_login(scene.tom)
    assert (client.get(url).status_code, client.post(url).status_code) == (403, 403)
    client.force_login(scene.admin)
    replay = client.get(url).text
    assert request.label in replay
    assert "1 of 1 request newly blocked" in replay
    assert ">1 environment</a>" in client.get("/policies/").text
    assert client.get(f"{url}&tiers=nowhere").status_code == 422
    assert client.post(f"{url}&tiers=nowhere").status_code == 422
    assert not BaselinePolicy.objects.exists()
    assert (
        "org v1 is the active baseline for staging environments"
        in client.post(url, follow=True).text
    )
    environment = client.get(reverse("deployments:environment", args=["payments", "staging"]))
    assert "/policies/org/versions/1/" in environment.text
    later = client.get(reverse("portal:change-request", args=[scene.request().number]))
    assert "coverage (baseline org)" in later.text
    removal = client.post(reverse("releases:baseline-remove", args=["org"]))
    assert "config-changes" in removal["Location"]


def test_list_has_a_constant_number_of_queries(scene, client):
    client.force_login(scene.admin)
    costs = []
    for name in ("first", "second", "third"):
        add_baseline(scene, name, scope={"projects": list(Project.objects.all())})
        costs.append(count_page_queries(client, reverse("releases:baselines")))
    assert len(set(costs)) == 1


@pytest.mark.parametrize("authors", ["exclude", "cross_review"])
def test_replay_warns_if_the_baseline_turns_off_cross_review(scene, client, authors):
    version = scene.publish_policy("org", separation_of_duties={"authors": authors})
    client.force_login(scene.admin)
    page = client.get(reverse("releases:baseline-edit"), {"policy_version": version.pk}).text
    assert ("turns off cross review" in page) == (authors == "exclude")
