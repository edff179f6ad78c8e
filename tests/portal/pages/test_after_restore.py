"""The page for confirming the live state after a database restore."""

import html

import pytest
from django.db import transaction
from django.urls import reverse

from audit.integrity.alerts import get_open_integrity_alerts, raise_integrity_alert
from audit.integrity.models import IntegrityAlertKind
from audit.recovery.tables import RESTORE_ALERT_MESSAGE
from tests import factories

PAGE, CONFIRM = reverse("portal:after-restore"), reverse("portal:confirm-what-runs")


def page_text(response):
    return " ".join(html.unescape(response.content.decode()).split())


@pytest.fixture
def restored(world):
    factories.admin()
    with transaction.atomic():
        raise_integrity_alert(IntegrityAlertKind.RESTORED, RESTORE_ALERT_MESSAGE)


def test_restore_banner_links_administrators_to_the_recovery_page(restored, as_):
    page = page_text(as_("admin").get("/"))
    assert "The database was restored" in page
    assert f'href="{PAGE}"' in page
    assert "Resume deployments" not in page_text(as_("priya").get("/"))


@pytest.mark.reasons("unconfirmed_restore")
def test_confirmation_resumes_deployments(world, restored, as_):
    client = as_("admin")
    waiting = world.request()
    assert "Resume deployments</button>" in page_text(client.get(PAGE))
    assert waiting.label in page_text(
        client.get(PAGE)
    )  # listed because no recovery data shows whether it was deployed
    response = client.post(CONFIRM, follow=True)
    assert response.redirect_chain == [(PAGE, 302)]
    assert "Superseded change requests were withdrawn" in page_text(response)
    assert get_open_integrity_alerts() == []
    assert "Deployments are not paused for a restore." in page_text(
        client.post(CONFIRM, follow=True)
    )


def test_recovery_page_is_hidden_from_other_users(restored, as_):
    for username in ("oskar", "sofia"):
        assert as_(username).get(PAGE).status_code == 404
        assert as_(username).post(CONFIRM).status_code == 404
    assert len(get_open_integrity_alerts()) == 1
