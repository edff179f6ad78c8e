"""A baseline with ``only_matching_rules``, and the warnings at activation."""

import pytest
from django.urls import reverse

from catalog.actions.decide_config_change import approve_config_change
from releases.actions.activate_baseline import activate_baseline
from releases.models import BaselinePolicy
from releases.policy.baselines.effective import get_evaluated_policy
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.releases.approvals.conditions.scenario import (
    DATABASE,
    ENGINEERING,
    SMALL_TEAM,
    MixedTeam,
    get_rules,
)
from tests.releases.policy.baselines.helpers import make_editor
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db

API = "/api/v1/baseline-policies/"
POLICY_API = "/api/v1/projects/orders/environments/production/policy/"
UNMATCHED = "Database: migrations/** matches no file that recent builds changed."
WARNING = "A commit by Otto would block a change to orders/production."


@cached_fixture
def team():
    team = MixedTeam()
    team.first = team.deploy(team.change("app.py"))
    return team


def publish(rule=DATABASE, **more):
    document = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": [rule], **more}
    return factories.policy("company", document)


def activate(version=None, **fields):
    fields = {"only_matching_rules": True, **fields}
    return activate_baseline(version or publish(), **fields, by=factories.admin())


def edit_readme(team, *authors):
    return team.build(*authors, changed_paths=["README.md"], other_commits=[])


def test_other_changes_and_their_rollbacks_keep_the_projects_rules(team):
    activate()
    request = team.request(edit_readme(team, "ann", "ben", "cai", "stranger"))
    assert get_rules(request) == ["engineering"]
    assert get_evaluated_policy(request).cross_review
    team.ship(request)
    assert team.roll_back(team.first, by=team.ann).state == "queued"


def test_matching_change_needs_the_rule(team):
    activate()
    request = team.request(team.change("migrations/2.sql"))
    assert get_rules(request) == ["company/database", "engineering"]
    assert request.statement.document["baselines"][0]["only_matching_rules"] is True


def test_baseline_without_the_field_keeps_its_rules_and_statement(team):
    activate(only_matching_rules=None)
    request = team.request(edit_readme(team, "ann", "ben", "cai"))
    assert (get_rules(request), request.state) == (["company/database", "engineering"], "blocked")
    assert request.statement.document["baselines"][0].keys() == {"name", "version", "digest"}


@pytest.mark.parametrize(
    ("setting", "state"), [({}, "awaiting_approval"), ({"unknown_authors": "block"}, "blocked")]
)
def test_project_cannot_allow_an_unknown_author_of_a_matching_change(setting, state):
    team = MixedTeam(
        approvals=[], separation_of_duties={"unknown_authors": "allow"}, protected=False
    )
    activate(publish(separation_of_duties=setting))
    request = team.request(team.build("stranger"))
    assert request.state == state
    assert state == "blocked" or team.approve(request, team.otto) == "awaiting_approval"


def test_rollback_without_approval_keeps_its_limits():
    team = MixedTeam(rollback={"approvals": []})
    first = team.deploy(team.change("app.py"))
    second = team.deploy(team.change("app.py"))
    activate()
    team.ship(team.roll_back(first, by=team.ben))
    assert get_rules(team.roll_back(second, by=team.ben)) == ["engineering"]


def test_adding_the_field_needs_a_second_person_and_removing_it_does_not(team):
    version = activate(only_matching_rules=False).policy_version
    change = proposed(lambda: activate(version))
    assert "only matching rules" in {
        row["field"] for row in change.diff if row["before"] != row["after"]
    }
    approve_config_change(change, by=make_editor("erin"))
    assert activate(version, only_matching_rules=None).only_matching_rules
    assert not activate(version, only_matching_rules=False).only_matching_rules


def test_narrowing_a_condition_needs_a_second_person(team):
    activate()
    activate(publish(DATABASE | {"when": {"paths": ["migrations/**", "schema/**"]}}))
    proposed(lambda: activate(publish(DATABASE | {"when": {"paths": ["schema/**"]}})))


def test_form_preselects_the_field_only_for_a_new_baseline(team):
    browser, url = team.browser(team.admin), reverse("releases:baseline-edit")
    assert browser.get(url).context["form"]["only_matching_rules"].value() is True
    version = activate(only_matching_rules=False).policy_version
    assert (
        browser.get(url, {"policy": "company"}).context["form"]["only_matching_rules"].value()
        is False
    )
    page = browser.get(url, {"policy_version": version.pk, "only_matching_rules": "on"}).text
    assert "turns off cross review" not in page and WARNING not in page


def test_strict_baseline_warns_in_the_browser(team):
    url = f"{reverse('releases:baseline-edit')}?policy_version={publish().pk}"
    browser = team.browser(team.admin)
    assert WARNING in browser.get(url).text
    assert WARNING in browser.post(url, follow=True).text
    assert BaselinePolicy.objects.active().exists()


def test_strict_baseline_warns_in_the_api(team):
    publish()
    client, body = create_api_client(team.admin), {"policy": "company", "version": 1}
    replay = client.post(f"{API}company/replay/", {"version": 1}, format="json").json()
    created = client.post(API, body, format="json").json()
    assert created["only_matching_rules"] is False
    assert created["warnings"] == replay["warnings"] and WARNING in created["warnings"][0]
    limited = client.post(API, body | {"only_matching_rules": True}, format="json")
    assert limited.status_code == 202 and limited.json()["warnings"] == [UNMATCHED]


def test_baseline_warning_names_no_hidden_project(team):
    publish()
    body = {"policy": "company", "version": 1}
    assert (
        create_api_client(make_editor("erin")).post(API, body, format="json").json()["warnings"]
        == []
    )


@pytest.mark.parametrize(("gates", "status"), [(SMALL_TEAM["gates"], 200), ([], 202)])
def test_strict_policy_warns_whether_or_not_it_needs_a_review(team, gates, status):
    strict = {"approvals": [ENGINEERING, DATABASE], "separation_of_duties": {}, "gates": gates}
    version = factories.policy("strict", SMALL_TEAM | strict)
    response = create_api_client(team.ann).put(
        POLICY_API, {"policy": "strict", "version": 1}, format="json"
    )
    assert response.status_code == status
    assert WARNING in response.json()["warnings"][0]
    page = team.browser(team.ann).post(
        "/projects/orders/environments/production/policy/",
        {"policy_version": version.pk},
        follow=True,
    )
    assert WARNING in page.text


def test_cross_review_with_enough_people_has_no_warning(team):
    factories.policy("lenient", SMALL_TEAM | {"approvals": [ENGINEERING, DATABASE]})
    response = create_api_client(team.ann).put(
        POLICY_API, {"policy": "lenient", "version": 1}, format="json"
    )
    assert (response.status_code, response.json()["warnings"]) == (200, [UNMATCHED])
