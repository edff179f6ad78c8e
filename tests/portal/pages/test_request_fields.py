"""The fields that a requester can set are declared once, on the model."""

from datetime import timedelta

import pytest
from django.utils import timezone

from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.statement import format_statement_fields
from releases.approvals.statement import describe_statement_changes
from releases.models import ChangeRequest

FORM_URL = "/projects/payments/change-requests/new/"
STATEMENT_FIELDS = {
    "statement", "change_request", "kind", "project", "release", "environment", "target", "policy", "gates",
    "not_before", "running",
}  # fmt: skip
"""The fields of every approval statement. Existing approvals depend on exactly this set."""


def test_requester_field_appears_in_the_form_api_and_statement(world, as_, monkeypatch):
    """An existing column that requesters cannot set simulates a new field."""
    before = world.request()
    assert set(before.statement.document) == STATEMENT_FIELDS
    monkeypatch.setattr(
        ChangeRequest, "REQUESTER_FIELDS", (*ChangeRequest.REQUESTER_FIELDS, "deployed_at")
    )
    when = (timezone.now() + timedelta(days=2)).replace(second=0, microsecond=0)
    priya = as_("priya")

    release = world.release()
    assert "Deployed at" in priya.get(FORM_URL).content.decode()
    data = {"release": release.pk, "environment": world.staging.pk, "kind": "promotion"}
    data |= {"reason": "By hand.", "deployed_at": f"{when:%Y-%m-%dT%H:%M}"}
    page = priya.post(FORM_URL, data, follow=True)
    assert f"Deployed at: {when.day} {when:%b %Y, %H:%M} UTC" in page.content.decode()

    release = world.release()
    body = {"release": release.pk, "environment": "staging", "reason": "By program."}
    response = priya.post(
        "/api/v1/projects/payments/change-requests/",
        body | {"deployed_at": when.isoformat()},
        content_type="application/json",
    )
    assert response.json()["deployed_at"] == f"{when:%Y-%m-%dT%H:%M:%S.%fZ}"

    for request in ChangeRequest.objects.exclude(pk=before.pk):
        document = request.statement.document
        assert set(document) == {*STATEMENT_FIELDS, "deployed_at"}
        assert "Deployed at" in dict(
            format_statement_fields(ChangeRequestDetail.load(request.pk, world.vera))
        )
        without = {name: value for name, value in document.items() if name != "deployed_at"}
        assert describe_statement_changes(without, document) == ["the deployed at"]


def test_submit_rejects_fields_that_requesters_cannot_set(world):
    with pytest.raises(TypeError, match="Unknown change request fields: state"):
        world.request(state="approved")
