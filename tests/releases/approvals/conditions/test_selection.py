"""Approval rules with `when` apply to what differs from the deployed state."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from releases.actions.activate_baseline import activate_baseline
from releases.policy.document import Policy
from releases.policy.document.conditions import RuleCondition
from releases.policy.document.validate import validate
from releases.simulation.policy_replay import replay_policy
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.releases.approvals.conditions.scenario import (
    DATABASE,
    ENGINEERING,
    SMALL_TEAM,
    MixedTeam,
    get_rules,
    rule,
)
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    """Tested changes deploy by themselves, unless they have a migration."""
    team = MixedTeam(approvals=[ENGINEERING, DATABASE], standard={"checked_by": ["tests"]})
    team.running = team.change("app.py")
    team.first = team.deploy(team.running)
    return team


@pytest.mark.reasons("rule_condition")
def test_migration_in_a_skipped_build_stops_a_standard_change(team):
    assert get_rules(team.first) == ["engineering", "database"]
    assert get_rules(team.deploy(team.change("app.py"))) == []
    team.change("migrations/<b>2.sql")
    request = team.request(team.change("app.py"))
    assert (get_rules(request), request.waiting_for) == (["database"], [team.otto.pk])
    assert request.statement.document["standard"]["result"] is False
    assert "migrations" not in str(request.statement.document)
    reason = "Database is required because it changes migrations/&lt;b&gt;2.sql."
    assert team.read(request, team.otto).count(reason) == 1
    assert reason in team.read(team.ship(request), team.otto)


@pytest.mark.parametrize("cause", ["older client", "claim", "skipped claim", "other base"])
def test_unknown_paths_count_as_changed(team, cause):
    if cause == "skipped claim":
        team.change("app.py", by=team.ben)
    fields = {
        "older client": {"changed_paths": None},
        "claim": {"by": team.ben},
        "other base": {"authors_since": "f" * 40},
    }
    request = team.request(team.change("app.py", **fields.get(cause, {})))
    assert (
        request.rules[-1]["reason"]
        == "Database is required because the changed files of the container image api are unknown."
    )


def test_migration_that_changes_no_digest_counts(team):
    request = team.request(team.change("migrations/2.sql", digest=team.running.digest))
    assert "database" in get_rules(request)


def test_new_label_by_a_person_hides_no_migration(team):
    built = team.change("migrations/2.sql")
    claim = team.change(digest=built.digest, authors_since=team.running.commit, by=team.ben)
    assert "database" in get_rules(team.request(claim))


def test_hotfix_that_removes_a_migration_counts(team):
    team.deploy(team.change("migrations/2.sql"))
    request = team.request(team.change("app.py", authors_since=team.running.commit))
    assert "migrations/2.sql" in request.rules[-1]["reason"]


def test_retraining_asks_no_database_owner(team):
    assert get_rules(team.request(team.running, team.train())) == ["engineering"]


@pytest.mark.parametrize(
    ("path", "is_crossed"),
    [
        pytest.param("migrations/2.sql", True, marks=pytest.mark.reasons("guarded_paths")),
        ("app.py", False),
    ],
)
def test_rollback_keeps_its_rules_and_warns(team, path, is_crossed):
    team.deploy(team.change(path))
    url, warning = (
        "/projects/orders/environments/production/",
        "It crosses changes to migrations/2.sql",
    )
    assert (warning in team.browser(team.ann).get(url).text) == is_crossed
    request = team.roll_back(team.first, by=team.ben)
    assert get_rules(request) == ["rollback"]
    assert (warning in str(request.risks)) == is_crossed
    team.ship(request)


@pytest.mark.reasons("uncovered_change")
def test_all_rules_apply_to_what_no_rule_covers():
    team = MixedTeam(
        approvals=[
            rule("risk", kinds=["model"]),
            rule("security", paths=["web/**"]),
            rule("developer", artifacts=["work*"]),
        ]
    )
    everyone = ["risk", "security", "developer"]
    first = team.deploy(team.change(), team.change(artifact="worker"))
    assert get_rules(team.deploy(team.change("web/index.html"))) == ["security"]
    assert get_rules(team.deploy(team.change("a.py", artifact="worker"))) == ["developer"]
    last = team.deploy(version := team.change("web/index.html", "app.py"))
    assert get_rules(first) == get_rules(last) == everyone
    assert last.rules[0]["reason"] == "No rule covers the container image api, so all rules apply."
    assert get_rules(team.request(version)) == everyone
    assert get_rules(team.request(version, team.train())) == ["risk"]


def test_named_gate_matches_unless_it_passed_or_its_item_is_unchanged():
    gate = SMALL_TEAM["gates"][0] | {"on_fail": "warn"}
    team = MixedTeam(gates=[gate], approvals=[ENGINEERING, rule("security", gates=["tests"])])
    assert get_rules(team.deploy(team.change())) == ["engineering"]
    assert get_rules(team.deploy(failed := team.change(report=FAILED))) == [
        "engineering",
        "security",
    ]
    assert get_rules(team.deploy(failed, team.change(artifact="worker"))) == ["engineering"]
    assert get_rules(team.request(team.change(report=None))) == ["engineering", "security"]


def test_baseline_has_its_own_coverage_and_shares_approvers():
    team = MixedTeam(approvals=[ENGINEERING, rule("risk", kinds=["model"])])
    document = SMALL_TEAM | {
        "approvals": [rule("risk", artifacts=["churn"]), rule("security", gates=["tests"])]
    }
    activate_baseline(factories.policy("company", document), by=team.admin)
    assert get_rules(team.request(team.train())) == ["company/risk", "engineering"]
    assert get_rules(team.request(team.change())) == [
        "company/risk",
        "company/security",
        "engineering",
    ]


@pytest.mark.parametrize(
    ("pattern", "matching", "other"),
    [
        ("migrations/**", "migrations/a/b.sql", "app/migrations/b.sql"),
        ("**/migrations/**", "migrations/b.sql", "app/migrations.py"),
        ("migrations/", "app/migrations/b.sql", "old_migrations/b.sql"),
        ("/Dockerfile", "Dockerfile", "web/Dockerfile"),
        ("./db/*.sql", "db/.a.sql", "db/old/a.sql"),
        ("*.tf", "infra/a b.tf", "a.tfvars"),
        ("app/[id]/**", "app/[id]/page.tsx", "app/x/page.tsx"),
        ("donn\u00e9es/**", "donne\u0301es/a", "donnees/a"),
        ("db/migrations/*.sql", "db/", "vendor/"),
    ],
)
def test_path_patterns(pattern, matching, other):
    condition = RuleCondition(paths=(pattern,))
    assert (condition.matches_path(matching), condition.matches_path(other)) == (True, False)


@pytest.mark.parametrize(
    ("when", "message"),
    [
        ({}, "Specify kinds, artifacts, paths or gates"),
        ({"gates": ["test"]}, "no gate named test."),
        ({"path": ["a"]}, "did you mean paths?"),
        *(
            ({"paths": [path]}, "not a valid path")
            for path in ("!a", "a\\b", "*.{a,b}", "../a", "/", "db/**.sql")
        ),
    ],
)
def test_invalid_condition_is_rejected(when, message):
    document = SMALL_TEAM | {
        "approvals": [rule("risk") | {"when": when}],
        "rollback": {"approvals": []},
    }
    [problem] = validate(document, known_roles=["risk"])
    assert message in problem.sentence


def test_replay_counts_the_changes_that_a_condition_would_have_matched(
    team, django_assert_max_num_queries
):
    rules = [ENGINEERING, rule("security", paths=["auth/**"]), rule("risk", kinds=["model"])]
    policy = Policy.from_document(SMALL_TEAM | {"approvals": rules})
    team.deploy(team.change("auth/login.py"), model := team.train())
    team.deploy(team.change("app.py"))
    with CaptureQueriesContext(connection) as few:
        replay_policy(policy, team.production)
    for _ in range(2):
        team.deploy(team.change("app.py"), model)
    with django_assert_max_num_queries(len(few)):
        result = replay_policy(policy, team.production)
    assert {name: usage.asked for name, usage in result.rules.items()} == {
        "engineering": 5,
        "security": 2,
        "risk": 1,
    }


@pytest.mark.parametrize("subject", ["new label", "deployed version", "release"])
def test_new_report_about_a_deployed_digest_matches_a_named_gate(subject):
    gate = SMALL_TEAM["gates"][0] | {"on_fail": "warn"}
    team = MixedTeam(gates=[gate], approvals=[ENGINEERING, rule("security", gates=["tests"])])
    team.deploy(version := team.change())
    if subject == "new label":
        version = team.change("main.tf", digest=version.digest, report=None)
    request = team.request(version)
    team.upload(request.release if subject == "release" else version, FAILED)
    assert get_rules(team.refresh(request)) == ["engineering", "security"]
