"""Recording validations, the validator's independence, and gates that read them."""

import io
import json
from datetime import timedelta

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import connection
from django.urls import reverse
from django.utils import timezone

from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import Absence, Deputy, Membership
from releases.actions.close_condition import close_condition
from releases.actions.validator_findings import raise_finding, resolve_validator_finding
from releases.actions.waive import waive_gate
from releases.context.change import ChangeContext
from releases.erasure import erase
from releases.errors import SelfApproval
from releases.evaluation.evaluator import evaluate
from releases.evidence.multi_file import ReportFile
from releases.evidence.retention import remove_pruned_files
from releases.evidence.storage import open_evidence_file
from releases.models import Condition, Evidence, Validation
from tests import factories
from tests.releases.validation.helpers import REPORT, condition, create_record, in_days, validate
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

GATE = {
    "name": "validated",
    "applies_to": {"kinds": ["model"]},
    "expression": "validation.current && validation.overdue_conditions == 0"
    " && validation.open_findings == 0",
}


def delegate(principal, to):
    now = timezone.now()
    absence = Absence.objects.create(
        person=principal,
        starts_at=now - timedelta(hours=1),
        ends_at=now + timedelta(days=1),
    )
    Deputy.objects.create(
        absence=absence,
        person=to,
        named_by=principal,
        named_at=absence.starts_at,
        stands_for=Membership.objects.filter(user=principal).first(),
    )


@cached_fixture
def change(cards, version, record):
    cards.scene.use_policy(gates=[GATE])
    return cards.scene.request(cards.scene.release(version))


def gate_of(request):
    return evaluate(ChangeContext(request)).gates[0]


def test_owner_trainer_and_their_delegates_cannot_validate(cards, record):
    cards.scene.person("mei", "validator")
    delegate(cards.ines, to=cards.sofia)
    delegate(cards.mei, to=cards.rashid)
    for user in (cards.ines, cards.mei, cards.sofia, cards.rashid):
        with pytest.raises(SelfApproval, match="must be independent"):
            validate(record, by=user)
        with pytest.raises(SelfApproval):
            raise_finding(record, description="Unstable.", severity="low", by=user)
    for user in (cards.admin, cards.ci, cards.olga):
        with pytest.raises(NotPermitted):
            validate(record, by=user)


def test_owner_and_their_delegate_cannot_waive_the_validation(cards, record, change):
    create_record(cards.project, record.name, owner=cards.rashid)
    delegate(cards.rashid, to=cards.sofia)
    fields = {"gate": "validated", "reason": "Urgent.", "expires_at": timezone.now() + timedelta(1)}
    for user, reason in ((cards.rashid, "own the model"), (cards.sofia, "are a delegate")):
        with pytest.raises(SelfApproval, match=reason):
            waive_gate(change.number, **fields, by=user)
    waive_gate(change.number, **fields, by=cards.viktor)


def test_only_the_assigned_validator_or_their_delegate_validates(cards, record):
    record = create_record(cards.project, record.name, validator=cards.viktor)
    with pytest.raises(NotPermitted, match="assigned validator"):
        validate(record, by=cards.rashid)
    delegate(cards.viktor, to=cards.rashid)
    validate(record, by=cards.rashid)
    auditor = cards.scene.person("aud", "auditor")
    with pytest.raises(NotPermitted, match="approve changes"):
        validate(create_record(cards.project, record.name, validator=auditor), by=auditor)


def test_invalid_input_names_the_field_and_records_nothing(cards, record):
    for field, fields in (
        ("expires_on", {"days": -1}),
        ("expires_on", {"expires_on": None}),
        ("outcome", {"outcome": "fine"}),
        ("outcome", {"outcome": "conditional"}),
        ("outcome", {"outcome": "approved", "conditions": [condition("mei")]}),
        ("version", {"version": "9"}),
        ("file", {"documents": []}),
        ("file", {"documents": [ReportFile(io.BytesIO(), "empty.pdf")]}),
        ("conditions", {"conditions": [condition("olga")]}),
        ("conditions", {"conditions": [condition("mei", days=-1)]}),
    ):
        with pytest.raises(InvalidInput) as error:
            validate(record, by=cards.viktor, **fields)
        assert list(error.value.fields) == [field]
    assert not Validation.objects.exists()


def test_gate_follows_the_latest_validation(cards, record, change, skip_days):
    assert "No validation covers" in gate_of(change).outcome.message
    validate(record, by=cards.viktor, days=2)
    passing = gate_of(change)
    assert passing.is_passing
    skip_days(2)
    assert gate_of(change).is_passing  # valid through its last day
    skip_days(1)
    expired = gate_of(change)
    assert "expired on" in expired.outcome.message
    validate(record, by=cards.viktor, outcome="rejected")
    rejected = gate_of(change)
    assert not rejected.is_passing
    assert rejected.violations != expired.violations  # one waiver cannot cover both
    validate(record, by=cards.viktor)
    assert gate_of(change).statement_entry != passing.statement_entry


def test_validation_of_one_version_does_not_cover_another(cards, record, version, change):
    validate(record, by=cards.viktor, version=cards.version().version)
    assert not gate_of(change).is_passing
    validate(record, by=cards.viktor, version=version.version)
    assert gate_of(change).is_passing


def test_validation_does_not_cover_a_version_that_its_validator_trained(cards, record, change):
    validate(record, by=cards.viktor)
    own = cards.scene.version("credit-model", kind="model", by=cards.viktor)
    assert "trained" in gate_of(cards.scene.request(cards.scene.release(own))).outcome.message


def test_gate_reads_findings_and_conditions(cards, record, change, skip_days):
    owed = validate(record, by=cards.viktor, conditions=[condition("mei", 1)]).conditions.get()
    finding = raise_finding(record, description="Unstable.", severity="high", by=cards.viktor)
    assert not gate_of(change).is_passing
    with pytest.raises(SelfApproval):
        resolve_validator_finding(finding, comment="Fixed.", by=cards.ines)
    resolve_validator_finding(finding, comment="Fixed.", by=cards.viktor)
    assert gate_of(change).is_passing
    skip_days(2)
    validate(record, by=cards.viktor)
    assert not gate_of(change).is_passing  # a later validation does not shed the condition
    close_condition(owed, comment="Checked.", by=cards.viktor)
    assert gate_of(change).is_passing
    connection.check_constraints()


def test_condition_owner_and_their_delegate_cannot_close_it(cards, record):
    owed = validate(record, by=cards.viktor, conditions=[condition("rashid")]).conditions.get()
    delegate(cards.rashid, to=cards.sofia)
    for user in (cards.rashid, cards.sofia, cards.ines):
        with pytest.raises(SelfApproval):
            close_condition(owed, comment="Done.", by=user)


def test_api_takes_documents_and_conditions_and_serves_html_as_a_download(cards, record, client):
    html = b"<html><script>alert(1)</script></html>"
    api, url = create_api_client(cards.viktor), f"/api/v1/model-inventory/{record.pk}/validations/"
    owed = {"text": "Monitor.", "owner": "mei", "due_on": str(in_days(3))}
    body = {"outcome": "conditional", "expires_on": str(in_days(9))}
    files = [SimpleUploadedFile("a.html", html, "text/html"), SimpleUploadedFile("b.pdf", REPORT)]
    response = api.post(
        url, {**body, "file": files, "conditions": [json.dumps(owed)]}, format="multipart"
    )
    assert response.status_code == 201, response.content
    created = response.json()
    assert [(row["owner"], row["state"]) for row in created["conditions"]] == [("mei", "open")]
    bad = api.post(url, {**body, "summary": "Fine.", "conditions": ["x"]}, format="json")
    assert bad.status_code == 400
    assert api.get(url).json()["results"] == [created]
    assert api.get("/api/v1/conditions/?state=open").json()["results"] == created["conditions"]
    assert api.get("/api/v1/conditions/?state=overdue").json()["results"] == []
    client.force_login(cards.mei)
    path = f"/validation-documents/{created['documents'][0]['id']}/"
    for download in (api.get(f"/api/v1{path}"), client.get(path)):
        assert download["Content-Type"] == "application/octet-stream"
        assert download["Content-Disposition"].startswith("attachment")
        assert b"".join(download.streaming_content) == html


def test_pages_record_a_validation_and_handle_its_follow_up(cards, record, client):
    client.force_login(cards.viktor)
    url = reverse("releases:validate", args=[record.pk])
    form = {"outcome": "conditional", "expires_on": in_days(9), "summary": "Sound."}
    form |= {"condition_0_text": "Monitor drift.", "condition_0_owner": "Mei"}
    refused = client.post(url, {**form, "file": SimpleUploadedFile("report.pdf", REPORT)})
    assert refused.status_code == 422
    assert "Select the documents again" in refused.text
    assert client.post(url, {**form, "condition_0_due_on": in_days(2)}).status_code == 302
    raised = {"description": "Unstable.", "severity": "high"}
    client.post(reverse("releases:raise-finding", args=[record.pk]), raised)
    finding, owed = record.findings.get(), record.conditions.get()
    page = client.get(f"/findings/{finding.pk}/", follow=True)
    assert page.redirect_chain == [(record.get_absolute_url(), 302)]
    assert "Monitor drift." in page.text
    for user, text in ((cards.mei, "Monitor drift."), (cards.ines, "Unstable.")):
        client.force_login(user)
        assert text in client.get(reverse("portal:inbox")).text
        assert client.get(url).status_code == 403
    client.force_login(cards.viktor)
    for path in (f"/findings/{finding.pk}/resolve/", f"/conditions/{owed.pk}/close/"):
        assert client.get(path).status_code == 200
        assert client.post(path, {"comment": "Checked."}).status_code == 302
        assert client.post(path, {"comment": "Checked."}).status_code == 409


def test_retention_keeps_a_file_that_a_validation_shares(cards, record, version):
    evidence = cards.scene.evidence(version, REPORT, "document")
    validate(record, by=cards.viktor)
    Evidence.objects.filter(pk=evidence.pk).update(pruned_at=timezone.now())
    remove_pruned_files()
    with open_evidence_file(evidence.sha256) as file:
        assert file.read() == REPORT


def test_erasure_removes_the_authors_texts(cards, record):
    validate(record, by=cards.viktor, summary="Private words.", conditions=[condition("ines")])
    finding = raise_finding(record, description="Private words.", severity="low", by=cards.viktor)
    erase(cards.ines)
    finding.refresh_from_db()
    assert ERASED_PLACEHOLDER not in {finding.sentence, Condition.objects.get().text}
    erase(cards.viktor)
    finding.refresh_from_db()
    assert finding.sentence == Condition.objects.open().get().text == ERASED_PLACEHOLDER
    assert "Private" not in Validation.objects.get().summary


def test_rejection_follows_the_content_to_another_record(cards, version, record):
    cards.scene.use_policy(gates=[GATE])
    cards.scene.version("renamed", kind="model")
    other = create_record(cards.project, "renamed")
    validate(record, outcome="rejected", expires_on=None, summary="Biased.", by=cards.viktor)
    validate(other, by=cards.viktor)
    copy = factories.version(cards.project, "renamed", "9", kind="model", digest=version.digest)
    request = cards.scene.request(cards.scene.release(copy))
    assert "rejected the model" in gate_of(request).outcome.message
    validate(other, by=cards.viktor)
    assert gate_of(request).is_passing
    raise_finding(record, description="Unstable.", severity="low", by=cards.viktor)
    assert not gate_of(request).is_passing
