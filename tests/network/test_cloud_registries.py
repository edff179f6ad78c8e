"""Sign in to ECR and ACR under their real host names, which a proxy maps to servers on loopback."""

import base64
import os
import time
from dataclasses import dataclass, field
from urllib.parse import urlsplit

import pytest
from django.core.exceptions import ImproperlyConfigured
from django.test import Client
from werkzeug.wrappers import Request, Response

from catalog.artifacts.registries import resolve_tag
from catalog.errors import InvalidInput
from catalog.models import OciRegistry
from catalog.secrets.actions import set_secret
from common.oci import cloud_passwords
from common.oci.cloud_hosts import get_ecr_api_url, parse_identity_grants
from common.oci.errors import RegistryError, RegistryUnavailable
from releases.actions.set_oci_registry import set_oci_registry
from tests import factories
from tests.support.aws import KEY_ID, REGION, SECRET, aws, aws_error  # noqa: F401 -- a fixture
from tests.support.forward_proxy import run_intercepting_proxy

pytestmark = pytest.mark.django_db

ECR = f"123456789012.dkr.ecr.{REGION}.amazonaws.com"
ECR_API, STS = f"api.ecr.{REGION}.amazonaws.com", f"sts.{REGION}.amazonaws.com"
ACR, ENTRA = "acme.azurecr.io", "login.microsoftonline.com"
MANIFEST = b'{"schemaVersion": 2, "layers": []}'


@dataclass
class Cloud:
    """moto, and in front of it the registries and Microsoft Entra, which moto does not have."""

    moto: object
    logins: set = field(default_factory=lambda: {("AWS", "123456789012-auth-token")})
    unreachable: set = field(default_factory=set)
    realm: str = f"https://{ACR}/oauth2/token"

    def get_requests(self, host) -> list[Request]:
        return [request for request in self.moto.seen if request.host == host]

    def get_port(self, host):
        return 1 if host in self.unreachable else urlsplit(self.moto.url).port

    def respond(self, request):
        if request.host in {ECR_API, STS}:
            return None
        if request.host == ENTRA:
            is_valid = request.form["client_assertion"] == "pod-token"
            return Response('{"access_token": "entra"}', 200 if is_valid else 400)
        if request.path == "/oauth2/exchange":
            self.logins.add(("00000000-0000-0000-0000-000000000000", "refresh"))
            is_valid = request.form["access_token"] == "entra"
            return Response('{"refresh_token": "refresh"}', 200 if is_valid else 401)
        given = request.authorization
        if given and (given.token == "pull" or (given.username, given.password) in self.logins):
            return Response(MANIFEST if "/v2/" in request.path else '{"access_token": "pull"}')
        challenge = f'Bearer realm="{self.realm}"' if request.host == ACR else 'Basic realm="ecr"'
        return Response(status=401, headers={"WWW-Authenticate": challenge})


@pytest.fixture
def cloud(aws, ca, dns, settings, monkeypatch, tmp_path):  # noqa: F811 -- the fixture
    """The pod has an identity in both clouds, and no other credentials."""
    for name in list(os.environ):
        if name.startswith(("AWS_", "AZURE_")) and name != "AWS_EC2_METADATA_DISABLED":
            monkeypatch.delenv(name)
    (tmp_path / "token").write_text("pod-token")
    for name, value in {
        "HOME": tmp_path,
        "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/gatehouse",
        "AWS_WEB_IDENTITY_TOKEN_FILE": tmp_path / "token",
        "AZURE_TENANT_ID": "tenant",
        "AZURE_CLIENT_ID": "client",
        "AZURE_FEDERATED_TOKEN_FILE": tmp_path / "token",
    }.items():
        monkeypatch.setenv(name, str(value))
    cloud = Cloud(aws)
    aws.rules.append(cloud.respond)
    cloud_passwords._fetch_login.cache_clear()
    monkeypatch.setattr(cloud_passwords, "REUSE_SECONDS", time.time() * 2)
    with run_intercepting_proxy(ca.server_context, cloud.get_port) as port:
        settings.OUTGOING_PROXY, settings.EXTRA_CA_FILE = f"http://127.0.0.1:{port}", ca.file
        yield cloud


@pytest.fixture
def project():
    return factories.project("payments")


def add_ecr(project, value=SECRET, hosts=(ECR, ECR_API)):
    set_secret(project, name="pull", value=value, hosts=hosts, by=factories.admin())
    set_oci_registry(project, url=ECR, username="AWS", secret="pull", by=factories.admin())


def assert_denied(project, uri, message):
    with pytest.raises(RegistryError, match=message) as error:
        resolve_tag(project.pk, uri)
    assert not isinstance(error.value, RegistryUnavailable)


def test_an_aws_key_is_exchanged_for_a_password_that_is_renewed(cloud, project, monkeypatch):
    add_ecr(project)
    for _ in range(2):
        assert resolve_tag(project.pk, f"{ECR}/api:1")
    [exchange] = cloud.get_requests(ECR_API)
    assert KEY_ID in exchange.headers["Authorization"]

    cloud.logins = {("AWS", "renewed")}
    token = base64.b64encode(b"AWS:renewed").decode()
    response = Response(f'{{"authorizationData": [{{"authorizationToken": "{token}"}}]}}')
    cloud.moto.rules.append(lambda _: response)
    monkeypatch.setattr(cloud_passwords, "REUSE_SECONDS", 1)
    assert resolve_tag(project.pk, f"{ECR}/api:1")


def test_a_stored_ecr_password_is_used_as_it_is(cloud, project):
    add_ecr(project, "123456789012-auth-token", [ECR])
    assert resolve_tag(project.pk, f"{ECR}/api:1")
    assert not cloud.get_requests(ECR_API)


def test_a_key_must_be_allowed_for_the_ecr_api(cloud, project):
    with pytest.raises(InvalidInput, match=f"not allowed for {ECR_API}"):
        add_ecr(project, hosts=[ECR])
    OciRegistry.objects.create(project=project, url=f"https://{ECR}", username="AWS", secret="pull")
    assert_denied(project, f"{ECR}/api:1", f"not allowed for {ECR_API}")


def test_only_a_rejection_by_aws_is_permanent(cloud, project):
    add_ecr(project)
    for status, code in ((400, "ThrottlingException"), (500, "ServerException")):
        cloud.moto.rules[1:] = [lambda _, error=(status, code): aws_error(*error)]
        with pytest.raises(RegistryUnavailable, match=code):
            resolve_tag(project.pk, f"{ECR}/api:1")
    cloud.moto.rules[1:] = [lambda _: aws_error(400, "AccessDeniedException")]
    assert_denied(project, f"{ECR}/api:1", f"Cannot sign in to {ECR}.*AccessDeniedException")


@pytest.mark.parametrize(("host", "issuer"), [(ECR, STS), (ACR, ENTRA)])
def test_own_identity_reads_only_what_the_operator_granted(cloud, project, settings, host, issuer):
    other = factories.project("search")
    for owner in (project, other):
        set_oci_registry(owner, url=host, by=factories.admin())
    assert_denied(project, f"{host}/payments/api:1", "denied access")
    assert not cloud.get_requests(issuer)

    settings.REGISTRY_IDENTITY_GRANTS = [f"payments={host}/payments"]
    cloud.unreachable = {issuer}
    with pytest.raises(RegistryUnavailable, match="Cannot sign in"):
        resolve_tag(project.pk, f"{host}/payments/api:1")
    cloud.unreachable = set()
    assert resolve_tag(project.pk, f"{host}/payments/api:1")
    assert resolve_tag(project.pk, f"{host}/payments:1")
    assert len(cloud.get_requests(issuer)) == 1

    assert_denied(project, f"{host}/payments-eu/api:1", "denied access")
    assert_denied(other, f"{host}/payments/api:1", "denied access")
    browser = Client()
    browser.force_login(factories.admin(), backend="django.contrib.auth.backends.ModelBackend")
    assert (
        f"identity, for {host}/payments" in browser.get("/projects/payments/oci-registries/").text
    )
    assert "No credentials" in browser.get("/projects/search/oci-registries/").text


def test_problems_of_the_own_identity_are_named(cloud, project, settings, tmp_path, monkeypatch):
    settings.REGISTRY_IDENTITY_GRANTS = [f"payments={ECR}", f"payments={ACR}/"]
    for host in (ECR, ACR):
        set_oci_registry(project, url=host, by=factories.admin())

    (tmp_path / "token").write_text("another")
    assert_denied(project, f"{ACR}/api:1", f"{ENTRA} rejected Gatehouse's Azure identity")
    (tmp_path / "token").unlink()
    assert_denied(project, f"{ACR}/api:1", "has no Azure identity")
    with pytest.raises(RegistryUnavailable, match="FileNotFoundError"):
        resolve_tag(project.pk, f"{ECR}/api:1")
    monkeypatch.delenv("AWS_WEB_IDENTITY_TOKEN_FILE")
    with pytest.raises(RegistryUnavailable, match="none were found"):
        resolve_tag(project.pk, f"{ECR}/api:1")
    cloud.realm = f"https://{ACR}.example.com/token"
    assert_denied(project, f"{ACR}/api:1", "is sent only to")


def test_a_denial_by_ghcr_names_the_token_type(cloud, project):
    set_oci_registry(project, url="ghcr.io", by=factories.admin())
    assert_denied(project, "ghcr.io/acme/api:1", "classic personal access token")


@pytest.mark.parametrize(
    ("host", "url"),
    [
        ("dkr.ecr.cn-north-1.amazonaws.com.cn", "https://api.ecr.cn-north-1.amazonaws.com.cn"),
        ("dkr.ecr-fips.us-east-1.amazonaws.com", "https://api.ecr-fips.us-east-1.amazonaws.com"),
        ("dkr-ecr.us-east-1.on.aws", "https://api.ecr.us-east-1.api.aws"),
        ("dkr.ecr.us-east-1.amazonaws.com.example.com", ""),
    ],
)
def test_the_ecr_api_follows_from_the_host(host, url):
    assert get_ecr_api_url(f"123456789012.{host}") == url


@pytest.mark.parametrize("entry", [ECR, f"*={ECR}", "payments=ghcr.io", f"payments={ACR}/*"])
def test_an_invalid_grant_is_rejected(entry):
    with pytest.raises(ImproperlyConfigured, match="project=host/path"):
        parse_identity_grants([entry])
