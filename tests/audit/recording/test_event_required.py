"""The database rejects at commit any state change that has no audit event."""

import pytest
from django.db import IntegrityError, connection, transaction
from django.utils import timezone

from audit.models import Event
from audit.recording.record import record
from releases.models import (
    Approval,
    ChangeRequest,
    Policy,
    PolicyVersion,
    Release,
    Statement,
)
from tests import factories as make
from tests.audit.conftest import SampleEvent

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


def record_event(subject):
    record(SampleEvent.PLAIN, subject=subject, by=make.admin())


@pytest.fixture
def project():
    return make.project()


def create_release(project):
    return Release.objects.create(
        project=project, version="1.0", content_digest=make.digest("it"), sealed_by=make.admin()
    )


def create_request(project):
    request = ChangeRequest.objects.create(
        project=project,
        environment=project.environments.first(),
        release=create_release(project),
        requested_by=make.admin(),
        state_since=timezone.now(),
    )
    record_event(request.release)
    return request


@pytest.fixture
def request_(project):
    with transaction.atomic():
        request = create_request(project)
        record_event(request)
    return request


@pytest.fixture
def version(project):
    with transaction.atomic():
        policy = Policy.objects.create(name="strict", title="Strict", created_by=make.admin())
        version = PolicyVersion.objects.create(
            policy=policy, number=1, document={}, digest=make.digest("p"), created_by=make.admin()
        )
        record_event(policy)
    return version


def raises_missing_event(stream):
    return pytest.raises(IntegrityError, match=f"left no audit event in {stream}")


def test_release_requires_event(project):
    with raises_missing_event("release/"), transaction.atomic():
        create_release(project)
    assert not Release.objects.exists()
    with transaction.atomic():
        record_event(create_release(project))
    assert Release.objects.exists()


def test_change_request_requires_event(project):
    with raises_missing_event("change-request/"), transaction.atomic():
        create_request(project)
    assert not ChangeRequest.objects.exists()


def test_state_change_requires_event(request_):
    row = ChangeRequest.objects.filter(pk=request_.pk)
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        row.update(state="approved")
    with transaction.atomic():
        row.update(state="checking")
        record_event(request_)
    with raises_missing_event(request_.audit_stream), connection.cursor() as cursor:
        cursor.execute("UPDATE releases_changerequest SET state = 'approved'")
    assert row.get().state == "checking"


def test_event_from_earlier_transaction_does_not_count(request_):
    with transaction.atomic():
        record_event(request_)
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        ChangeRequest.objects.update(state="approved")


def test_event_for_another_request_does_not_count(request_):
    other = ChangeRequest(number=request_.pk + 1, project=request_.project)
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        ChangeRequest.objects.update(state="approved")
        record_event(other)


def test_rolled_back_event_does_not_count(request_):
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        ChangeRequest.objects.update(state="approved")
        with transaction.atomic():
            record_event(request_)
            transaction.set_rollback(True)


def test_event_in_savepoint_counts(request_):
    with transaction.atomic():
        with transaction.atomic():
            ChangeRequest.objects.update(state="checking")
        with transaction.atomic():
            record_event(request_)
    assert ChangeRequest.objects.get().state == "checking"


def test_derived_field_needs_no_event(request_):
    ChangeRequest.objects.update(blocking=["It waits."])
    assert ChangeRequest.objects.get().blocking == ["It waits."]


def test_creating_invalidating_or_deleting_approval_requires_event(request_):
    statement = Statement.objects.create(
        change_request=request_, digest=make.digest("s"), document={}
    )
    facts = {"person": make.person("sofia"), "statement": statement, "decision": "approved"}
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        Approval.objects.create(change_request=request_, **facts)
    with transaction.atomic():
        approval = Approval.objects.create(change_request=request_, **facts)
        record_event(request_)
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        Approval.objects.update(voided_at=timezone.now())
    with raises_missing_event(request_.audit_stream), transaction.atomic():
        approval.delete()
    assert Approval.objects.get().voided_at is None


def test_policy_version_change_requires_event(version):
    rows = PolicyVersion.objects.all()
    with raises_missing_event("policy/"), transaction.atomic():
        rows.update(state="published")
    with raises_missing_event("policy/"), transaction.atomic():
        rows.update(document={"gates": []})
    with transaction.atomic():
        rows.update(state="published")
        record_event(version.policy)


def test_policy_activation_requires_event(version, project):
    environment = project.environments.first()
    facts = {"policy_version": version, "activated_by": make.admin(), "environment": environment}
    with raises_missing_event(environment.audit_stream), transaction.atomic():
        version.activations.create(**facts)
    with transaction.atomic():
        version.activations.create(**facts)
        record_event(environment)
    with raises_missing_event(environment.audit_stream), transaction.atomic():
        version.activations.update(ended_at=timezone.now())


def test_application_role_cannot_defer_check_past_commit(request_):
    before = Event.objects.count()
    with (
        raises_missing_event(request_.audit_stream),
        transaction.atomic(),
        connection.cursor() as cursor,
    ):
        cursor.execute("SET CONSTRAINTS ALL DEFERRED")
        cursor.execute("UPDATE releases_changerequest SET state = 'approved'")
    assert Event.objects.count() == before
