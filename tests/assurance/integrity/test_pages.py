"""The Log integrity page, the alert banner and the Prometheus metrics."""

from datetime import timedelta

import pytest
from django.core.cache import cache
from django.utils import timezone

from audit.integrity.alerts import raise_integrity_alert, resolve_integrity_alert
from audit.integrity.models import IntegrityAlertKind, VerificationRun, WitnessStanding
from audit.integrity.progress import clear_progress, with_progress
from audit.models import Event, Halt
from tests import factories as make
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@pytest.fixture
def client_for(client):
    def signed_in(user):
        client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
        return client

    return signed_in


@cached_fixture
def project():
    return make.staffed_project()


def test_global_auditor_sees_integrity_status(client_for, project):
    VerificationRun.objects.create(
        origin="o.example/log",
        started_at=timezone.now(),
        ok=False,
        size=7,
        root="ab",
        checkpoints=2,
        findings=["The entry of leaf 3 was changed."],
    )
    WitnessStanding.objects.create(
        label="w1", url="https://w.example", size=5, trouble="It sleeps."
    )
    page = client_for(make.admin()).get("/audit/health/").content.decode()
    for text in ("The entry of leaf 3 was changed.", "w1", "It sleeps.", "Failed", "Healthy"):
        assert text in page


def test_reconciliation_runs_on_request(client_for, project):
    page = client_for(make.admin()).get("/audit/health/?compare").content.decode()
    assert "Memberships" in page
    assert "Match" in page
    assert "Mismatch" not in page


def test_integrity_page_returns_404_for_other_users(client_for, project):
    assert client_for(make.person("tom")).get("/audit/health/").status_code == 404


def test_alert_banner_appears_on_every_page_until_resolved(client_for, project):
    client = client_for(make.admin())
    pages = ("/", "/projects/", "/audit/", "/policies/", "/projects/payments/", "/people/")
    for address in pages:
        assert "needs attention" not in client.get(address).content.decode(), address
    cache.clear()
    raise_integrity_alert(
        IntegrityAlertKind.VERIFICATION, "The audit log does not verify: it was <cut>."
    )
    for address in pages:
        page = client.get(address).content.decode()
        assert 'role="alert"' in page, address
        assert "it was &lt;cut&gt;." in page, address
    cache.clear()
    resolve_integrity_alert(IntegrityAlertKind.VERIFICATION, "All is well.")
    for address in pages:
        assert "needs attention" not in client.get(address).content.decode(), address


def test_alert_details_require_global_audit_permission(client_for, project):
    raise_integrity_alert(
        IntegrityAlertKind.WITNESS, "The witness of Basel holds 9 entries.", about="w1"
    )
    page = client_for(make.person("tom")).get("/").content.decode()
    assert "The audit log needs attention" in page
    assert "Basel" not in page


def test_anonymous_user_sees_no_alert(client):
    raise_integrity_alert(
        IntegrityAlertKind.WITNESS, "The witness of Basel holds 9 entries.", about="w1"
    )
    assert "needs attention" not in client.get("/accounts/login/").content.decode()


def get_metrics(client, **headers):
    response = client.get("/metrics", headers=headers)
    assert response.status_code == 200
    assert response["content-type"].startswith("text/plain; version=0.0.4")
    lines = response.content.decode().splitlines()
    samples = (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))
    return {name: float(value) for name, value in samples}


def test_metrics_use_prometheus_format(client, project):
    VerificationRun.objects.create(
        origin="o.example/log", started_at=timezone.now(), ok=True, size=7, root="", checkpoints=2
    )
    WitnessStanding.objects.create(label='w"1', url="https://w.example", size=5)
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 9.", about="w1")
    Halt.objects.all()
    values = get_metrics(client)
    assert values["audit_tree_size"] == 0
    assert values["audit_pending"] > 0
    assert 0 <= values["audit_seal_lag_seconds"] < 600
    assert values["audit_last_verification_ok"] == 1
    assert values['audit_alarms{kind="witness"}'] == 1
    assert values['audit_alarms{kind="silence"}'] == 0
    assert values['audit_witness_size{witness="w\\"1"}'] == 5
    assert values["audit_halted"] == 0


def test_each_metric_is_declared_once(client, project):
    text = client.get("/metrics").content.decode()
    declared = [line.split()[2] for line in text.splitlines() if line.startswith("# TYPE")]
    assert len(declared) == len(set(declared))
    sampled = {line.split("{")[0].split()[0] for line in text.splitlines() if line[0] != "#"}
    assert sampled == set(declared)


@pytest.mark.parametrize(
    ("address", "headers", "allowed"),
    [
        ("127.0.0.1", {}, True),
        ("::1", {}, True),
        ("10.1.2.3", {}, False),
        ("", {}, False),
        ("127.0.0.1", {"X-Forwarded-For": "10.1.2.3"}, False),
        ("127.0.0.1", {"Forwarded": "for=10.1.2.3"}, False),
        ("10.1.2.3", {"Authorization": "Bearer right-token"}, True),
        ("127.0.0.1", {"X-Forwarded-For": "1.2.3.4", "Authorization": "Bearer right-token"}, True),
        ("10.1.2.3", {"Authorization": "Bearer wrong-token"}, False),
        ("10.1.2.3", {"Authorization": "Bearer "}, False),
        ("10.1.2.3", {"Authorization": "Basic right-token"}, False),
    ],
)
def test_metrics_require_token_or_local_caller(client, settings, address, headers, allowed):
    settings.METRICS_TOKEN = "right-token"
    response = client.get("/metrics", headers=headers, REMOTE_ADDR=address)
    assert response.status_code == (200 if allowed else 404)


def test_empty_metrics_token_is_never_accepted(client, settings):
    settings.METRICS_TOKEN = ""
    headers = {"Authorization": "Bearer "}
    assert client.get("/metrics", headers=headers, REMOTE_ADDR="10.1.2.3").status_code == 404


# Full verification on demand


def test_global_auditor_can_start_verification_and_see_progress(client_for, project):
    client = client_for(make.admin())
    assert client.get("/audit/health/verifying/").status_code == 286
    client.post("/audit/health/verify/")
    requests = Event.objects.filter(type="audit.verification_requested")
    assert requests.count() == 1
    assert (
        "Queued. Waiting for a worker." in client.get("/audit/health/verifying/").content.decode()
    )
    client.post("/audit/health/verify/")
    assert requests.count() == 1  # A verification is already pending.
    assert list(with_progress(iter([1, 2]), 2)) == [1, 2]
    response = client.get("/audit/health/verifying/")
    assert (response.status_code, "2 of 2 entries" in response.content.decode()) == (200, True)
    clear_progress()
    VerificationRun.objects.create(
        origin="o", started_at=timezone.now(), finished_at=timezone.now() + timedelta(seconds=1),
        ok=True, size=2, root="ab", checkpoints=1,
    )  # fmt: skip
    response = client.get("/audit/health/verifying/")
    assert (response.status_code, "All 2 entries are intact" in response.content.decode()) == (
        286,
        True,
    )


def test_other_users_cannot_start_verification(client_for, project):
    client = client_for(make.person("audrey"))
    before = Event.objects.count()
    assert client.post("/audit/health/verify/").status_code == 404
    assert client.get("/audit/health/verifying/").status_code == 404
    assert client_for(make.admin()).get("/audit/health/verify/").status_code == 405
    assert Event.objects.count() == before
