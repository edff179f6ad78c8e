"""Separation of duties excludes the authors of every version that is new to the environment."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.actions.add_authors import add_authors
from catalog.actions.add_identity import add_identity
from catalog.errors import Conflict, InvalidInput, NotPermitted
from catalog.models import ArtifactVersion
from catalog.models.artifact import NULL_COMMIT
from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.approvals.statement import compute_statement_digest
from releases.errors import SelfApproval
from releases.models import Statement
from tests import factories
from tests.deployments.scenario import run
from tests.support.cached_fixtures import cached_fixture

ENGINEERING = {
    "name": "engineering", "title": "Engineering",
    "roles": ["developer", "security", "release-manager"], "required": 1,
}  # fmt: skip
BLOCK = {"unknown_authors": "block"}


@cached_fixture
def governed(cached_scenario):
    """Manual environments that need one engineer's approval. ``dana`` and ``tom`` are developers."""
    factories.member("omar", cached_scenario.project, "operator")
    factories.member("dana", cached_scenario.project, "developer")
    cached_scenario.set_executor("manual")
    cached_scenario.set_executor("manual", cached_scenario.production)
    cached_scenario.policy("one-engineer", approvals=[ENGINEERING])
    return cached_scenario


def authors_named(*names):
    return [{"name": name.title(), "email": f"{name}@example.com"} for name in names]


def approve_as(request, name):
    request.refresh_from_db()
    digest = request.statement.digest
    approve(request.number, statement_digest=digest, by=factories.person(name))
    request.refresh_from_db()
    return request


def deploy(scenario, version, environment=None):
    request = approve_as(scenario.submit(version, environment=environment), "sofia")
    submit_manual_result(
        run(request).pk, result="succeeded", comment="done", by=factories.person("omar")
    )
    return version


@pytest.mark.reasons("manual_version")
def test_author_of_skipped_version_cannot_approve(
    governed,
):
    deploy(governed, governed.version(version="1.0"), governed.production)
    deploy(governed, governed.version(version="1.1", authors=authors_named("dana")))
    request = governed.submit(governed.version(version="1.2"), environment=governed.production)
    with pytest.raises(
        SelfApproval,
        match=r"authored a commit in payments-api 1\.1 \(an included earlier version\)",
    ):
        approve_as(request, "dana")
    assert approve_as(request, "tom").state == "queued"


def test_author_of_already_deployed_version_can_approve(governed):
    deploy(
        governed,
        governed.version(version="1.0", authors=authors_named("dana")),
        governed.production,
    )
    request = governed.submit(governed.version(version="1.1"), environment=governed.production)
    assert approve_as(request, "dana").state == "queued"


def test_all_earlier_authors_are_excluded_in_empty_environment(governed):
    deploy(governed, governed.version(version="1.0", authors=authors_named("dana")))
    request = governed.submit(governed.version(version="1.1"), environment=governed.production)
    with pytest.raises(SelfApproval):
        approve_as(request, "dana")


def test_author_of_rolled_back_version_cannot_approve(governed):
    old = deploy(governed, governed.version(version="1.0"))
    deploy(governed, governed.version(version="1.1", authors=authors_named("dana")))
    deploy(governed, old)
    with pytest.raises(SelfApproval):
        approve_as(governed.submit(governed.version(version="1.2")), "dana")


def test_hotfix_from_older_branch_does_not_hide_skipped_authors(governed):
    """Hotfix 1.2 branches from 1.0. Version 1.1 was skipped and is included in 1.3."""
    commits = {
        name: f"{number}" * 40 for number, name in enumerate(("1.0", "1.1", "1.2", "1.3"), start=1)
    }
    deploy(governed, governed.version(version="1.0", commit=commits["1.0"]), governed.production)
    governed.version(
        version="1.1",
        commit=commits["1.1"],
        authors_since=commits["1.0"],
        authors=authors_named("dana"),
    )
    hotfix = governed.version(version="1.2", commit=commits["1.2"], authors_since=commits["1.0"])
    deploy(governed, hotfix, governed.production)
    last = governed.version(version="1.3", commit=commits["1.3"], authors_since=commits["1.1"])
    with pytest.raises(SelfApproval, match=r"payments-api 1\.1 \(an included earlier version\)"):
        approve_as(governed.submit(last, environment=governed.production), "dana")


def test_author_of_skipped_model_can_approve_next_model(governed):
    governed.model(authors=authors_named("dana"), by=factories.person("tom"))
    request = governed.submit(governed.model())
    assert approve_as(request, "dana").state == "queued"


def test_skipped_version_without_authors_blocks_request(governed):
    governed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    factories.person("wanda")
    governed.version(version="1.1", authors=[])
    request = governed.submit(governed.version(version="1.2"))
    assert request.state == "blocked"
    assert "payments-api 1.1 (an included earlier version) lists no author" in request.blocking[0]


@pytest.mark.parametrize(
    "author",
    [
        {"name": "Dana", "email": "<dana@example.com>"},
        {"name": "Dana", "email": " Dana Doe <Dana@Example.com> "},
        {"name": "Dana Doe <mailto:dana@example.com>"},
        {"name": "Dana", "email": "1234+danadoe@users.noreply.github.com"},
        {"name": "Dana", "email": "danadoe@users.noreply.github.com"},
        {"name": "Dana", "email": "77-DanaDoe@users.noreply.gitlab.com"},
    ],
)
def test_author_is_matched_in_git_and_noreply_formats(governed, author):
    add_identity(factories.person("dana"), kind="scm_login", value="DanaDoe", by=factories.admin())
    with pytest.raises(SelfApproval):
        approve_as(governed.submit(governed.version(authors=[author])), "dana")


@pytest.mark.reasons("only_bots")
def test_bot_email_can_belong_to_service_account(governed):
    governed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    version = governed.version(authors=[{"name": "GitHub", "email": "noreply@github.com"}])
    request = governed.submit(version)
    assert "noreply@github.com" in request.blocking[0]
    service_account = factories.service_account(governed.project, "merges").user
    add_identity(service_account, kind="email", value="noreply@github.com", by=factories.admin())
    assert reevaluate(request.number, by=request.requested_by).state == "awaiting_approval"


def test_adding_authors_is_audited_and_excludes_them_from_approving(governed):
    governed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    version = governed.version(authors=[])
    request = governed.submit(version)
    assert request.state == "blocked"
    priya = factories.person("priya")
    add_authors(version, authors=authors_named("dana"), by=priya)
    request = reevaluate(request.number, by=request.requested_by)
    assert request.state == "awaiting_approval"
    with pytest.raises(SelfApproval, match="authored a commit"):
        approve_as(request, "dana")
    excluded = {entry["username"]: entry["why"] for entry in request.rules[0]["excluded"]}
    assert (
        "declared the authors" in excluded["priya"] or "requested this change" in excluded["priya"]
    )
    [event] = attach_descriptions(Event.objects.filter(type="catalog.authors_added"))
    assert event.sentence == f"Priya Raman added authors to {version}: Dana dana@example.com."


def test_authors_since_covers_all_skipped_versions(governed):
    """Authors of skipped versions do not have to be added one version at a time."""
    governed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    factories.person("wanda")
    for _ in range(3):
        governed.version(authors=[])
    request = governed.submit(last := governed.version())
    assert request.state == "blocked"
    add_authors(
        last, authors=authors_named("dana"), authors_since=NULL_COMMIT, by=factories.person("priya")
    )
    assert reevaluate(request.number, by=request.requested_by).state == "awaiting_approval"


def test_adding_authors_requires_permission_and_new_author(governed):
    version = governed.version(authors=authors_named("dana"))
    with pytest.raises(NotPermitted):
        add_authors(version, authors=authors_named("tom"), by=factories.person("vera"))
    with pytest.raises(InvalidInput, match="already lists all of these authors"):
        add_authors(version, authors=authors_named("dana"), by=factories.person("priya"))


def test_registering_again_with_new_authors_explains_how_to_add_them(governed):
    version = governed.version(version="1.1", authors=authors_named("dana", "tom"))
    assert governed.version(version="1.1", authors=authors_named("tom")) == version
    with pytest.raises(Conflict, match="Add them on the version's page"):
        governed.version(version="1.1", authors=authors_named("dana", "sofia"))


def test_approvals_on_legacy_statement_stay_valid(governed):
    """Old statements do not record deployed versions, but new approvals follow the current rules."""
    governed.policy("two", approvals=[{**ENGINEERING, "required": 2}])
    skipped = governed.version(version="1.1")
    request = governed.submit(governed.version(version="1.2"))
    approve_as(request, "dana")
    document = {k: v for k, v in request.statement.document.items() if k != "running"}
    Statement.objects.filter(pk=request.statement_id).update(
        document=document, digest=compute_statement_digest(document)
    )
    ArtifactVersion.objects.filter(pk=skipped.pk).update(authors=authors_named("dana", "tom"))
    request = reevaluate(request.number, by=request.requested_by)
    assert request.approvals.filter(voided_at=None).count() == 1
    with pytest.raises(SelfApproval):
        approve_as(request, "tom")


def test_query_count_is_independent_of_skipped_versions(governed):
    request = governed.submit(governed.version())
    counts = []
    for _ in range(2):
        for _ in range(4):
            governed.version(authors=authors_named("dana", "tom"))
        request = governed.submit(governed.version(), environment=governed.production)
        with CaptureQueriesContext(connection) as queries:
            reevaluate(request.number, by=request.requested_by)
        counts.append(len(queries))
    assert counts[0] == counts[1]
