"""After a verified deployment, Gatehouse sets the environment's alias in MLflow."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.create_environment import create_environment
from catalog.errors import InvalidInput
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import AliasOrder
from models_registry.sync.aliases import (
    describe_pending_aliases,
    get_environment_alias,
    queue_alias_updates,
)
from models_registry.workers import registry_sync
from releases.actions.create_release import create_release
from tests import factories
from tests.support.api_clients import create_api_client


def make_release(model_project, number):
    version = model_project.version("credit-risk", number).artifact_version
    return create_release(
        model_project.project,
        version=f"model-{number}",
        artifact_versions=[version.pk],
        by=factories.person("priya"),
    )


def queue_updates(model_project, number, environment="production", change_request=1):
    """Queue the alias updates that follow a verified deployment."""
    target = model_project.project.environments.get(name=environment)
    queue_alias_updates(
        target, make_release(model_project, number).pk, change_request=change_request
    )


def apply_updates(model_project):
    count = registry_sync.apply_pending_alias_updates(model_project.registry.pk)
    registry_sync.process_sync_hints(model_project.registry.pk)
    return count


def test_alias_is_set_in_mlflow_without_finding(imported_model, fake_mlflow):
    queue_updates(imported_model, 2)
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 2}
    imported_model.sync()
    assert imported_model.version("credit-risk", 2).aliases == ["champion"]
    assert imported_model.findings == []
    assert {"models_registry.alias_ordered", "models_registry.alias_set"} <= set(
        imported_model.events()
    )


def test_alias_moved_outside_gatehouse_creates_finding(imported_model, anna):
    queue_updates(imported_model, 2)
    apply_updates(imported_model)
    anna.alias("credit-risk", "champion", 1)
    imported_model.sync()
    assert imported_model.findings == ["alias_moved"]


def test_alias_moved_back_outside_gatehouse_creates_finding(imported_model, anna):
    queue_updates(imported_model, 1, change_request=1)
    apply_updates(imported_model)
    queue_updates(imported_model, 2, change_request=2)
    apply_updates(imported_model)
    anna.alias("credit-risk", "champion", 1)
    imported_model.sync()
    assert imported_model.findings == ["alias_moved"]


def test_same_deployment_queues_one_update(imported_model):
    target = imported_model.project.environments.get(name="production")
    created = make_release(imported_model, 1)
    for _ in range(2):
        queue_alias_updates(target, created.pk, change_request=7)
    assert AliasOrder.objects.count() == 1


def test_later_deployment_supersedes_pending_update(imported_model, fake_mlflow):
    queue_updates(imported_model, 1, change_request=1)
    queue_updates(imported_model, 2, change_request=2)
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 2}
    states = AliasOrder.objects.order_by("pk").values_list("state", flat=True)
    assert list(states) == ["overtaken", "set"]


def test_update_is_retried_when_mlflow_is_unavailable(imported_model, fake_mlflow):
    queue_updates(imported_model, 1)
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    assert apply_updates(imported_model) == 0
    order = AliasOrder.objects.get()
    assert (order.state, order.tries) == ("setting", 1)
    assert "HTTP 503" in order.sentence
    fake_mlflow.faults.clear()
    assert apply_updates(imported_model) == 0  # The retry is not due yet.
    imported_model.make_due()
    assert apply_updates(imported_model) == 1


def test_update_waits_while_registry_is_disabled(imported_model, fake_mlflow):
    imported_model.change(is_active=False)
    queue_updates(imported_model, 2)
    assert apply_updates(imported_model) == 0
    assert fake_mlflow.models["credit-risk"].get("aliases", {}) == {}
    [message] = describe_pending_aliases(imported_model.version("credit-risk", 2).model)
    assert message.endswith("Its alias champion will be set when registry main is enabled again.")
    imported_model.change(is_active=True)
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 2}


def test_update_for_deleted_version_is_rejected(imported_model, anna):
    queue_updates(imported_model, 1)
    anna.delete_version("credit-risk", 1)
    assert apply_updates(imported_model) == 0
    order = AliasOrder.objects.get()
    assert (order.state, order.sentence) == (
        "refused",
        "MLflow has no version 1 of credit-risk any more.",
    )
    assert "models_registry.alias_refused" in imported_model.events()


def test_api_lists_pending_updates_until_applied(imported_model, fake_mlflow):
    vera = create_api_client(factories.person("vera"))

    def get_pending():
        return vera.get(f"/api/v1/models/{imported_model.model('credit-risk').pk}/").json()[
            "unsettled"
        ]

    assert get_pending() == []
    queue_updates(imported_model, 1)
    assert get_pending() == [
        "credit-risk 1 was deployed to production (CR-1). Its alias champion will be set in MLflow shortly."
    ]
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    apply_updates(imported_model)
    (message,) = get_pending()
    assert "failed and will be retried automatically: The MLflow request" in message
    fake_mlflow.faults[:] = [lambda call, params: (403, b"{}", "application/json")]
    imported_model.make_due()
    apply_updates(imported_model)
    (message,) = get_pending()
    assert "its alias champion was rejected: The MLflow request" in message
    fake_mlflow.faults.clear()
    queue_updates(imported_model, 2, change_request=2)
    apply_updates(imported_model)
    assert get_pending() == []


def test_updates_of_one_alias_are_not_sent_concurrently(imported_model, fake_mlflow, monkeypatch):
    """Otherwise the slower worker's call would arrive last and restore the previous version."""
    queue_updates(imported_model, 1, change_request=1)
    late = []

    def connected(registry):
        client = connect(registry)
        set_alias = client.set_alias

        def slow(*args):
            if not late:
                late.append(args)
                queue_updates(imported_model, 2, change_request=2)
                assert registry_sync.apply_pending_alias_updates(imported_model.registry.pk) == 0, (
                    "the second worker must wait"
                )
            set_alias(*args)

        monkeypatch.setattr(client, "set_alias", slow)
        return client

    connect = registry_sync.connect
    monkeypatch.setattr(registry_sync, "connect", connected)
    assert apply_updates(imported_model) == 2
    assert late
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 2}
    imported_model.sync()
    assert imported_model.findings == []


def test_rejected_update_is_retried_hourly_and_audited_once(imported_model, fake_mlflow):
    queue_updates(imported_model, 1)
    fake_mlflow.faults[:] = [lambda call, params: (403, b"{}", "application/json")]
    for _ in range(2):
        apply_updates(imported_model)
        order = AliasOrder.objects.get()
        assert order.state == "refused"
        assert order.try_at - timezone.now() > timedelta(minutes=59)
        assert apply_updates(imported_model) == 0
        imported_model.make_due()
    assert imported_model.events().count("models_registry.alias_refused") == 1
    fake_mlflow.faults.clear()
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 1}
    assert describe_pending_aliases(order.model) == []


def test_rejected_update_for_deleted_version_is_not_retried(imported_model, anna):
    queue_updates(imported_model, 1)
    anna.delete_version("credit-risk", 1)
    apply_updates(imported_model)
    imported_model.sync()
    imported_model.make_due()
    assert not AliasOrder.objects.waiting().exists()


def choose(model_project, alias, environment="production"):
    target = model_project.project.environments.get(name=environment)
    set_environment_alias(target, alias, by=factories.person("oskar"))


def make_rejected_update(model_project, fake_mlflow):
    queue_updates(model_project, 1)
    fake_mlflow.faults[:] = [lambda call, params: (403, b"{}", "application/json")]
    apply_updates(model_project)
    fake_mlflow.faults.clear()


def test_renamed_alias_is_set_only_under_new_name(imported_model, fake_mlflow):
    make_rejected_update(imported_model, fake_mlflow)
    choose(imported_model, "live")
    model = imported_model.model("credit-risk")
    assert describe_pending_aliases(model) == [
        "credit-risk 1 was deployed to production (CR-1). Its alias live will be set in MLflow shortly."
    ]
    superseded = AliasOrder.objects.get(alias="champion")
    assert (superseded.state, superseded.sentence) == (
        "overtaken",
        "production now uses the alias live.",
    )
    assert apply_updates(imported_model) == 1
    imported_model.make_due()
    assert apply_updates(imported_model) == 0
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"live": 1}
    assert describe_pending_aliases(model) == []
    assert imported_model.events().count("models_registry.alias_left") == 1


def test_removing_environment_alias_cancels_pending_update(imported_model, fake_mlflow):
    make_rejected_update(imported_model, fake_mlflow)
    choose(imported_model, "")
    imported_model.make_due()
    assert apply_updates(imported_model) == 0
    assert AliasOrder.objects.get().sentence == "production no longer has an alias."
    assert fake_mlflow.models["credit-risk"].get("aliases", {}) == {}
    assert describe_pending_aliases(imported_model.model("credit-risk")) == []


def test_second_production_environment_changes_default_alias(imported_model, fake_mlflow):
    make_rejected_update(imported_model, fake_mlflow)
    create_environment(imported_model.project, name="us", tier="production", by=factories.admin())
    imported_model.make_due()
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"production": 1}


def test_alias_renamed_back_is_set(imported_model, fake_mlflow):
    make_rejected_update(imported_model, fake_mlflow)
    choose(imported_model, "live")
    choose(imported_model, "champion")
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"champion": 1}


def test_superseded_version_does_not_get_renamed_alias(imported_model, fake_mlflow):
    make_rejected_update(imported_model, fake_mlflow)
    queue_updates(imported_model, 2, change_request=2)
    choose(imported_model, "live")
    assert apply_updates(imported_model) == 1
    assert fake_mlflow.models["credit-risk"]["aliases"] == {"live": 2}


def test_late_update_under_old_alias_creates_no_finding(imported_model, fake_mlflow, anna):
    queue_updates(imported_model, 1)
    fake_mlflow.faults[:] = [lambda call, params: (503, b"", "text/plain")]
    apply_updates(imported_model)
    fake_mlflow.faults.clear()
    choose(imported_model, "live")
    anna.alias(
        "credit-risk", "champion", 1
    )  # MLflow applied the update, but its response was lost.
    apply_updates(imported_model)
    imported_model.sync()
    assert imported_model.findings == []
    anna.alias("credit-risk", "champion", 2)
    imported_model.sync()
    assert imported_model.findings == ["alias_moved"]


def test_default_alias_is_champion_or_environment_name(model_project):
    staging, production = model_project.project.environments.order_by("position")
    assert (get_environment_alias(staging), get_environment_alias(production)) == (
        "staging",
        "champion",
    )
    set_environment_alias(production, "live", by=factories.person("oskar"))
    set_environment_alias(staging, "", by=factories.person("oskar"))
    assert (get_environment_alias(staging), get_environment_alias(production)) == ("", "live")


def test_two_production_environments_do_not_share_champion(db):
    project = factories.project(environments=[("eu", "production"), ("us", "production")])
    assert [get_environment_alias(environment) for environment in project.environments.all()] == [
        "eu",
        "us",
    ]


@pytest.mark.parametrize("alias", ["latest", "v1", "V12", "a b", "é", "x" * 101])
def test_invalid_alias_is_rejected(model_project, alias):
    production = model_project.project.environments.get(name="production")
    with pytest.raises(InvalidInput):
        set_environment_alias(production, alias, by=factories.person("oskar"))
