"""What "Independent" says about unknown authors, bots and skipped history, recorded or reconstructed."""

import pytest

from catalog.actions.add_authors import add_authors
from catalog.actions.add_identity import add_identity
from catalog.actions.remove_identity import remove_identity
from catalog.errors import InvalidInput
from catalog.models import User
from releases.contents.code_reviews import CommitOrigin
from releases.models import ChangeRecord, ChangeRequest, CommitLookup
from releases.records.corrections import record_commit_origins
from tests import factories
from tests.assurance.change_facts.comparison import store
from tests.assurance.change_report.report import PAGE, read_rows, run_check, store_as_version_0_5
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.team import Team, author

pytestmark = pytest.mark.django_db

RENOVATE = "bot@renovateapp.com"
TWO_APPROVALS = [{"name": "engineering", "roles": ["developer"], "required": 2}]
SKIPPED_HISTORY = {
    "since": {"authors_since": "a" * 40},
    "former author": {
        "starting_commit": "a" * 40,
        "earlier_authors": [author("former@example.org")],
        "other_commits": [],
    },
}


def ship(team, version, *approvers):
    request = team.request(version)
    assert team.approve(request, *approvers) == "queued"
    return team.ship(request)


def read_result():
    row = read_rows()[-1]
    return (
        row.independent,
        [item.code for item in row.exceptions],
        run_check("makers-did-not-sign").standing,
    )


def assert_result(*expected, note=""):
    for _ in range(2):
        assert read_result() == expected
        assert note in " ".join(read_rows()[-1].notes)
        store_as_version_0_5()


def test_two_people_stand_in_for_an_unknown_author():
    team = Team(size=2)
    ship(team, team.build("outsider@example.org"), team.ann, team.ben)

    assert_result("yes", [], "met", note="two people")
    assert run_check("authors-known").standing == "met"
    add_identity(team.ben, kind="email", value="outsider@example.org", by=team.admin)
    assert read_result() == ("yes", [], "met")


@pytest.mark.parametrize(
    "commits", [[RENOVATE], ["ben", RENOVATE], [f"{RENOVATE} ben"], ["deployer"]]
)
def test_bot_commit_deploys_on_one_approval_and_is_not_shown(commits):
    team = Team(protected=False)
    add_identity(team.ci, kind="email", value="deployer@example.com", by=team.admin)
    ship(team, team.build(*commits), team.cai)

    assert_result("unknown", [], "nothing", note="connect and confirm the repository")
    assert "confirm the repository" in run_check("makers-did-not-sign").not_shown[0].why
    assert (
        "/projects/orders/repositories/"
        in team.browser(team.admin).get(f"{PAGE}?tier=production").text
    )


def test_bot_commit_in_a_skipped_build_is_not_shown():
    team = Team()
    ship(team, team.build("ben"), team.cai)
    team.build(RENOVATE)
    ship(team, team.build("ben"), team.cai)

    assert_result("unknown", [], "nothing")


def test_bot_without_a_commit_list_is_not_shown():
    team = Team()
    ship(team, team.build(authors=[author(RENOVATE)], commit="c" * 40), team.cai)

    assert_result("unknown", [], "nothing")


def test_bot_as_co_author_and_change_without_commits_raise_no_doubt():
    team = Team()
    ship(team, team.build(f"ben {RENOVATE}"), team.cai)
    ship(team, team.build(artifact="data", authors=[author(RENOVATE)], commit=""), team.cai)

    assert_result("yes", [], "met")


def test_rollback_to_a_bot_commit_is_independent():
    team = Team()
    first = ship(team, team.build(RENOVATE), team.cai)
    ship(team, team.build("ben"), team.cai)
    team.ship(team.roll_back(first, by=team.cai))

    assert [row.independent for row in read_rows()] == ["unknown", "yes", "yes"]


@pytest.mark.parametrize("history", SKIPPED_HISTORY)
def test_skipped_history_is_not_shown_only_for_the_first_release(history):
    team = Team(protected=history != "since")  # protection would ask a second person
    ship(team, team.build("ben", **SKIPPED_HISTORY[history]), team.cai)

    assert_result("unknown", [], "nothing", note="first release")
    ship(team, team.build("ben"), team.cai)
    assert_result("yes", [], "nothing")


@pytest.mark.parametrize("history", SKIPPED_HISTORY)
def test_two_people_stand_in_for_skipped_history_and_bots(history):
    team = Team(approvals=TWO_APPROVALS)
    ship(team, team.build("ben", RENOVATE, **SKIPPED_HISTORY[history]), team.ann, team.cai)

    assert_result("yes", [], "met", note="two people")


@pytest.mark.parametrize(
    ("owner", "expected"),
    [
        ("ann", ("yes", [], "met")),
        ("cai", ("no", ["self_approved"], "exceptions")),
        ("ci", ("unknown", [], "nothing")),
    ],
)
@pytest.mark.parametrize("is_former", [True, False])
def test_linked_address_adds_a_dated_correction(is_former, owner, expected):
    team = Team(protected=False, separation_of_duties={"unknown_authors": "allow"})
    version = (
        team.build("ben", **SKIPPED_HISTORY["former author"])
        if is_former
        else team.build("former@example.org")
    )
    request = ship(team, version, team.cai)
    recorded = list(ChangeRecord.objects.values())

    identity = add_identity(
        getattr(team, owner), kind="email", value="Former@example.org", by=team.admin
    )

    assert read_result() == expected
    [correction] = read_rows()[0].corrections
    assert correction.startswith(
        f"Corrected on {request.record.corrections.get().recorded_at:%Y-%m-%d}"
    )
    assert "was linked to an account" in team.read(request, team.ann)
    remove_identity(identity, by=team.admin)
    assert (read_result(), read_rows()[0].corrections) == (expected, [correction])
    assert list(ChangeRecord.objects.values()) == recorded


def test_unverified_address_stays_unknown():
    team = Team(separation_of_duties={"unknown_authors": "allow"})
    zoe = User.objects.filter(pk=factories.person("zoe").pk)
    zoe.update(joined_by_copied_link=True, email="zoe@example.org")
    ship(team, team.build("zoe@example.org"), team.cai)

    assert_result("unknown", ["unknown_author"], "nothing")
    store()
    zoe.update(joined_by_copied_link=False)
    assert run_check("authors-known").standing == "met"


def test_added_author_is_a_statement_until_another_person_confirms_it():
    team = Team()
    skipped = team.build("ben")
    ship(team, team.build("ben"), team.cai)
    add_authors(skipped, authors=[author("zoe@example.org")], by=team.ben)
    store()

    add_authors(skipped, authors=[author("cai")], by=team.ann)

    assert_result("yes", [], "met")
    statement = f"{team.ann.display_name} named {team.cai.display_name} as an author"
    assert statement in " ".join(read_rows()[0].notes)
    assert statement in team.read(ChangeRequest.objects.get(), team.ben)
    with pytest.raises(InvalidInput):
        add_authors(skipped, authors=[author("cai")], by=team.ann)
    store()

    skipped.refresh_from_db()
    position = skipped.authors.index(author("cai"))
    url = f"/artifact-versions/{skipped.pk}/authors/confirm/"
    assert url in team.browser(team.ben).get(f"/artifact-versions/{skipped.pk}/").text
    assert team.browser(team.ben).post(url, {"position": position}).status_code == 302

    assert run_check("makers-did-not-sign").exceptions == 1
    assert "from yes to no" in read_rows()[0].corrections[-1]


@pytest.mark.parametrize("second", ["delegate", "colleague", "ci"])
def test_added_author_is_confirmed_under_any_address_but_not_by_a_delegate(second):
    team = Team(4, protected=False)
    add_identity(team.cai, kind="scm_login", value="cai-at-work", by=team.admin)
    version = team.build("ben")
    ship(team, version, team.cai)
    delegate(team, team.ann, "release-manager", team.dev)

    add_authors(version, authors=[author("cai")], by=team.ann)
    by = {"delegate": team.dev, "colleague": team.ben, "ci": team.ci}[second]
    add_authors(version, authors=[{"login": "cai-at-work"}], by=by)

    assert read_rows()[0].independent == ("yes" if second == "delegate" else "no")


def test_delegate_is_named_and_counts_as_the_author_who_is_linked_later():
    team = Team(
        protected=False,
        roles=[("ben", "security")],
        separation_of_duties={"unknown_authors": "allow"},
    )
    delegate(team, team.ben, "security", team.cai)
    ship(team, team.build("home@example.org"), team.cai)

    [approver] = read_rows()[0].approvers
    assert approver.label == f"{team.cai.display_name} as delegate of {team.ben.display_name}"
    add_identity(team.ben, kind="email", value="home@example.org", by=team.admin)
    assert_result("no", ["self_approved"], "exceptions")


def test_old_commits_of_bots_are_looked_up_once_the_other_authors_are_known():
    team = Team(protected=False)
    commits = [
        {"id": "b" * 40, "title": "New", "authors": [author("ben")]},
        {"id": "a" * 40, "title": "Old", "authors": [author(RENOVATE)], "before_start": True},
    ]
    ship(
        team,
        team.build(commit="b" * 40, commits=commits, **SKIPPED_HISTORY["former author"]),
        team.cai,
    )
    assert not CommitLookup.objects.exists()

    add_identity(team.ann, kind="email", value="former@example.org", by=team.admin)

    assert read_result() == ("unknown", [], "nothing")
    assert CommitLookup.objects.get().commit == "a" * 40
    record_commit_origins(
        ChangeRecord.objects.get().pk, {"a" * 40: CommitOrigin([author("cai")])}
    )  # an imported history
    assert (read_result(), CommitLookup.objects.count()) == (("unknown", [], "nothing"), 0)
