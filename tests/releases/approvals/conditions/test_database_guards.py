"""The database rejects the writes with which version 0.5.0 would ignore a rule's `when`."""

import pytest
from django.db import IntegrityError, transaction

from releases.models import ChangeRequest, PolicyActivation
from tests.releases.approvals.conditions.scenario import DATABASE, ENGINEERING, MixedTeam

pytestmark = pytest.mark.django_db

MESSAGE = r"has conditions, which need Gatehouse 0\.6\.0"


@pytest.fixture
def team():
    return MixedTeam(approvals=[ENGINEERING, DATABASE], standard={"max_artifacts": 1})


def test_version_without_conditions_cannot_activate_them(team):
    environment = team.request(team.change("app.py")).environment
    activation = PolicyActivation.objects.get(environment=environment, ended_at=None)
    activation.pk, activation.knows_conditions = None, False
    with pytest.raises(IntegrityError, match=MESSAGE), transaction.atomic():
        activation.save()


def test_version_without_conditions_cannot_exempt_a_standard_change(team):
    team.deploy(team.change("app.py"))
    request = team.request(team.change("app.py"))
    assert request.statement.document["standard"]["result"] is True
    with pytest.raises(IntegrityError, match=MESSAGE), transaction.atomic():
        ChangeRequest.objects.filter(pk=request.pk).update(blocking_wording=4)
