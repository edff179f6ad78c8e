"""No project data reaches an outsider through any route, export, feed or message.

Routes and models are discovered, so new ones are tested automatically. If the test fails for one
that you added, plant the marker in ``scenario.py``, add values for its URL parameters, or state a
reason below.
"""

import io
import logging
import zipfile

import pytest
from django.apps import apps
from django.core import mail
from django.db import connection
from psycopg import sql

from audit.models import Event
from catalog.derived.maintenance import refresh_derived_tables
from catalog.models import ConfigChange, Identity, Project, User
from integrations.ci_gates.models import GateConnection
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery
from integrations.notifications.registry import get_notification_types
from models_registry.models import Finding, Registry
from portal.search.registry import get_sources
from releases.actions.calendar_feed import create_calendar_feed
from releases.models import ChangeRequest, ModelCard, Period
from tests import factories
from tests.assurance.packs.pack_builder import PackBuilder, read_pack_zip
from tests.integrations.notifications.helpers import queue_all, send_due
from tests.isolation import scenario
from tests.isolation.crawler import Visitor, all_routes, find_marker
from tests.isolation.scenario import HIDDEN, MARKER, NEIGHBOR, Scenario

LINKS_ONLY = "links other objects, whose markers show if it leaks"
MODELS_WITHOUT_MARKER = {
    "admission.BreakGlass": "read only through its environment, whose routes are visited",
    "admission.Enforcement": "read only through its environment, whose routes are visited",
    "assurance.AccessReview": LINKS_ONLY,
    "audit.Leaf": "stores only the position of an event",
    "audit.RefusedEntry": "stores only why the sequencer rejected an event",
    "catalog.Deputy": LINKS_ONLY,
    "catalog.EnvironmentUserObjectPermission": LINKS_ONLY,
    "catalog.ImageCheck": LINKS_ONLY,
    "catalog.Membership": LINKS_ONLY,
    "catalog.ProjectUserObjectPermission": LINKS_ONLY,
    "catalog.ServiceAccount": "its name is on its user, which has the marker",
    "deployments.ConfigurationBaseline": "encrypted, and never displayed",
    "deployments.Deployment": LINKS_ONLY,
    "deployments.FindingDiff": (
        "encrypted, and read only through its finding; see test_diff_is_hidden_outside_its_project "
        "in tests/deployments/findings/test_configuration.py"
    ),
    "deployments.ReviewedOverlap": LINKS_ONLY,
    "deployments.RunningReport": LINKS_ONLY,
    "releases.AutoPromotion": LINKS_ONLY,
    "releases.BaselinePolicy": LINKS_ONLY,
    "releases.ArtifactRetirement": LINKS_ONLY,
    "releases.EnvironmentState": LINKS_ONLY,
    "releases.StateItem": LINKS_ONLY,
    "releases.ChangeRecord": "read only through its change request, which has the marker",
    "releases.CommitLookup": "a queue of the workers, which is never displayed",
    "releases.RecordCorrection": "read only through its change request, which has the marker",
    "releases.Contributor": LINKS_ONLY,
    "releases.DigestKey": "encrypted, and never displayed",
    "releases.HelmValues": "encrypted, and never displayed",
    "releases.RenderedDiff": "encrypted, and read only through its change request",
    "releases.IndexedReport": LINKS_ONLY,
    "releases.ModelCard": "its text is in its revisions",
    "releases.ModelSubscription": LINKS_ONLY,
    "releases.Pin": LINKS_ONLY,
    "releases.PolicyActivation": LINKS_ONLY,
    "releases.ReleaseItem": LINKS_ONLY,
    "releases.ReportRun": "stores only hashes of test names",
    "releases.ValidationDocument": "read only through its validation, which has the marker",
}
ROUTES_NOT_VISITED = {
    "accounts/logout/": "ends the session",
    "api/v1/schema/": "static, and slow to generate",
    "api/v1/docs/": "static, and slow to generate",
}
NO_PROJECT_DATA = "concerns no project, and the scenario has no such object"
ROUTES_WITHOUT_OBJECT = {
    "audit/destinations/": NO_PROJECT_DATA,
    "privacy/erasures/": NO_PROJECT_DATA,
    "privacy/holds/": NO_PROJECT_DATA,
    "accounts/sso/": NO_PROJECT_DATA,
    "accounts/resume/": NO_PROJECT_DATA,
    "accounts/security/": NO_PROJECT_DATA,
    "identity-providers/": NO_PROJECT_DATA,
    "linked-accounts/": NO_PROJECT_DATA,
    "settings/directory/": NO_PROJECT_DATA,
    "audit/log/tile/": "only readers of the whole log get entries; the scenario publishes no files",
    "<api_number:number>/diff/": (
        "the scenario renders no manifests; see test_diff_is_hidden_outside_its_project in "
        "tests/deployments/rendering/test_approval.py"
    ),
    "evidence-kinds/": NO_PROJECT_DATA,
    "policies/<slug:name>/compare/": "compares two organization-wide documents",
}
"""Parts of routes that return 404 even for an administrator. They are still visited."""
QUERIES = (
    f"?project={HIDDEN}&agenda=1-2-3",
    "?actors=all&since=2020-01-01&show=all",
    f"?q={MARKER}&text={MARKER}&digest={scenario.SHARED_DATA}",
)
"""Also tried on every route without parameters."""


def parameter_values(calendar_secrets):
    """The hidden project's identifiers, and those of shared objects that lead to it."""
    event = Event.objects.filter(project=HIDDEN).earliest("pk")
    periods = list(Period.objects.values_list("pk", flat=True))
    own_requests = ChangeRequest.objects.filter(project__slug=NEIGHBOR)
    model_version = ModelCard.objects.get().artifact_version_id
    service_account, tom = (
        User.objects.get(username=scenario.SERVICE_ACCOUNT),
        factories.person("tom"),
    )
    delivery = Delivery.objects.filter(subscription__project__slug=HIDDEN).earliest("pk")
    return {
        "pk": [1],
        "artifact-versions/pk": [1, model_version],
        "baseline-policies/name": ["baseline"],
        "config-reviews/review": [ConfigChange.objects.exclude(review=None).latest("pk").review],
        "config-changes/pk": list(ConfigChange.objects.values_list("pk", flat=True)),
        "identities/pk": list(
            Identity.objects.filter(user__in=[service_account, tom]).values_list("pk", flat=True)
        ),
        "deliveries/pk": [delivery.pk],
        "tokens/pk": [1, 2],
        "mlflow-webhooks/key": [Registry.objects.get().webhook_key],
        "gate-calls/key": [GateConnection.objects.get().key],
        "bars/pk": [1, 2],
        "calendar/pk": periods,
        "change-windows/pk": periods,
        "events/pk": [event.pk],
        "freezes/pk": periods,
        "release-trains/pk": [1, 2, 3],
        "release-train-templates/pk": [1, 2],
        "model-findings/pk": list(Finding.objects.for_models().values_list("pk", flat=True)),
        "findings/pk": [
            1,
            *Finding.objects.filter(kind="vulnerability").values_list("pk", flat=True),
        ],
        "manual-fixes/pk": [1],
        "monitoring-rules/pk": [1],
        "change-requests/number": [1, *own_requests.values_list("number", flat=True)],
        "versions/number": [1],
        "projects/slug": [HIDDEN, NEIGHBOR],
        "roles/slug": ["developer"],
        "sso/slug": ["okta"],
        "identity-providers/slug": ["okta"],
        "linked-accounts/slug": ["okta"],
        "directory/slug": ["okta"],
        "resume/key": ["none"],
        "uidb64": ["MQ"],
        "token": ["invalid"],
        "teams/slug": ["platform"],
        "environments/name": [scenario.STAGING, "staging"],
        "clusters/name": ["east"],
        "evidence-kinds/name": ["junit"],
        "help/name": ["administration/secrets"],
        "images/name": ["change-request"],
        "policies/name": ["standard"],
        "retention/name": ["addresses"],
        "secrets/name": [MARKER],
        "signal-sources/name": [scenario.SOURCE, "prometheus"],
        "signals/name": [scenario.SOURCE, "prometheus"],
        "streams/name": [event.stream],
        "/name": ["CC8.1"],
        "framework": ["soc2"],
        "service-accounts/username": [scenario.SERVICE_ACCOUNT, "lending-ci"],
        "username": ["tom"],
        "pseudonym": [service_account.pseudonym],
        "artifact": [scenario.ARTIFACT],
        "channel": ["email"],
        "delivery": [delivery.pk],
        "kind": ["csv"],
        "new/kind": ["alertmanager", "file"],
        "trusts/kind": ["github"],
        "secret": calendar_secrets,
        "source": [scenario.SOURCE],
        "step": ["people"],
        "path": ["Users"],
        "tile": ["entries/000.p/1"],
        "uid": [event.uid],
        "version": [scenario.RELEASE],
    }


def project_owned_models():
    """Return the models that name a project, directly or through other models."""
    owned, models = {Project}, set(apps.get_models())
    while added := {
        model
        for model in models - owned
        for field in model._meta.get_fields()
        if field.concrete
        and (field.related_model in owned or field.name in {"project", "projects", "project_ids"})
    }:
        owned |= added
    return owned


def has_marker(model):
    query = sql.SQL("SELECT 1 FROM {} t WHERE t::text ILIKE %s LIMIT 1")
    with connection.cursor() as cursor:
        cursor.execute(query.format(sql.Identifier(model._meta.db_table)), [f"%{MARKER}%"])
        return cursor.fetchone() is not None


def check_models():
    unmarked = {model._meta.label for model in project_owned_models() if not has_marker(model)}
    for label in sorted(unmarked - MODELS_WITHOUT_MARKER.keys()):
        yield f"{label} belongs to a project but has no marker"


def check_messages(server):
    recipients = {message.to[0] for message in mail.outbox if MARKER in message.subject}
    assert "omar@example.com" in recipients, "members are notified"
    assert server.calls, "the neighbor's webhook is called"
    for message in mail.outbox:
        context = find_marker(f"{message.subject} {message.body} {message.alternatives}")
        if context and message.to[0] in {"lena@example.com", "olga@example.com"}:
            yield f"mail to {message.to[0]}: {context}"
    if context := find_marker(str(server.calls)):
        yield f"webhook: {context}"


def check_pack(pack):
    with zipfile.ZipFile(io.BytesIO(read_pack_zip(pack))) as archive:
        for name in archive.namelist():
            if context := find_marker(f"{name} {archive.read(name).decode(errors='replace')}"):
                yield f"evidence pack, {name}: {context}"


def check_search(admin, *outsiders):
    """Search for hidden objects without sending the marker, which a response may echo."""
    queries = (MARKER[:-1], f"{MARKER[:-1]}i", "text", "shared", "staging", "a" * 7)
    for query in (*queries, scenario.SHARED_DIGEST, scenario.SHARED_CVE, scenario.FEED_CVES[0]):
        for url in (f"/search/?q={query}", f"/api/v1/search/?q={query}"):
            assert admin.find_leak("get", url), f"{url} finds a hidden object"
            yield from (outsider.find_leak("get", url) for outsider in outsiders)
    _, found = admin.request("get", f"/api/v1/search/?q={MARKER}")
    for name in get_sources():
        if f'"type":"{name}"' not in found:
            yield f"search finds no {name} with a marker"


def check_routes(values, olga, lena):
    admin = Visitor(factories.admin())
    for route in all_routes():
        if route.pattern in ROUTES_NOT_VISITED:
            continue
        urls = [url for url in route.urls(values) if f"{HIDDEN}/environments/staging" not in url]
        # A route that gives 404 to everyone would pass without being tested.
        is_exempt = any(part in route.pattern for part in ROUTES_WITHOUT_OBJECT)
        statuses = (admin.request(route.methods[0], url)[0] for url in urls)
        if "<" in route.pattern and not is_exempt and all(status == 404 for status in statuses):
            yield f"{route.pattern} has no object to test with"
        for method in route.methods:
            yield from (lena.find_leak(method, url) for url in urls)
        # Writes without any role fail earlier than those above, so only reads are repeated.
        if "get" in route.methods:
            yield from (olga.find_leak("get", url) for url in urls if NEIGHBOR not in url)
        if "get" in route.methods and "<" not in route.pattern:
            yield from (lena.find_leak("get", f"{urls[0]}{query}") for query in QUERIES)
    yield from check_search(admin, olga, lena)
    for export_format in ("csv", "jsonl"):
        yield lena.find_leak("post", "/audit/export/", {"format": export_format})
    assert admin.find_leak("get", "/api/v1/projects/"), "the crawler finds a marker that is there"


def check_inventory(*outsiders):
    admin = Visitor(factories.admin())
    assert admin.find_leak("get", "/inventory/"), "the overview lists the marker"
    for path in ("/inventory/", "/inventory/export.csv", "/api/v1/inventory/"):
        for query in (
            *(f"vulnerability={cve}" for cve in (scenario.SHARED_CVE, *scenario.FEED_CVES)),
            "package=shared",
        ):
            assert admin.find_leak("get", f"{path}?{query}"), "the inventory lists the marker"
            yield from (user.find_leak("get", f"{path}?{query}") for user in outsiders)


@pytest.mark.timeout(1200)
@pytest.mark.django_db(transaction=True)
@pytest.mark.usefixtures("secrets")
@pytest.mark.slow
def test_outsiders_never_see_a_marker(settings, tmp_path, server, caplog):
    caplog.set_level(logging.ERROR, "django_structlog")
    caplog.set_level(logging.ERROR, "django.request")
    settings.LOG_ROOT, settings.WITNESS_POLICY_FILE = tmp_path / "log", ""
    projects = Scenario.create_projects()
    assert projects.hidden.project.pk == 1, "the URL parameters rely on fresh sequences"
    projects.populate()
    olga, lena = factories.person("olga"), factories.person("lena")
    for user in (olga, lena):
        subscribe(channel="email", events=list(get_notification_types()), by=user)
    subscribe(
        channel="webhook",
        address=server.url,
        secret="token",
        events=list(get_notification_types()),
        project=projects.neighbor.project,
        by=lena,
    )
    server.answers["POST /"] = (200, {})
    refresh_derived_tables()
    queue_all()
    send_due()
    pack_builder = PackBuilder(settings.LOG_ROOT)
    pack_builder.pack(factories.admin(), project=HIDDEN)
    pack = pack_builder.pack(lena, project=NEIGHBOR, control="soc2/CC8.1")
    values = parameter_values([create_calendar_feed(by=user) for user in (olga, lena)])

    problems = [
        *check_models(),
        *check_messages(server),
        *check_pack(pack),
        *check_inventory(Visitor(olga), Visitor(lena)),
        *check_routes(values, Visitor(olga), Visitor(lena)),
    ]

    report = "\n".join(filter(None, problems))
    assert not report, report
