"""Nobody signs their own work: everybody counts who wrote what is new in that environment."""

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

ENGINEERING = {
    "name": "engineering", "title": "Engineering",
    "roles": ["developer", "security", "release-manager"], "required": 1,
}  # fmt: skip
BLOCK = {"unknown_authors": "block"}


@pytest.fixture
def signed(ground):
    """Both environments by hand; one engineer signs. ``dana`` and ``tom`` write, and are developers."""
    factories.member("omar", ground.project, "operator")
    factories.member("dana", ground.project, "developer")
    ground.reached_by("manual")
    ground.reached_by("manual", ground.production)
    ground.policy("one-engineer", approvals=[ENGINEERING])
    return ground


def by(*names):
    return [{"name": name.title(), "email": f"{name}@example.com"} for name in names]


def sign(request, name):
    request.refresh_from_db()
    digest = request.statement.digest
    approve(request.number, statement_digest=digest, by=factories.person(name))
    request.refresh_from_db()
    return request


def arrives(ground, version, environment=None):
    request = sign(ground.asked(version, environment=environment), "sofia")
    submit_manual_result(
        run(request).pk, result="succeeded", comment="done", by=factories.person("omar")
    )
    return version


def test_who_wrote_a_release_that_was_skipped_there_may_not_sign_its_first_way_to_production(
    signed,
):
    arrives(signed, signed.version(version="1.0"), signed.production)
    arrives(signed, signed.version(version="1.1", authors=by("dana")))
    request = signed.asked(signed.version(version="1.2"), environment=signed.production)
    with pytest.raises(
        SelfApproval, match=r"wrote a commit of payments-api 1\.1, which comes along"
    ):
        sign(request, "dana")
    assert sign(request, "tom").state == "queued"


def test_what_ran_there_before_is_nobodys_new_work(signed):
    arrives(signed, signed.version(version="1.0", authors=by("dana")), signed.production)
    request = signed.asked(signed.version(version="1.1"), environment=signed.production)
    assert sign(request, "dana").state == "queued"


def test_where_nothing_runs_everybody_who_ever_wrote_it_counts(signed):
    arrives(signed, signed.version(version="1.0", authors=by("dana")))
    request = signed.asked(signed.version(version="1.1"), environment=signed.production)
    with pytest.raises(SelfApproval):
        sign(request, "dana")


def test_after_a_rollback_the_work_that_was_taken_back_is_new_again(signed):
    old = arrives(signed, signed.version(version="1.0"))
    arrives(signed, signed.version(version="1.1", authors=by("dana")))
    arrives(signed, old)
    with pytest.raises(SelfApproval):
        sign(signed.asked(signed.version(version="1.2")), "dana")


def test_a_hotfix_from_an_older_line_does_not_hide_who_wrote_what_it_lacks(signed):
    """The hotfix 1.2 was made from 1.0; 1.1 was skipped, and comes with 1.3."""
    at = {
        name: f"{number}" * 40 for number, name in enumerate(("1.0", "1.1", "1.2", "1.3"), start=1)
    }
    arrives(signed, signed.version(version="1.0", commit=at["1.0"]), signed.production)
    signed.version(version="1.1", commit=at["1.1"], authors_since=at["1.0"], authors=by("dana"))
    hotfix = signed.version(version="1.2", commit=at["1.2"], authors_since=at["1.0"])
    arrives(signed, hotfix, signed.production)
    last = signed.version(version="1.3", commit=at["1.3"], authors_since=at["1.1"])
    with pytest.raises(SelfApproval, match=r"payments-api 1\.1, which comes along"):
        sign(signed.asked(last, environment=signed.production), "dana")


def test_a_model_that_was_skipped_is_no_part_of_the_next_one(signed):
    signed.model(authors=by("dana"), by=factories.person("tom"))
    request = signed.asked(signed.model())
    assert sign(request, "dana").state == "queued"


def test_a_skipped_version_without_authors_is_an_unknown_one(signed):
    signed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    factories.person("wanda")
    signed.version(version="1.1", authors=[])
    request = signed.asked(signed.version(version="1.2"))
    assert request.state == "blocked"
    assert "payments-api 1.1, which comes along, names no author" in request.blocking[0]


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
def test_an_author_is_found_however_git_and_its_hosts_write_them(signed, author):
    add_identity(factories.person("dana"), kind="scm_login", value="DanaDoe", by=factories.admin())
    with pytest.raises(SelfApproval):
        sign(signed.asked(signed.version(authors=[author])), "dana")


def test_a_bots_address_may_belong_to_a_service_account(signed):
    signed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    version = signed.version(authors=[{"name": "GitHub", "email": "noreply@github.com"}])
    request = signed.asked(version)
    assert "noreply@github.com" in request.blocking[0]
    machine = factories.service_account(signed.project, "merges").user
    add_identity(machine, kind="email", value="noreply@github.com", by=factories.admin())
    assert reevaluate(request.number, by=request.requested_by).state == "awaiting_approval"


def test_missing_authors_are_added_by_a_recorded_act_and_whoever_adds_them_may_not_sign(signed):
    signed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    version = signed.version(authors=[])
    request = signed.asked(version)
    assert request.state == "blocked"
    priya = factories.person("priya")
    add_authors(version, authors=by("dana"), by=priya)
    request = reevaluate(request.number, by=request.requested_by)
    assert request.state == "awaiting_approval"
    with pytest.raises(SelfApproval, match="wrote a commit"):
        sign(request, "dana")
    excluded = {each["username"]: each["why"] for each in request.rules[0]["excluded"]}
    assert "said who wrote" in excluded["priya"] or "asked for this change" in excluded["priya"]
    [event] = attach_descriptions(Event.objects.filter(type="catalog.authors_added"))
    assert event.sentence == f"Priya Raman said who else wrote {version}: Dana dana@example.com."


def test_one_act_can_name_everybody_since_what_runs_there(signed):
    """Ten skipped versions without authors need not be mended one by one."""
    signed.policy("strict", approvals=[ENGINEERING], separation_of_duties=BLOCK)
    factories.person("wanda")
    for _ in range(3):
        signed.version(authors=[])
    request = signed.asked(last := signed.version())
    assert request.state == "blocked"
    add_authors(last, authors=by("dana"), authors_since=NULL_COMMIT, by=factories.person("priya"))
    assert reevaluate(request.number, by=request.requested_by).state == "awaiting_approval"


def test_nobody_adds_authors_without_the_right_or_without_saying_anything(signed):
    version = signed.version(authors=by("dana"))
    with pytest.raises(NotPermitted):
        add_authors(version, authors=by("tom"), by=factories.person("vera"))
    with pytest.raises(InvalidInput, match="names all of them already"):
        add_authors(version, authors=by("dana"), by=factories.person("priya"))


def test_a_pipeline_that_runs_again_is_told_how_to_add_authors(signed):
    version = signed.version(version="1.1", authors=by("dana", "tom"))
    assert signed.version(version="1.1", authors=by("tom")) == version
    with pytest.raises(Conflict, match="Add them on its page"):
        signed.version(version="1.1", authors=by("dana", "sofia"))


def test_what_was_signed_before_skipped_releases_counted_goes_on_standing(signed):
    """A statement of old does not say what runs there; whoever signs now is asked by the rules of today."""
    signed.policy("two", approvals=[{**ENGINEERING, "required": 2}])
    skipped = signed.version(version="1.1")
    request = signed.asked(signed.version(version="1.2"))
    sign(request, "dana")
    document = {k: v for k, v in request.statement.document.items() if k != "running"}
    Statement.objects.filter(pk=request.statement_id).update(
        document=document, digest=compute_statement_digest(document)
    )
    ArtifactVersion.objects.filter(pk=skipped.pk).update(authors=by("dana", "tom"))
    request = reevaluate(request.number, by=request.requested_by)
    assert request.approvals.filter(voided_at=None).count() == 1
    with pytest.raises(SelfApproval):
        sign(request, "tom")


def test_finding_them_costs_the_same_queries_at_any_number_of_skipped_releases(signed):
    request = signed.asked(signed.version())
    counts = []
    for _ in range(2):
        for _ in range(4):
            signed.version(authors=by("dana", "tom"))
        request = signed.asked(signed.version(), environment=signed.production)
        with CaptureQueriesContext(connection) as queries:
            reevaluate(request.number, by=request.requested_by)
        counts.append(len(queries))
    assert counts[0] == counts[1]
