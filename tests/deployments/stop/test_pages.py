"""Pages and messages lead from a hung or failed deployment to its rollback."""

import re

import pytest

from audit.models import Event
from deployments.live_state.rollback import roll_back
from integrations.notifications.channels import webhook
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.kinds.failed import KIND
from releases.audit_events import ReleaseEvent
from releases.history.rollback_links import get_failure_rollback_url, get_rollback_url
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import run
from tests.deployments.stop import test_reported
from tests.deployments.stop.support import REASON, on_call, stop

pipeline, hung = test_reported.pipeline, test_reported.hung


@pytest.fixture
def read(client):
    def read_page(request):
        client.force_login(on_call(request.project))
        return client.get(f"/change-requests/{request.label}/").text

    return read_page


def get_primary(page):
    [button] = re.findall(r'<a class="btn btn-primary" href="(.*?)">(.*?)</a>', page)
    return button


def test_waiting_rollback_leads_to_stopping_and_declaring_lost(client, read, hung):
    url = f"/change-requests/{hung.label}/stop/"
    assert url in read(hung)
    rollback = roll_back(hung.environment, reason=REASON, by=on_call(hung.project))
    assert get_primary(read(rollback)) == (url, f"Stop {hung.label}")
    assert "must cancel it" in client.get(url).text
    assert client.post(url, {"reason": ""}).status_code == 422
    for _ in range(2):
        assert "Stopping the deployment" in client.post(url, {"reason": REASON}, follow=True).text
    assert get_primary(read(rollback)) == (url, f"Declare {hung.label} lost")
    assert 'name="lost" value="True"' in client.get(url).text
    page = client.post(url, {"reason": REASON, "lost": "True"}, follow=True).text
    assert get_primary(page) == (f"/change-requests/{rollback.label}/", "View rollback")
    assert "already ended as errored" in client.get(url, follow=True).text


def test_developer_cannot_stop(client, hung):
    client.force_login(factories.member("dev", hung.project, "developer"))
    page = f"/change-requests/{hung.label}/"
    assert "Stop and restore" not in client.get(page).text
    assert client.get(f"{page}stop/").status_code == 403
    assert client.post(f"{page}stop/", {"reason": REASON}).status_code == 403


@pytest.mark.parametrize("status", ["failed", "interrupted"])
def test_latest_failure_offers_a_rollback(scenario, read, pipeline, hung, status):
    pipeline.report(hung, status)
    assert get_primary(read(hung)) == (get_rollback_url(scenario.staging), "Roll back")
    assert "Copy to new request" in read(hung)
    pipeline.start(scenario.request())
    assert get_primary(read(hung))[1] == "Copy to new request"


def test_restored_failure_offers_no_rollback(deployed, api, read):
    request = deployed.request()
    api.fault("error", status=422, method="PATCH")
    assert run(request).state == "failed"
    assert get_primary(read(request))[1] == "Copy to new request"


def test_failure_message_links_to_the_dialog(pipeline, hung):
    users = [on_call(hung.project), factories.member("rita", hung.project, "release-manager")]
    pipeline.report(hung, "failed")
    [context] = load_event_contexts(Event.objects.filter(type=ReleaseEvent.FAILED))
    assert {user.pk for user in users} <= set(KIND.get_recipient_ids(context))
    message = KIND.compose(context, "1")
    assert get_rollback_url(hung.environment) in message.url
    event = webhook.build_cdevent(message, is_legacy=False)
    assert event["subject"]["content"]["url"].endswith(f"/change-requests/{hung.label}/")


def test_failure_link_does_not_lead_further_back_after_the_rollback(client, pipeline, hung):
    pipeline.report(hung, "failed")
    url, user = get_failure_rollback_url(hung), on_call(hung.project)
    client.force_login(user)
    assert 'id="rollback-risks"' in client.get(url).text
    pipeline.assert_restores(roll_back(hung.environment, reason=REASON, by=user).number)
    response = client.get(url, follow=True)
    assert f"Another deployment has followed {hung.label}" in response.text
    assert "rollback" not in response.wsgi_request.GET


def test_failed_rollback_is_not_offered_again_after_its_repetition(read, pipeline, hung):
    pipeline.report(hung, "failed")
    failed = roll_back(hung.environment, reason=REASON, by=on_call(hung.project))
    pipeline.report(pipeline.start(failed), "failed")
    assert get_primary(read(failed))[1] == "Roll back again"
    again = roll_back(hung.environment, reason=REASON, by=on_call(hung.project))
    pipeline.assert_restores(again.number)
    assert get_primary(read(failed))[1] == f"View {again.label}"


def test_rollback_after_a_lost_deployment_names_what_it_replaces(read, pipeline, hung):
    rollback = ChangeRequest.objects.get(pk=stop(hung, lost=True)["rollback"])
    [context] = load_event_contexts(Event.objects.filter(type=ReleaseEvent.ERRORED))
    assert f"{rollback.label} already requests the rollback." in KIND.compose(context, "1").text
    pipeline.assert_restores(rollback.number)
    page = read(rollback)
    assert f"possibly {hung.release.artifact_versions.get().version}" in page
    assert "1 of 1 item changed" in page
