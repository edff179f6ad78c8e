"""Helm values from CI have the authors of their commits, or an unknown one."""

import pytest

from catalog.artifacts.unmatched_authors import find_unmatched_authors
from catalog.models import Environment
from deployments.live_state.rollback import roll_back
from releases.actions.withdraw import withdraw
from releases.context.change import ChangeContext
from releases.models import ChangeRequest
from releases.records.commit_details import load_commits
from tests import factories
from tests.integrations.cli.conftest import server
from tests.integrations.cli.history import Repository
from tests.releases.approvals.duties.helpers import approve_as, upload
from tests.releases.approvals.duties.test_whole_change import POLICIES, source
from tests.releases.scenario import junit

__all__ = ["server"]


def protect(shop, policy):
    """Deploy commit 1, activate the policy and return the CI account."""
    ci = factories.service_account(shop.scenario.project).user
    version = shop.scenario.version(**source(1), by=ci)
    upload(version, junit(), kind="junit", by=ci)
    shop.release = shop.scenario.create_release(version)
    shop.deploy(values={"replicas": 1})
    shop.scenario.policy("team", **POLICIES[policy])
    Environment.objects.update(protected=True)
    return ci


@pytest.mark.parametrize("policy", POLICIES)
def test_two_people_ship_and_roll_back_values_but_one_does_not(shop, policy):
    ci, tom, priya = protect(shop, policy), factories.person("tom"), factories.person("priya")
    change = approve_as(shop.submit(values={"replicas": 2}, by=ci), priya)
    assert (change.state, change.unknown_authors) == ("awaiting_approval", [{}])
    shop.finish(change)

    change = shop.submit(values={"replicas": 3}, values_source=source(2, by="priya"), by=ci)
    context = ChangeContext(change)
    assert [row.id for row in context.commits.new] == list(context.history.commits) == ["2" * 40]
    assert change.waiting_for == [tom.pk]
    shop.finish(change)

    shop.deploy(kind="rollback", by=ci)
    assert shop.replicas == 2

    back = roll_back(change.environment, reason="They were fine.", to=change.label, by=ci)
    assert shop.scenario.complete_dry_run(back.number).waiting_for == [tom.pk]


def test_person_who_sent_values_does_not_return_to_them_alone(shop):
    ci, priya = protect(shop, "blocking"), factories.person("priya")
    change = shop.submit(values={"replicas": 2}, by=priya)
    shop.finish(change)
    shop.deploy(kind="rollback", by=ci)
    back = roll_back(change.environment, reason="They were fine.", to=change.label, by=ci)
    assert shop.scenario.complete_dry_run(back.number).waiting_for == [factories.person("tom").pk]


def test_release_name_means_its_earlier_values(shop):
    shop.deploy(values={"replicas": 1})
    shop.deploy(values={"replicas": 2})
    name, priya = shop.release.version, factories.person("priya")
    rollback = roll_back(shop.scenario.staging, reason="Too many.", to=name, by=priya)
    assert rollback.helm_values.content == {"replicas": 1}


@pytest.mark.parametrize(
    "fields",
    [
        {"authors_since": "9" * 40},
        {"commits": []},
        {"commits": [{"id": "2" * 40, "title": "No author"}]},
        {
            "commits": [
                {"id": "2" * 40, "title": "", "authors": [{"email": "noreply@anthropic.com"}]}
            ]
        },
        source(3, since=1, by="priya"),
    ],
    ids=["other base", "no commit", "no author", "only an agent", "not the job's commit"],
)
def test_incomplete_history_has_an_unknown_author(shop, fields):
    ci = protect(shop, "blocking")
    ci.job_source = ("acme/api", "2" * 40)
    change = shop.submit(
        values={"replicas": 3}, values_source=source(2, by="priya") | fields, by=ci
    )
    assert (change.state, change.unknown_authors) == ("awaiting_approval", [{}])


@pytest.mark.slow
def test_cli_sends_every_commit_since_the_deployed_values(shop, server, tmp_path):
    repository = Repository(tmp_path / "checkout", server.url, shop.scenario)

    def send():
        repository.run(
            "request", "staging", "--version", shop.release.version, "--values", "env/v.yaml"
        )
        request = ChangeRequest.objects.first()
        history = ChangeContext(request).values_history
        shop.finish(shop.scenario.complete_dry_run(request.number))
        return {row.author["name"]: row.commits for row in history.credits}, bool(history.gap)

    repository.commit("old")
    first = repository.commit("ann", "env/v.yaml", "replicas: 1")
    assert send() == ({"ann": (first,)}, False)
    edit, other = repository.commit("ben", "env/v.yaml", "replicas: 2"), repository.commit("cy")
    assert send() == ({"ben": (edit,), "cy": (other,)}, False)
    repository.git("switch", "--detach", first)
    assert send() == ({"ann": (first,)}, True)
    repository.commit("cy")
    (repository.path / "env/v.yaml").write_text("replicas: 3")
    assert send() == ({}, True)
    repository.use_released_cli()
    repository.commit("ben", "env/v.yaml", "replicas: 4")
    assert send() == ({}, True)


def test_values_by_a_bot_and_an_outsider_reach_the_record_and_the_unmatched_authors(shop):
    ci, sent = protect(shop, next(iter(POLICIES))), source(2)
    sent["commits"][0]["authors"] = [{"email": "bot@renovateapp.com"}, {"email": "x@example.org"}]
    change = shop.submit(values={"replicas": 3}, values_source=sent, by=ci)
    assert "x@example.org" in [row.value for row in find_unmatched_authors(change.project)]

    record = withdraw(change.number, by=ci).record

    assert record.result["doubts"] == ["unknown_author", "bot"]
    assert [commit.id for commit in load_commits(record).new] == ["2" * 40]
