"""Gatehouse as a company runs it: the chart's commands and environment, with production settings.

There are two web and two worker instances without a shared directory, behind TLS, with PgBouncer,
S3 and an OpenID Connect provider. The test uses only HTTP, a browser and documented commands.
"""

import json
import shutil
import subprocess
import sys
import zipfile
from contextlib import ExitStack, closing
from datetime import timedelta
from hashlib import sha256

import httpx
import pytest
from django.utils import timezone
from playwright.sync_api import expect

from audit.tlog.keys import SigningKey
from tests.e2e.api_client import ApiClient
from tests.e2e.company import STAGING, Company
from tests.e2e.installation import Installation, reuse_migrated_database
from tests.factories import PASSWORD
from tests.releases.scenario import junit
from tests.support import chart
from tests.support.glewlwyd import requires_glewlwyd, run_glewlwyd
from tests.support.ingress import Ingress
from tests.support.object_store import requires_object_store
from tests.support.passkeys import VirtualAuthenticator, use_passkey
from tests.support.pgbouncer import PGBOUNCER, run_pgbouncer
from tests.support.services import Services
from tests.support.wait import wait_for

pytestmark = [
    pytest.mark.no_rerun,
    chart.requires_helm,
    requires_glewlwyd,
    requires_object_store,
    pytest.mark.requires(PGBOUNCER, reason="PgBouncer is not installed", is_server=True),
    pytest.mark.slow,
    pytest.mark.timeout(900),
]

POLICY = STAGING | {
    "approvals": [{"name": "security", "roles": ["security"], "required": 1}],
    "reauthentication": "passkey",
}
VALUES = {
    "host": "localhost",
    "web": {"processes": 1},
    "workers": {
        "default": {"queues": ["default", "carry_out"], "replicas": 2},
        "deployments": None,
    },
    "secrets": {"SSO_PROVIDERS": {"secret": "sso", "key": "providers"}},
    "mounts": {"KUBERNETES_CREDENTIALS_DIR": {"secret": "clusters"}},
    "backup": {"enabled": True, "existingClaim": "backups"},
}


@pytest.fixture
def ingress(tmp_path, monkeypatch):
    with closing(Ingress(tmp_path)) as proxy:
        monkeypatch.setenv("SSL_CERT_FILE", str(proxy.certificate))
        yield proxy


@pytest.fixture
def provider(tmp_path, ingress):
    with run_glewlwyd(tmp_path, [f"{ingress.url}/accounts/sso/company/callback/"]) as server:
        server.add_user("sofia")
        yield server


@pytest.fixture
def keys(tmp_path):
    return chart.create_keys("localhost", tmp_path / "keys")


@pytest.fixture
def create_installation(tmp_path, ingress, provider, keys):
    """Return a function that creates an empty installation. Installations share only the keys."""
    settings = {
        "PUBLIC_URL": ingress.url,
        "OUTGOING_ALLOWED_HOSTS": "127.0.0.1",
        "CARRY_OUT_STEADY_SECONDS": 0,
    }
    # Glewlwyd never reports auth_time.
    options = {"create_accounts": True, "allow_unconfirmed_first_factor": True}
    secrets = {
        "gatehouse-keys": keys,
        "sso": {"providers": json.dumps([provider.provider_fields | options])},
        "clusters": {"sandbox": "a-bearer-token"},
    }
    with ExitStack() as stack:
        servers = Services.start()
        stack.callback(servers.stop)
        reuse_migrated_database(servers.postgres, "installation_1")
        pooler = stack.enter_context(run_pgbouncer(servers.postgres))

        def create(number):
            installation = Installation(
                tmp_path / f"installation_{number}",
                postgres=servers.postgres,
                pooler=pooler,
                redis_url=servers.valkey.url(number),
                ingress=ingress,
                secrets=secrets,
                values=VALUES | {"settings": settings},
            )
            return stack.enter_context(closing(installation))

        yield create


@pytest.fixture
def page(browser, ingress):
    with browser.new_context(base_url=ingress.url, ignore_https_errors=True) as context:
        context.set_default_timeout(60_000)
        yield context.new_page()


@pytest.fixture
def company(ingress, sandbox_cluster):
    with closing(Company(ingress.url, sandbox_cluster.url)) as company:
        yield company


def sign_in(page, provider, *, has_passkey=False):
    page.context.clear_cookies()
    page.goto("/accounts/login/")
    page.get_by_text("Sign in with Company").click()
    provider.sign_in_browser(page, "sofia")
    if has_passkey:
        use_passkey(page)
    expect(page.get_by_role("heading", level=1)).to_have_text("Inbox", timeout=60_000)


def add_passkey(page, provider):
    """The first factor needs a confirmation at the identity provider."""
    page.goto("/accounts/security/passkeys/add/")
    provider.sign_in_browser(page, "sofia")
    page.get_by_role("button", name="Add passkey").click()
    expect(page.get_by_text("Added the passkey.")).to_be_visible(timeout=60_000)


def set_up_project(company, installation):
    installation.manage("create_admin", "root", stdin=f"{PASSWORD}\n")
    token = installation.manage("issue_token", "root").strip()
    company.callers["admin"] = admin = ApiClient(company.server, token)
    admin.post("projects/", {"slug": "payments", "name": "Payments", "risk_tier": "high"})
    admin.post("people/", {"username": "dana", "full_name": "Dana", "email": "dana@example.com"})
    admin.post("projects/payments/members/", {"user": "sofia", "role": "security"})
    admin.post("projects/payments/service-accounts/", {"username": "ci-payments"})
    admin.post("projects/payments/members/", {"user": "ci-payments", "role": "ci"})
    token_request = {
        "name": "pipeline",
        "scopes": ["read", "artifacts", "releases", "changes"],
        "expires_at": (timezone.now() + timedelta(days=1)).isoformat(),
    }
    issued = admin.post("service-accounts/ci-payments/tokens/", token_request)
    company.callers["ci"] = ApiClient(company.server, issued["token"])
    admin.post(
        "clusters/", {"name": "sandbox", "server": company.cluster, "credentials": "sandbox"}
    )
    admin.post("policies/", {"name": "standard", "title": "Standard"})
    admin.post("policies/standard/versions/", {"document": POLICY})
    admin.post("policies/standard/versions/1/publish/", status=200)
    for position, name in enumerate(("staging", "production"), start=1):
        path, namespace = f"projects/payments/environments/{name}", f"payments-{name}"
        company.namespace(namespace)
        environment = {"name": name, "tier": name, "position": position}
        admin.post("projects/payments/environments/", environment)
        admin.put(f"{path}/policy/", {"policy": "standard", "version": 1})
        target = {"executor": "kubernetes", "cluster": "sandbox", "namespace": namespace}
        admin.put(f"{path}/target/", target)


def approve_and_deploy(company, page, release):
    number = company.submit(release, "staging")["number"]
    company.wait_for_checks(number)
    request = company.ci.get(f"change-requests/{number}/")
    assert request["state"] == "awaiting_approval", request["blocking"]
    page.goto(f"/change-requests/CR-{number}/")
    page.get_by_role("button", name="Approve").click()
    use_passkey(page)
    expect(page.get_by_text("re-authenticated with a passkey").first).to_be_visible(timeout=60_000)
    assert company.verdict(number)["decision"] == "deployed"
    digests = {image["digest"] for image in release["images"]}
    wait_for(lambda: company.running("payments-staging") == digests)


def download_twice(client, path):
    """Two requests in a row reach both web instances."""
    first, second = (client.http.get(path).raise_for_status().content for _ in range(2))
    assert first == second
    return first


def build_pack(company):
    path = f"audit/packs/{company.admin.post('audit/packs/', {'mode': 'full'})['id']}/"
    wait_for(
        lambda: company.admin.get(path)["state"] in {"ready", "failed"}, seconds=120, every=0.5
    )
    assert company.admin.get(path)["state"] == "ready", company.admin.get(path)["reason"]
    return f"{path}file/"


def verify_pack(content, home, keys, *options):
    """Run the pack's own verifier, and trust only the keys that the operator created."""
    (home / "pack.zip").write_bytes(content)
    with zipfile.ZipFile(home / "pack.zip") as pack:
        files = {name.rpartition("/")[2]: pack.read(name) for name in pack.namelist()}
    assert files[sha256(junit()).hexdigest()] == junit()
    assert b"passkey" in files["approvals.csv"]
    (home / "verify.py").write_bytes(files["gatehouse_verify.py"])
    pack_key = subprocess.check_output(["ssh-keygen", "-yf", home / "keys/pack_key"], text=True)
    (home / "signers").write_text(f'gatehouse namespaces="gatehouse-pack" {pack_key}')
    log_key = SigningKey.parse(keys["signer_key"].strip()).verifier
    command = ["verify.py", "pack.zip", f"--log-key={log_key}", "--signers=signers", *options]
    result = subprocess.run(
        [sys.executable, *command], cwd=home, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert "omitted_attachments.json" not in files


def check_health(installation):
    wait_for(lambda: httpx.get(f"{installation.ingress.url}/readyz", timeout=30).is_success)
    for pod in installation.services:
        assert pod.passes("liveness"), pod.name
    for pod in installation.node.pods:
        assert pod.find_writes_to_root() == []
        assert "Traceback" not in pod.log, pod.log


def test_company_releases_backs_up_and_restores(
    create_installation, provider, keys, page, company, tmp_path
):
    original = create_installation(1)
    original.install()
    assert (len(original.find("web")), len(original.find("worker"))) == (2, 2)

    VirtualAuthenticator(page)
    sign_in(page, provider)
    add_passkey(page, provider)
    set_up_project(company, original)
    release = company.release("1.0.0")
    company.bind()
    report = company.ci.upload(f"releases/{release['id']}/evidence/", "junit", junit())
    report_path = f"evidence/{report['id']}/raw/"
    assert download_twice(company.ci, report_path) == junit()
    approve_and_deploy(company, page, release)

    pack_path = build_pack(company)
    pack = download_twice(company.admin, pack_path)
    verify_pack(pack, tmp_path, keys)
    checkpoint = company.admin.http.get("audit/log/checkpoint").raise_for_status().content
    (tmp_path / "checkpoint").write_bytes(checkpoint)

    original.run_job("backup")
    check_health(original)
    original.node.close()

    restored = create_installation(2)
    [backup] = original.node.claim("backups").glob("*.tar")
    shutil.copy(backup, restored.node.claim("backups"))
    assert "The audit log verifies" in restored.run_job("restore", restore={"file": backup.name})
    restored.install()
    restored.manage("confirm_what_runs", "--yes")

    # The files, the tokens, the linked identity and the passkey all work again.
    assert download_twice(company.ci, report_path) == junit()
    assert download_twice(company.admin, pack_path) == pack
    sign_in(page, provider, has_passkey=True)
    approve_and_deploy(company, page, company.release("1.1.0"))
    verify_pack(
        download_twice(company.admin, build_pack(company)), tmp_path, keys, "--earlier=checkpoint"
    )
    check_health(restored)
