"""A breach leads to a retrained model under the production alias. Approval is the only manual step."""

import pytest

from catalog.actions.update_environment import update_environment
from integrations.monitoring.actions.rules import create_rule
from integrations.monitoring.spec import RuleSpec
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.models import Finding, RetrainingRequest
from releases.errors import SelfApproval
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.executors.gitops.scenario import turn
from tests.integrations.monitoring.scenario import FLOOR, MonitoredSite, run_workers
from tests.models_registry.conftest import add_retraining, tokens  # noqa: F401 -- fixtures
from tests.models_registry.retraining.test_version_linking import approve_as
from tests.models_registry.scenario import register_trained_version
from tests.releases.scenario import ENGINEERING

pytestmark = pytest.mark.core

NAME = "credit-monitored"


@pytest.mark.reasons("retrained", "unconfirmed_credential")
def test_breach_leads_to_a_new_champion(cached_scenario, tracking_url, anna, add_retraining):  # noqa: F811 -- fixtures
    team = AliasScenario.make(cached_scenario, tracking_url, anna, NAME)
    team.deploy(3)
    training = add_retraining("webhook", team.model_project.model(NAME))
    cached_scenario.policy("one-approval", approvals=[ENGINEERING])
    update_environment(cached_scenario.production, protected=True, by=factories.admin())
    spec = RuleSpec(**FLOOR | {"artifact": NAME}, reaction="retraining", open_change_request=True)
    create_rule(cached_scenario.production, spec, by=cached_scenario.oskar)

    MonitoredSite(cached_scenario, team.version(3)).report({"auc": 0.51})
    assert "auc is 0.51" in Finding.objects.open().get().sentence
    retraining = training.process(RetrainingRequest.objects.get())
    tags = {RETRAINING_TAG: retraining.own_id}
    register_trained_version(anna, NAME, tags=tags, user="tom@example.com")
    team.model_project.sync()
    run_workers()
    request = cached_scenario.complete_dry_run(ChangeRequest.objects.latest("number").number)
    assert (request.state, team.champion) == ("awaiting_approval", 3)

    with pytest.raises(SelfApproval):
        approve_as(request, "tom")
    approve_as(request, "priya")
    assert turn(request).state == "succeeded"
    run_workers()
    assert (team.champion, team.poll()) == (4, [])
