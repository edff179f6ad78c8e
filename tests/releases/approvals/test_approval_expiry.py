"""The verdict when an approval expires."""

from datetime import timedelta

import pytest
from django.utils import timezone

from tests.releases.team import Team
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.django_db


def test_may_deploy_ends_with_the_approval(monkeypatch):
    team = Team(approval_ttl_hours=1)
    request = team.request(team.build("ann"))
    team.approve(request, team.ben)
    expiry = request.approvals.get().given_at + timedelta(hours=1)
    api, url = create_api_client(team.ann), f"/api/v1/change-requests/{request.number}/verdict/"
    monkeypatch.setattr(timezone, "now", lambda: expiry - timedelta(seconds=1))
    team.refresh(request)
    assert api.get(url).json()["may_deploy"]

    monkeypatch.setattr(timezone, "now", lambda: expiry)

    assert not api.get(url).json()["may_deploy"]
