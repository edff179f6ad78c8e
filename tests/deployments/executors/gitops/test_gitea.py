"""A protected branch on a real Gitea."""

import pytest

from releases.actions.remove_period import remove_calendar_period
from tests import factories
from tests.deployments.executors.gitops.scenario import freeze, turn, use_repository
from tests.support.gitea import GITEA, run_gitea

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
