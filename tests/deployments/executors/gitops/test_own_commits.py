"""Gatehouse's own commits in the application's repository have no unknown author."""

import pytest

from tests import factories
from tests.deployments.executors.gitops.scenario import turn, use_repository


@pytest.mark.parametrize("delivery", ["push", "squash"])
def test_commit_is_recognized_by_its_hash_and_not_its_address(scenario, forge, delivery):
    use_repository(
        scenario, forge.url, **({"pull_requests": "github"} if delivery == "squash" else {})
    )
    ci = factories.service_account(scenario.project).user
    deployed = scenario.version(by=ci)
    request = scenario.request(deployed)
    if delivery == "squash":
        turn(request)
        forge.merge()
    assert turn(request).state == "succeeded"
    scenario.policy("strict", separation_of_duties={"unknown_authors": "block"})
    authors = [{"name": "Gatehouse", "email": "gatehouse@localhost"}]
    tip = forge.repository.tip()
    for commit, by, is_blocked in (
        (tip, factories.admin(), False),
        (tip, ci, False),
        ("f" * 40, ci, True),
    ):
        commits = [{"id": commit, "title": "Deploy", "authors": authors}]
        version = scenario.version(
            authors=authors, authors_since=deployed.commit, commits=commits, by=by
        )
        assert ("gatehouse@localhost" in str(scenario.submit(version).blocking)) == is_blocked
