"""A protected branch on a real Gitea."""

import pytest

from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.deployments.executors.gitops.scenario import freeze, turn, use_repository
from tests.support.git_repository import FILES
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository
from tests.support.wait import wait_for

pytestmark = [
    pytest.mark.slow,
    pytest.mark.requires(GITEA, reason="gitea is not installed", is_server=True),
]


@pytest.mark.no_rerun
def test_protected_branch(scenario):
    with run_gitea() as gitea:
        url, api = gitea.create_repository("deploy"), "/repos/acme/deploy"
        rule = {"enable_status_check": True, "status_check_contexts": ["gatehouse/approval"]}
        gitea.call("POST", f"{api}/branch_protections", rule_name="main", **rule)

        use_repository(scenario, url, gitea.token)
        reason = turn(scenario.request()).reason
        assert "Not allowed to push to protected branch main" in reason
        assert reason.endswith("open pull requests. Nothing was changed.")

        use_repository(scenario, url, gitea.token, pull_requests="gitea")
        edited = scenario.request()
        turn(edited)
        branch = gitea.call("GET", f"{api}/pulls/1")["head"]["ref"]
        gitea.call("POST", f"{api}/contents/extra.txt", branch=branch, content="eA==")
        assert "was edited" in turn(edited).reason
        assert gitea.call("GET", f"{api}/pulls/1")["state"] == "closed"

        request = scenario.request()
        step = turn(request).steps.get(verb="apply")
        period = freeze(scenario)
        turn(request)
        assert gitea.merge("deploy", 2).status_code == 405
        remove_calendar_period(period, reason="Over.", by=factories.person("priya"))
        turn(request)
        assert gitea.merge("deploy", 2).status_code == 200
        # Forget the number, as if the worker had died right after opening the pull request.
        step.refresh_from_db()
        del step.record["pull"]
        step.save()
        deployment = turn(request)
        assert deployment.state == "succeeded"
        tip = gitea.call("GET", f"{api}/branches/main")["commit"]["id"]
        assert deployment.steps.get(verb="apply").record["landed"] == tip
        assert tip not in step.record["attempts"]


def wait_for_message(request, text):
    wait_for(lambda: text in turn(request).steps.get(verb="apply").sentence, every=0.3)


def finish(request):
    wait_for(lambda: turn(request).is_finished, every=0.3)
    return request.deployments.get()


@pytest.mark.no_rerun
def test_owner_token_merges_only_under_the_protection(scenario):
    with run_gitea() as gitea:
        repository = GiteaRepository(gitea, "deploy", FILES)
        api, url = repository.api, f"{repository.url}.git"
        bot = repository.add_user("bot")
        repository.add_user("rita")
        rule = {
            "enable_status_check": True,
            "status_check_contexts": ["gatehouse/approval", "ci/*"],
            "required_approvals": 1,
            "block_on_outdated_branch": True,
            "enable_merge_whitelist": True,
            "merge_whitelist_usernames": ["acme"],
            "enable_push": True,
        }
        gitea.call("POST", f"{api}/branch_protections", rule_name="main", **rule)
        fields = {"pull_requests": "gitea", "merge_pull_requests": True}
        target = use_repository(scenario, url, bot.token, **fields)
        with pytest.raises(PermanentError, match="would wait for permission"):
            get_executor(target).test(target)
        target = use_repository(scenario, url, gitea.token, **fields)
        get_executor(target).test(target)

        def pass_check(commit):
            gitea.call("POST", f"{api}/statuses/{commit}", context="ci/lint", state="success")

        request = scenario.request()
        wait_for_message(request, "required checks (ci/*)")
        pass_check(repository.get_pull_request(1)["head"]["sha"])
        wait_for_message(request, "waits for a review")
        repository.review("rita", 1)
        repository.commit("rita")  # for a moment, Gitea would still merge
        wait_for_message(request, "has moved")
        wait_for_message(request, "was updated to the latest commit")
        wait_for_message(request, "required checks (ci/*)")
        assert not repository.get_pull_request(1)["merged"]
        pass_check(repository.get_pull_request(1)["head"]["sha"])
        deployment = finish(request)
        assert deployment.state == "succeeded", deployment.reason
        assert deployment.steps.get(verb="apply").record["landed"] == repository.get_head()

        gitea.call("DELETE", f"{api}/branch_protections/main")
        styles = ["squash_merge", "rebase", "rebase_explicit", "fast_forward_only_merge"]
        for style in styles:
            allowed = {f"allow_{name}": name == style for name in [*styles, "merge_commits"]}
            gitea.call("PATCH", api, has_pull_requests=True, **allowed)
            deployment = finish(scenario.request())
            assert deployment.state == "succeeded", (style, deployment.reason)


def test_busy_branch_does_not_hold_the_merge(scenario):
    with run_gitea() as gitea:
        repository = GiteaRepository(gitea, "deploy", FILES)
        repository.add_user("rita")
        rule = {"rule_name": "main", "required_approvals": 1, "enable_push": True}
        gitea.call("POST", f"{repository.api}/branch_protections", **rule)
        fields = {"pull_requests": "gitea", "merge_pull_requests": True}
        use_repository(scenario, f"{repository.url}.git", gitea.token, **fields)
        request = scenario.request()
        wait_for_message(request, "waits for a review")
        repository.review("rita", 1)
        repository.commit("rita")
        wait_for_message(request, "has moved")

        def commit_and_turn():
            repository.commit("rita")
            return turn(request).is_finished

        wait_for(commit_and_turn, seconds=90, every=1)
        assert request.deployments.get().state == "succeeded"
