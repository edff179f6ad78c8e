"""The page on which somebody confirms what runs after a restore."""

import html

import pytest
from django.db import transaction
from django.urls import reverse

from audit.integrity.alerts import get_open_integrity_alerts, raise_integrity_alert
from audit.integrity.models import IntegrityAlertKind
from audit.recovery.tables import RESTORE_ALERT_MESSAGE
from tests import factories

PAGE, CONFIRM = reverse("portal:after-restore"), reverse("portal:confirm-what-runs")


def said(answer):
    return " ".join(html.unescape(answer.content.decode()).split())


@pytest.fixture
def restored(world):
    factories.admin()
    with transaction.atomic():
        raise_integrity_alert(IntegrityAlertKind.RESTORED, RESTORE_ALERT_MESSAGE)


def test_every_page_leads_administrators_to_it(restored, as_):
    page = said(as_("admin").get("/"))
    assert "The database was restored" in page
    assert f'href="{PAGE}"' in page
    assert "Confirm what runs" not in said(as_("priya").get("/"))


def test_a_confirmation_lets_changes_be_carried_out_again(world, restored, as_):
    client = as_("admin")
    waiting = world.request()
    assert "I know what runs" in said(client.get(PAGE))
    assert waiting.label in said(client.get(PAGE))  # no recovery says what happened to it since
    answer = client.post(CONFIRM, follow=True)
    assert answer.redirect_chain == [(PAGE, 302)]
    assert "but for those that newer work has overtaken" in said(answer)
    assert get_open_integrity_alerts() == []
    assert "No restore waits" in said(client.post(CONFIRM, follow=True))


def test_nobody_else_sees_it(restored, as_):
    for username in ("oskar", "sofia"):
        assert as_(username).get(PAGE).status_code == 404
        assert as_(username).post(CONFIRM).status_code == 404
    assert len(get_open_integrity_alerts()) == 1
