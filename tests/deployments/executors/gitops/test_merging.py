"""Gatehouse merges its own pull requests on simulated GitHub and GitLab. See test_gitea.py for a real one."""

import pytest
from django.db import connection
from django.utils import timezone

from deployments.errors import InvalidTarget
from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.live_state.rollback import roll_back
from releases.actions.add_quarantine import add_quarantine
from releases.actions.lock_environment import lock_environment
from releases.actions.remove_period import remove_calendar_period
from releases.api.change_request_queries import fetch_request_status
from releases.api.verdict import Verdict
from releases.changes.list_rows import get_change_request_url
from tests import factories
from tests.deployments.executors.gitops.scenario import freeze, pass_deadline, turn, use_repository
from tests.deployments.stop.support import stop
from tests.support.git_repository import DEPLOYMENT

both_providers = pytest.mark.parametrize("provider", ["github", "gitlab"])


@pytest.fixture
def provider():
    return "github"


@pytest.fixture
def target(scenario, forge, provider):
    forge.rules.may_bypass = True
    return use_repository(scenario, forge.url, pull_requests=provider, merge_pull_requests=True)


@pytest.fixture
def waiting(scenario, forge, target):
    """A request whose pull request could be merged in the next turn."""
    forge.rules.problem = "checking"
    request = scenario.request()
    assert turn(request).state == "running"
    forge.rules.problem = ""
    return request


def get_message(request):
    return turn(request).steps.get(verb="apply").sentence


def is_unchanged(forge):
    return forge.repository.read("plain/api.yaml") == DEPLOYMENT


@both_providers
def test_release_and_rollback_are_merged(scenario, forge, target):
    first, second = scenario.version(), scenario.version()
    for version in (first, second):
        assert turn(scenario.request(version)).state == "succeeded"
        assert version.digest in forge.repository.read("plain/api.yaml")
    rollback = roll_back(scenario.staging, reason="Errors.", by=factories.person("priya"))
    assert turn(scenario.complete_dry_run(rollback.number)).state == "succeeded"
    assert first.digest in forge.repository.read("plain/api.yaml")
    assert [merge["sha"] for merge in forge.rules.merges] == [pull.head for pull in forge.pulls]
    assert forge.repository.git("branch", "--format=%(refname:short)") == "main\n"


@both_providers
@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({"required_checks": ["lint"]}, "waits for required checks"),
        ({"required_reviews": 1}, "A reviewer of the repository must approve"),
        ({"problem": "conflict"}, "a conflict to be resolved"),
        ({"problem": "behind"}, "its branch to be up to date"),
        ({"problem": "draft"}, "mark it as ready"),
        ({"problem": "conversation"}, "a rule of the repository"),
        ({"may_merge": False}, "allow the token's account to merge"),
        ({"has_queue": True}, "neither joins nor skips a merge queue"),
    ],
)
def test_protection_is_not_bypassed(scenario, forge, target, rules, expected):
    original = dict(vars(forge.rules))
    vars(forge.rules).update(rules)
    request = scenario.request()
    assert expected in get_message(request)
    assert is_unchanged(forge)
    vars(forge.rules).update(original)
    assert turn(request).state == "succeeded"


@pytest.mark.parametrize("is_ruleset", [True, False])
def test_required_checks_apply_to_an_exempt_token(scenario, forge, target, is_ruleset):
    rules = forge.rules
    rules.is_exempt, rules.is_ruleset, rules.required_checks = True, is_ruleset, ["lint", "test"]
    rules.check_runs = {"lint": None, "optional": "FAILURE"}
    request = scenario.request()
    assert "required checks (lint, test)" in get_message(request)
    rules.check_runs |= {"lint": "SUCCESS", "test": "SUCCESS"}
    assert turn(request).state == "succeeded"


def test_ruleset_decides_the_reviews_and_the_method(scenario, forge, target):
    rules = forge.rules
    rules.is_exempt, rules.is_ruleset, rules.required_reviews = True, True, 1
    rules.methods = ("merge",)
    request = scenario.request()
    assert "waits for a review" in get_message(request)
    rules.approvals = 1
    assert turn(request).state == "succeeded"


def test_token_that_cannot_read_check_runs_follows_the_merge_state(scenario, forge, target):
    rules = forge.rules
    rules.reads_check_runs, rules.required_checks = False, ["lint"]
    rules.check_runs = {"lint": "FAILURE"}
    request = scenario.request()
    assert "such as a check" in get_message(request)
    rules.check_runs = {"lint": "SUCCESS"}
    assert turn(request).state == "succeeded"


@both_providers
@pytest.mark.parametrize("method", ["squash", "rebase"])
def test_only_allowed_method_is_used(scenario, forge, target, method):
    forge.rules.methods = (method,)
    assert turn(scenario.request()).state == "succeeded"


def test_page_and_timeout_name_the_obstacle(scenario, forge, waiting, client):
    forge.rules.required_reviews = 1
    turn(waiting)
    client.force_login(scenario.oskar)
    page = client.get(get_change_request_url(waiting.number)).text
    assert "Waiting to merge" in page
    assert "waits for a review" in page
    pass_deadline(waiting)
    assert "waits for a review" in turn(waiting).reason
    assert forge.pulls[0].state == "closed"


@both_providers
@pytest.mark.parametrize("problem", ["behind", "conflict"])
def test_outdated_pull_request_is_updated_once(forge, waiting, problem):
    other = forge.repository.commit({"README.md": "Another environment\n"})
    forge.rules.problem = problem
    assert "was updated" in get_message(waiting)
    head = forge.get_head(forge.pulls[0])
    assert forge.repository.git("rev-parse", f"{head}^").strip() == other
    assert "waits for" in get_message(waiting)  # the provider has not noticed yet
    forge.rules.problem = ""
    assert turn(waiting).state == "succeeded"
    assert [merge["sha"] for merge in forge.rules.merges] == [head]


@pytest.mark.parametrize("provider", ["gitlab"])
def test_own_status_does_not_stand_in_for_a_pipeline_that_is_starting(forge, waiting):
    head, now = forge.pulls[0].head, timezone.now().isoformat()
    forge.pipeline = {"id": 1, "sha": head, "source": "external", "created_at": now}
    assert "may still start" in get_message(waiting)
    forge.pipeline["created_at"] = "2020-01-01T00:00:00.000Z"
    assert turn(waiting).state == "succeeded"


def test_connection_test_rejects_a_branch_that_only_a_bypass_updates(forge, target):
    forge.rules.restricts_updates = True
    with pytest.raises(PermanentError, match="restricts updates"):
        get_executor(target).test(target)


def test_freeze_delays_the_merge(scenario, forge, waiting):
    period = freeze(scenario)
    assert "Year end" in get_message(waiting)
    assert is_unchanged(forge)
    status = fetch_request_status(waiting.number, caller=factories.person("priya"))
    assert "Year end" in str(Verdict(status).body)
    remove_calendar_period(period, reason="Over.", by=factories.person("priya"))
    assert turn(waiting).state == "succeeded"


@pytest.mark.parametrize("cause", ["lock", "quarantine", "stop", "commit"])
def test_merge_is_prevented(scenario, forge, waiting, cause):
    if cause == "lock":
        lock_environment(scenario.staging, reason="Incident.", by=factories.person("priya"))
    elif cause == "quarantine":
        add_quarantine(waiting.release, reason="Malware.", by=factories.admin())
    elif cause == "stop":
        stop(waiting)
    else:
        forge.repository.commit({"README.md": "Extra\n"}, forge.pulls[0].branch)
    assert turn(waiting).state == ("running" if cause == "lock" else "failed")
    assert forge.rules.merges == []


@pytest.mark.django_db(transaction=True)
def test_freeze_that_starts_while_the_rules_are_read_prevents_the_merge(scenario, forge, waiting):
    def start_freeze():
        freeze(scenario)
        connection.close()

    forge.hooks["POST graphql"] = start_freeze
    assert "Year end" in get_message(waiting)
    assert (forge.rules.merges, forge.status) == ([], "pending")


@both_providers
def test_commit_that_races_with_the_merge_is_not_merged(forge, waiting):
    def push():
        forge.repository.commit({"README.md": "Extra\n"}, forge.pulls[0].branch)

    forge.hooks["PUT merge"] = push
    assert turn(waiting).state == "running"
    assert "was edited" in turn(waiting).reason
    assert is_unchanged(forge)


def test_pull_request_that_moves_to_another_branch_is_not_merged(forge, waiting):
    forge.hooks["POST graphql"] = lambda: setattr(forge.pulls[0], "base", "production")
    turn(waiting)
    assert "was moved to branch production" in turn(waiting).reason
    assert forge.rules.merges == []


@both_providers
def test_lost_response_merges_once(scenario, forge, waiting):
    forge.lost = "PUT merge"
    assert turn(waiting).tries == 1
    freeze(scenario)
    deployment = turn(waiting)
    assert deployment.state == "succeeded"
    assert deployment.steps.get(verb="apply").record["landed"] == forge.repository.tip()
    assert len(forge.rules.merges) == 1


def test_request_that_never_arrived_needs_clearance_again(scenario, forge, waiting):
    forge.hooks["PUT merge"] = lambda: 502
    assert turn(waiting).tries == 1
    freeze(scenario)
    assert "Year end" in get_message(waiting)
    assert is_unchanged(forge)


@both_providers
def test_revert_is_merged(forge, waiting):
    forge.lost = "PUT merge"
    turn(waiting)
    stop(waiting)
    assert turn(waiting).state == "failed"
    assert [pull.state for pull in forge.pulls] == ["merged", "merged"]
    assert is_unchanged(forge)


@both_providers
def test_connection_test_rejects_a_merge_queue(forge, target):
    get_executor(target).test(target)
    forge.rules.has_queue = True
    with pytest.raises(PermanentError, match="merge queue"):
        get_executor(target).test(target)


def test_option_is_in_the_statement_only_when_set(scenario, forge, target):
    executor = get_executor(target)
    manual = use_repository(scenario, forge.url, pull_requests="github", merge_pull_requests=False)
    assert executor.signed(target) == executor.signed(manual) | {"merge_pull_requests": True}
    assert "merge_pull_requests" not in executor.signed(manual) | manual.options
    assert executor.destinations(target) == executor.destinations(manual)


def test_option_needs_pull_requests(scenario, forge):
    with pytest.raises(InvalidTarget, match="Select where to open pull requests"):
        use_repository(scenario, forge.url, merge_pull_requests=True)
