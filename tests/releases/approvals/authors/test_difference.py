"""A change's authors come from its difference to what is deployed."""

import pytest

from deployments.actions.set_target import TargetSpec, set_target
from releases.actions.add_quarantine import add_quarantine
from releases.context.change import ChangeContext
from releases.models import ChangeRequest
from releases.policy.document.conditions import RuleCondition
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.releases.approvals.conditions.scenario import DATABASE, ENGINEERING, MixedTeam, get_rules
from tests.releases.team import Team, author

pytestmark = pytest.mark.django_db


def commit(name, *paths, number=0):
    entry = {"id": factories.digest(f"{name} {paths} {number}")[-40:], "title": f"Change by {name}"}
    return entry | {"authors": [author(name)], "paths": list(paths)}


def get_authors(team, request) -> set[str]:
    names = {user.pk: user.username for user in type(team.ann).objects.all()}
    return {names[pk] for pk in request.summary["authors"]}


def needs_two_people(request) -> bool:
    return any(rule.get("needs_two_people") for rule in request.rules)


def rebuild(team, version, **fields):
    source = {"commit": version.commit, "authors_since": version.authors_since}
    return team.build(**source | {"commits": version.commit_list.commits} | fields)


@pytest.mark.parametrize("is_quarantined", [False, True])
@pytest.mark.parametrize("lists_commits", [True, False])
def test_rebuild_keeps_the_authors_of_its_commit(is_quarantined, lists_commits):
    team = Team(2)
    team.ship(team.request(team.build("ann")))
    running = team.build("ben")
    team.ship(team.request(running))
    if is_quarantined:
        add_quarantine(running, reason="Broken.", by=team.ann)
    unlisted = {"commits": [], "authors": [author("ann")]}

    request = team.request(rebuild(team, running, **{} if lists_commits else unlisted))

    assert "ben" in get_authors(team, request)
    assert team.approve(request, team.ben) == "awaiting_approval"
    team.ship(request)
    row = max(read_rows(), key=lambda row: row.change_request)
    assert (row.independent, "ben" in [person.username for person in row.authors]) == ("yes", True)


def test_approval_from_an_earlier_version_stays_valid():
    team = Team(2)
    running = team.build("ben")
    team.ship(team.request(running))
    request = team.request(rebuild(team, running))
    team.approve(request, team.ben)
    stored = {key: value for key, value in request.summary.items() if key != "has_earlier_rules"}
    ChangeRequest.objects.filter(pk=request.pk).update(summary=stored)

    for _ in range(2):
        assert team.refresh(request).state == "queued"


class Monorepo(Team):
    def __init__(self) -> None:
        super().__init__(3)
        self.project.source_paths = {"*": ["src"]}
        self.project.save()
        self.running = self.push(commit("ann", "src/app.py"))
        self.ship(self.request(self.running))

    def push(self, *commits, artifact="api", lists_outside=True, **fields):
        """Register a build as the CLI does."""
        inside = [row for row in commits if row["paths"][0].startswith("src/")]
        outside = [row for row in commits if row not in inside]
        if lists_outside and not inside:
            fields["outside_commits"] = outside
        others = [row["id"] for row in outside]
        source = {"commit": commits[0]["id"], "commits": inside, "other_commits": others}
        return self.build(artifact=artifact, paths=["src"], **source | fields)


@pytest.mark.parametrize("keeps_digest", [False, True])
def test_change_without_a_commit_inside_the_source_paths_takes_all_authors(keeps_digest):
    team = Monorepo()
    team.push(commit("cai", "docs/index.md"))
    same = {"digest": team.running.digest, "uri": team.running.uri} if keeps_digest else {}

    request = team.request(team.push(commit("ben", "Dockerfile"), **same))

    assert (get_authors(team, request), needs_two_people(request)) == ({"ben", "cai"}, False)
    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.ann) == "queued"
    assert "Change by ben" in team.read(team.ship(request), team.ann)


def test_other_services_do_not_count_beside_a_commit_inside_the_source_paths():
    team = Monorepo()
    team.push(commit("cai", "billing/app.py"))

    request = team.request(team.push(commit("ben", "src/app.py")))

    assert get_authors(team, request) == {"ben"}
    assert team.approve(request, team.cai) == "queued"


def test_commits_that_are_not_listed_need_a_second_person():
    team = Monorepo()
    outside = team.request(team.push(commit("ben", "Dockerfile"), lists_outside=False))
    assert (outside.state, needs_two_people(outside)) == ("awaiting_approval", True)
    team.ship(outside)

    omitted = team.request(team.build("ann", other_commits=[commit("ben")["id"]]))

    assert team.approve(omitted, team.ben) == "awaiting_approval"
    assert team.approve(omitted, team.cai) == "queued"


def test_first_release_since_a_named_commit_asks_a_second_person():
    team = Team(2)

    request = team.request(team.build("ann", authors_since="f" * 40, other_commits=[]))

    assert team.approve(request, team.ben) == "awaiting_approval"
    team.ship(request)
    assert [(row.independent, row.exceptions) for row in read_rows()] == [("yes", [])]


@pytest.mark.parametrize("is_by_person", [False, True])
def test_emergency_that_removes_commits_needs_two_people(is_by_person):
    team = Team(3)
    base = team.build("ann", other_commits=[])
    team.ship(team.request(base))
    team.ship(team.request(team.build("ann", other_commits=[])))
    hotfix = team.build("ann", authors_since=base.commit, other_commits=[])

    by = team.ann if is_by_person else team.ci
    request = team.request(hotfix, kind="emergency", reason="Outage.", by=by)

    assert needs_two_people(request) != is_by_person


class ModelTeam(MixedTeam):
    """A pipeline deploys an image and a model from one repository."""

    def __init__(self, executor="pipeline") -> None:
        super().__init__("model-and-service", protected=False)
        factories.member("rob", self.project, "risk")
        self.image = self.build("ann", other_commits=[])
        first = self.image.commit_list.commits
        self.deploy(self.image, self.retrain(*first))
        set_target(self.production, TargetSpec(executor=executor), by=self.admin)
        self.production = type(self.production).objects.get(pk=self.production.pk)
        self.protect()

    def retrain(self, *commits):
        since = self.heads.get("churn", "")
        source = {"commit": commits[0]["id"], "commits": list(commits), "other_commits": []}
        return self.train(**source, authors_since=since, authors=[])


def test_deploy_script_that_comes_with_a_model_has_authors_and_asks_engineering():
    team = ModelTeam()
    team.retrain(commit("rita", "deploy.sh"))

    request = team.request(team.retrain(commit("mei", "train.py")), team.image)

    assert get_authors(team, request) == {"mei", "rita"}
    assert len(get_rules(request)) > 1
    assert team.approve(request, team.rita) == "awaiting_approval"
    assert "Change by rita" in team.read(request, team.ann)
    assert "trained or registered" not in team.read(request, team.rita)
    assert commit("rita", "deploy.sh")["id"] in request.summary["commits"]


def test_retraining_from_the_deployed_commit_changes_no_scripts():
    team = ModelTeam()

    request = team.request(team.retrain(*team.image.commit_list.commits), team.image)

    assert len(get_rules(request)) == 1
    assert team.approve(request, team.rita) == "queued"


@pytest.mark.parametrize("has_build", [True, False])
def test_named_commit_has_authors_or_needs_a_second_person(has_build):
    team = ModelTeam()
    edit = commit("ben", "deploy.sh")
    if has_build:
        team.build(commit=edit["id"], commits=[edit], other_commits=[])

    request = team.request(team.train(), commit=edit["id"])

    assert ("ben" in get_authors(team, request)) == has_build
    assert needs_two_people(request) != has_build


def test_condition_matches_only_the_authors_of_its_paths_and_kinds():
    team = MixedTeam()
    team.deploy(team.change("README"))
    commits = [commit("otto", "README"), commit("ben", "migrations/1.sql"), commit("cai", "app.py")]
    del commits[2]["paths"]
    image = team.change(
        "README", "migrations/1.sql", "app.py", commits=commits, commit=commits[0]["id"]
    )
    people = ChangeContext(team.request(image, team.train())).people

    def match(**condition):
        return people.get_authors_matching(RuleCondition(**condition))

    assert match(paths=("migrations/**",)) == {team.ben.pk, team.cai.pk}
    assert match(kinds=("model",)) == {team.mei.pk}
    assert match(artifacts=("api",)) == {team.otto.pk, team.ben.pk, team.cai.pk}
    assert match(gates=("tests",)) is None


@pytest.mark.parametrize(("path", "people"), [("README", 2), ("migrations/2.sql", 3)])
def test_only_owner_of_a_path_approves_it_beside_their_own_commit(path, people):
    team = MixedTeam(approvals=[ENGINEERING, DATABASE])
    team.deploy(team.change("README"))
    commits = [commit("otto", path), commit("ben", "migrations/1.sql")]
    request = team.request(
        team.change(path, "migrations/1.sql", commits=commits, commit=commits[0]["id"])
    )

    states = [team.approve(request, user) for user in (team.otto, team.cai, team.ann)[:people]]

    assert states == [*["awaiting_approval"] * (people - 1), "queued"]
    assert team.ship(request).record.result["independent"] == "yes"


def test_unknown_author_does_not_ask_an_author_if_the_rules_need_two_others():
    team = MixedTeam(approvals=[ENGINEERING, DATABASE])
    team.deploy(team.change("README"))
    commits = [commit("ben", "migrations/1.sql"), commit("stranger", "app.py")]
    image = team.change("migrations/1.sql", "app.py", commits=commits, commit=commits[0]["id"])

    request = team.request(image)

    assert needs_two_people(request)
    assert team.ben.pk not in request.waiting_for
    assert team.approve(request, team.otto, team.cai) == "queued"
