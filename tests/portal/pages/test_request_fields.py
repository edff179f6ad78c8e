"""What a requester fills in stands once, on the model."""

from datetime import timedelta

import pytest
from django.utils import timezone

from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.statement import format_statement_fields
from releases.approvals.statement import describe_statement_changes
from releases.models import ChangeRequest

FORM = "/projects/payments/change-requests/new/"
STATED = {
    "statement", "change_request", "kind", "project", "release", "environment", "target", "policy", "gates",
    "not_before", "running",
}  # fmt: skip
"""What every statement says; standing signatures were given to exactly this."""


def test_a_field_named_on_the_model_is_asked_for_shown_and_signed_everywhere(
    world, as_, monkeypatch
):
    """A column that nobody fills in stands for a new one."""
    before = world.request()
    assert set(before.statement.document) == STATED
    monkeypatch.setattr(
        ChangeRequest, "REQUESTER_FIELDS", (*ChangeRequest.REQUESTER_FIELDS, "deployed_at")
    )
    when = (timezone.now() + timedelta(days=2)).replace(second=0, microsecond=0)
    priya = as_("priya")

    release = world.release()
    assert "Deployed at" in priya.get(FORM).content.decode()
    typed = {"release": release.pk, "environment": world.staging.pk, "kind": "promotion"}
    typed |= {"reason": "By hand.", "deployed_at": f"{when:%Y-%m-%dT%H:%M}"}
    page = priya.post(FORM, typed, follow=True)
    assert f"Deployed at: {when.day} {when:%b %Y, %H:%M} UTC" in page.content.decode()

    release = world.release()
    body = {"release": release.pk, "environment": "staging", "reason": "By program."}
    answer = priya.post(
        "/api/v1/projects/payments/change-requests/",
        body | {"deployed_at": when.isoformat()},
        content_type="application/json",
    )
    assert answer.json()["deployed_at"] == f"{when:%Y-%m-%dT%H:%M:%S.%fZ}"

    for made in ChangeRequest.objects.exclude(pk=before.pk):
        document = made.statement.document
        assert set(document) == {*STATED, "deployed_at"}
        assert "Deployed at" in dict(
            format_statement_fields(ChangeRequestDetail.load(made.pk, world.vera))
        )
        without = {name: value for name, value in document.items() if name != "deployed_at"}
        assert describe_statement_changes(without, document) == ["the deployed at"]


def test_nobody_asks_with_what_is_not_theirs_to_fill_in(world):
    with pytest.raises(TypeError, match="One does not ask with state"):
        world.request(state="approved")
