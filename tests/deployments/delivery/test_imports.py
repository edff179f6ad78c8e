"""A team of an engineer, a trainer and a model reviewer imports a service that loads a model."""

from catalog.actions.add_identity import add_identity
from deployments.actions.import_live_state import import_live_state
from models_registry.models import RegisteredModel
from releases.actions.activate_policy import activate_policy
from releases.actions.withdraw import withdraw
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.deployments.delivery.scenario import observe, set_variables
from tests.deployments.targets.watched import read, start, submit_import
from tests.releases.approvals.duties.helpers import approve_as


def test_trainer_approves_the_image_that_the_engineer_imported(service, api):
    scenario, environment = service.scenario, service.scenario.staging
    roles = {"alice": "release-manager", "dana": "developer", "rita": "risk"}
    alice, dana, rita = (
        factories.member(name, scenario.project, role) for name, role in roles.items()
    )
    [trainer] = service.model(1).authors
    add_identity(dana, kind="mlflow", value=trainer["mlflow"], by=factories.admin())
    preset = get_policy_presets()["model-and-service"]["document"]
    review, engineering = preset["approvals"]
    rules = [review | {"users": ["rita"]}, engineering | {"users": ["alice", "dana"]}]
    for rule in rules:
        del rule["roles"]
    policy = factories.policy("postcodes", preset | {"gates": [], "approvals": rules})
    activate_policy(environment, policy, by=factories.admin())
    start(api, "api")
    set_variables(api, MODEL_URI="models:/churn/1")
    target = scenario.on_cluster(api.url)
    service.bind()
    read(target)

    def submit(by):
        return scenario.complete_dry_run(
            import_live_state(environment, reason="Setup.", by=by).number
        )

    withdraw(submit(alice).number, by=alice)  # it leaves a release, as an import elsewhere does
    by_trainer = submit(dana)
    assert "let the person who first imported these versions" in by_trainer.blocking[0]
    withdraw(by_trainer.number, by=dana)

    request = approve_as(submit(alice), dana, rita)
    assert request.state == "queued"
    service.finish(request)


def test_alias_is_imported_as_its_version_and_can_be_restored(service, api):
    scenario = service.scenario
    RegisteredModel.objects.update(aliases={"champion": 1})
    start(api, "api")
    set_variables(api, MODEL_URI="models:/churn@champion")
    target = scenario.on_cluster(api.url)
    service.bind()
    imported = service.finish(submit_import(scenario, target))
    assert (service.get_statuses(), observe()) == ({"1": "not_compared"}, [])

    RegisteredModel.objects.update(aliases={"champion": 3})
    [finding] = observe()
    assert "names models:/churn@champion" in finding.sentence

    service.deploy(service.model(2))
    rollback = scenario.submit(release=imported.release, kind="rollback")
    service.finish(rollback if rollback.state == "queued" else approve_as(rollback, "rashid"))
    assert (service.get_statuses(), observe()) == ({"1": "compared"}, [])
