"""Retraining requests: permissions, cooldown, state transitions and triggers."""

import threading
from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import ERASED_PLACEHOLDER, attach_descriptions
from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from models_registry.actions.set_trigger import create_trigger
from models_registry.actions.verify_retraining_start import verify_retraining_start
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.erasure import erase
from models_registry.errors import (
    CooldownActive,
    InvalidRetrainingState,
    InvalidTrigger,
    RetrainingAlreadyRequested,
    RetrainingTriggerMissing,
)
from models_registry.models import Origin, RetrainingRequest, RetrainingTrigger
from models_registry.retraining.rules import apply_retraining_transition
from models_registry.states import OPEN_STATES, TRANSITIONS, RetrainingState, RetrainingTransition
from models_registry.tasks import sweep_retraining
from tests import factories
from tests.models_registry.retraining_scenario import (
    build_trigger_spec,
    get_event_descriptions,
    reload_request,
)
from tests.models_registry.scenario import create_model

pytestmark = pytest.mark.core

# State machine


def test_undefined_transitions_are_rejected():
    rejected_count = 0
    for state in RetrainingState:
        for transition in RetrainingTransition:
            row = RetrainingRequest(pk=7, state=state, expires_at=timezone.now())
            if (state, transition) in TRANSITIONS:
                apply_retraining_transition(row, transition)
                assert row.state == TRANSITIONS[state, transition]
                assert (row.ended_at is None) == (row.state in OPEN_STATES)
                continue
            rejected_count += 1
            with pytest.raises(
                InvalidRetrainingState, match=r"Cannot .* RETRAIN-7 because its status is"
            ):
                apply_retraining_transition(row, transition)
    assert rejected_count > 30


def test_ended_request_changes_only_for_late_version():
    withdraw = set(RetrainingState) - set(OPEN_STATES)
    assert {(state, transition) for state, transition in TRANSITIONS if state in withdraw} == {
        (RetrainingState.FAILED, RetrainingTransition.RETURN),
        (RetrainingState.EXPIRED, RetrainingTransition.RETURN),
    }


# Requesting


def test_request_is_stored_and_audited_with_reason(retraining):
    request = retraining.request()
    assert (request.state, request.origin) == ("requested", Origin.PERSON)
    assert get_event_descriptions(request) == [
        "Tom Becker requested retraining of credit-risk: Drift in the north."
    ]
    assert request.expires_at - request.requested_at == timedelta(hours=24)


def test_reason_is_required(retraining):
    for reason in ("", "   ", "x" * 2001, "\x00"):
        with pytest.raises(InvalidInput):
            retraining.request(reason=reason)
    assert not RetrainingRequest.objects.exists()


def test_viewer_cannot_request_retraining(retraining):
    factories.member("vera", retraining.model.registry.project)
    for username in ("vera", "olga"):
        with pytest.raises(NotPermitted):
            retraining.request(by=username)
    assert not RetrainingRequest.objects.exists()


def test_only_service_account_can_use_monitor_origin(retraining):
    service_account = factories.service_account(
        retraining.model.registry.project, "drift-watch"
    ).user
    with pytest.raises(InvalidInput, match="service account"):
        retraining.request(for_monitor=True)
    assert (
        retraining.request(by=service_account.username, for_monitor=True).origin == Origin.MONITOR
    )


def test_model_can_have_only_one_open_request(retraining):
    first = retraining.request()
    with pytest.raises(
        RetrainingAlreadyRequested,
        match=rf"already has an open retraining request, RETRAIN-{first.pk} \(requested\)",
    ):
        retraining.request()


def test_database_enforces_one_open_request_per_model(retraining, monkeypatch):
    retraining.request()
    monkeypatch.setattr(
        "models_registry.actions.request_retraining._check_no_open_request", lambda m: None
    )
    with pytest.raises(AlreadyExists):
        retraining.request()


@pytest.mark.django_db(transaction=True)
def test_only_one_concurrent_request_succeeds(make_retraining):
    retraining = make_retraining()
    results = []

    def ask():
        try:
            results.append(retraining.request().pk)
        except RetrainingAlreadyRequested:
            results.append("duplicate")
        finally:
            connection.close()

    threads = [threading.Thread(target=ask) for _ in range(3)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert results.count("duplicate") == 2


def test_request_requires_enabled_trigger(retraining):
    retraining.change(is_active=False)
    with pytest.raises(RetrainingTriggerMissing, match="is disabled"):
        retraining.request()
    retraining.model = create_model(retraining.model.registry.project, "fraud")
    with pytest.raises(RetrainingTriggerMissing, match="fraud has no retraining trigger"):
        retraining.request()


def test_model_falls_back_to_project_trigger(retraining):
    project = retraining.model.registry.project
    default = create_trigger(
        project,
        None,
        build_trigger_spec(retraining.tool, "airflow", "credit"),
        by=factories.admin(),
    )
    assert RetrainingTrigger.objects.get_for_model(retraining.model) == retraining.trigger
    assert RetrainingTrigger.objects.get_for_model(create_model(project, "fraud")) == default


def test_deleted_model_cannot_be_retrained(retraining):
    retraining.model.gone_at = timezone.now()
    retraining.model.save()
    with pytest.raises(InvalidRetrainingState, match="was deleted in MLflow"):
        retraining.request()


# Cooldown


def withdraw(request):
    withdraw_retraining(request, comment="enough", by=factories.admin())


def test_cooldown_blocks_new_request_after_training(retraining):
    withdraw(retraining.start_run())
    with pytest.raises(CooldownActive, match=r"retraining cooldown until 20\d\d-.* UTC") as error:
        retraining.request()
    assert error.value.extra["possible_from"].endswith("Z")
    RetrainingRequest.objects.update(called_at=timezone.now() - timedelta(hours=1, seconds=1))
    assert retraining.request()


def test_new_trigger_does_not_reset_cooldown(retraining):
    withdraw(retraining.start_run())
    RetrainingTrigger.objects.update(model=None)
    project = retraining.model.registry.project
    create_trigger(
        project,
        retraining.model,
        build_trigger_spec(retraining.tool, "airflow", "credit"),
        by=factories.admin(),
    )
    with pytest.raises(CooldownActive):
        retraining.request()


def test_project_admin_can_override_cooldown_with_audited_reason(retraining):
    factories.member("oskar", retraining.model.registry.project)
    withdraw(retraining.start_run())
    with pytest.raises(NotPermitted):
        retraining.request(override="I am in a hurry.")
    request = retraining.request(by="oskar", override="The data was wrong.")
    assert "Cooldown override: The data was wrong." in get_event_descriptions(request)[0]


def test_unneeded_override_is_not_recorded(retraining):
    request = retraining.request(by="admin", override="In case of need.")
    assert request.override == ""
    assert "Cooldown override" not in get_event_descriptions(request)[0]


def test_rejected_call_does_not_start_cooldown(retraining, tokens):
    (tokens / "credit.train").write_text("robot:wrong")
    assert retraining.start_run().state == "failed"
    assert retraining.request()


# Withdrawal, verification and expiry


def test_only_requester_or_project_admin_can_withdraw(retraining):
    project = retraining.model.registry.project
    factories.member("priya", project)
    request = retraining.request()
    with pytest.raises(NotPermitted):
        withdraw_retraining(request, comment="no", by=factories.person("priya"))
    with pytest.raises(InvalidInput):
        withdraw_retraining(request, comment=" ", by=factories.person("tom"))
    withdraw_retraining(request, comment="Found the bug.", by=factories.person("tom"))
    request = reload_request(request)
    assert (request.state, request.sentence) == ("withdrawn", "The request was withdrawn.")
    assert get_event_descriptions(request)[-1].endswith(
        f"withdrew RETRAIN-{request.pk} of credit-risk: Found the bug."
    )
    retraining.process(request)
    assert retraining.tool.started == []
    with pytest.raises(InvalidRetrainingState, match="its status is withdrawn"):
        withdraw_retraining(request, comment="again", by=factories.person("tom"))


def make_unclear_request(make_retraining):
    retraining = make_retraining("gitlab_trigger")
    retraining.tool.faults = ["lost"]
    request = retraining.process(retraining.start_run())
    assert request.state == "unclear"
    return retraining, request


def test_user_confirms_that_run_started(make_retraining):
    retraining, request = make_unclear_request(make_retraining)
    tom = factories.person("tom")
    with pytest.raises(InvalidInput):
        verify_retraining_start(request, has_begun=True, comment="", by=tom)
    verify_retraining_start(request, has_begun=True, comment="Pipeline 42.", by=tom)
    assert reload_request(request).state == "triggered"
    assert "was begun: Pipeline 42." in get_event_descriptions(request)[-1]
    with pytest.raises(InvalidRetrainingState):
        verify_retraining_start(request, has_begun=True, comment="again", by=tom)
    request = retraining.process(request)
    assert request.try_at == request.expires_at  # A trigger token cannot poll the run's status.


def test_user_reporting_no_run_triggers_it_again(make_retraining):
    retraining, request = make_unclear_request(make_retraining)
    with pytest.raises(NotPermitted):
        verify_retraining_start(request, has_begun=False, comment="x", by=factories.person("vera"))
    verify_retraining_start(request, has_begun=False, comment="None.", by=factories.person("tom"))
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 2  # The user was wrong, so there is a duplicate run.


def test_request_expires_without_new_version(retraining):
    request = retraining.start_run()
    sweep_retraining()
    assert reload_request(request).state == "triggered"
    RetrainingRequest.objects.update(expires_at=timezone.now())
    sweep_retraining()
    sweep_retraining()
    request = reload_request(request)
    assert request.state == "expired"
    assert get_event_descriptions(request)[-1] == (
        f"RETRAIN-{request.pk} of credit-risk expired: no version tagged with the request ID "
        "appeared in the registry before the timeout."
    )
    assert len(get_event_descriptions(request)) == 3


def test_expired_request_explains_why_run_never_started(retraining, tokens):
    (tokens / "credit.train").unlink()
    request = retraining.start_run()
    assert (request.state, request.called_at) == ("requested", None)
    RetrainingRequest.objects.update(expires_at=timezone.now())
    sweep_retraining()
    assert (
        "could not be started before the timeout. Cannot read the secret credit.train"
        in get_event_descriptions(request)[-1]
    )


# Triggers


def test_trigger_changes_are_audited(retraining):
    retraining.change(cooldown_seconds=60, parameters={"data": "2026-11"})
    events = attach_descriptions(
        Event.objects.filter(stream=retraining.trigger.audit_stream).order_by("pk")
    )
    first, second = (event.sentence for event in events)
    assert first == "Admin created a retraining trigger for credit-risk: Airflow DAG at 127.0.0.1."
    assert "parameters from data=2026-10 to data=2026-11" in second
    retraining.change()  # No change, so no event.
    assert Event.objects.filter(stream=retraining.trigger.audit_stream).count() == 2


INVALID_SETTINGS = {
    "metadata": ("address", {"address": "https://169.254.169.254/api/v2/dags/x"}),
    "plain http": ("address", {"address": "http://airflow.example.com/api/v2/dags/x"}),
    "other path": ("address", {"address": "https://airflow.example.com/dags/x"}),
    "query": ("address", {"address": "https://airflow.example.com/api/v2/dags/x?a=b"}),
    "up": ("address", {"address": "https://a.example.com/../api/v2/dags/.."}),
    "user": ("address", {"address": "https://u:p@a.example.com/api/v2/dags/x"}),
    "kind": ("kind", {"kind": "carrier pigeon"}),
    "another's secret": ("secret", {"secret": "payments.train"}),
    "no secret": ("secret", {"secret": ""}),
    "a path as secret": ("secret", {"secret": "credit./etc/passwd"}),
    "reserved": ("parameters", {"parameters": {"Gatehouse_model": "x"}}),
    "odd name": ("parameters", {"parameters": {"a-b": "x"}}),
    "two lines": ("parameters", {"parameters": {"a": "x\ny"}}),
    "too many": ("parameters", {"parameters": {f"a{n}": "x" for n in range(21)}}),
    "no ref": (
        "ref",
        {"kind": "gitlab", "ref": "", "address": "https://g.example.com/api/v4/projects/1"},
    ),
    "long cooldown": ("cooldown_seconds", {"cooldown_seconds": 91 * 86400}),
    "no time": ("timeout_seconds", {"timeout_seconds": 1}),
}


def test_invalid_trigger_settings_are_rejected_per_field(retraining):
    error_fields = {}
    for name, (_, change) in INVALID_SETTINGS.items():
        with pytest.raises(InvalidInput) as error:
            retraining.change(**change)
        error_fields[name] = list(error.value.fields)
    assert error_fields == {name: [field] for name, (field, _) in INVALID_SETTINGS.items()}


def test_one_trigger_per_model_and_one_default_per_project(retraining):
    project, spec = (
        retraining.model.registry.project,
        build_trigger_spec(retraining.tool, "airflow", "credit"),
    )
    with pytest.raises(AlreadyExists):
        create_trigger(project, retraining.model, spec, by=factories.admin())
    create_trigger(project, None, spec, by=factories.admin())
    with pytest.raises(AlreadyExists):
        create_trigger(project, None, spec, by=factories.admin())
    other = factories.project("payments", environments=[])
    with pytest.raises(InvalidTrigger, match="does not belong to project"):
        create_trigger(other, retraining.model, spec, by=factories.admin())


def test_creating_trigger_requires_project_admin(retraining):
    project, spec = (
        retraining.model.registry.project,
        build_trigger_spec(retraining.tool, "airflow", "credit"),
    )
    with pytest.raises(NotPermitted):
        create_trigger(project, None, spec, by=factories.person("tom"))


def test_erasure_removes_reasons_and_keeps_request(retraining):
    request = retraining.request(by="admin")
    RetrainingRequest.objects.update(override="In a hurry.")
    assert erase(factories.admin()).counts["reasons"] == 1
    request = reload_request(request)
    assert (request.reason, request.override) == (ERASED_PLACEHOLDER, ERASED_PLACEHOLDER)
