"""Validation of OIDC trusts, and sign-in from every supported CI system."""

import pytest

from integrations.ci_identity.issuers.registry import get_issuer_types
from tests.support.closed_port import CLOSED_URL
from tests.support.oidc_issuer import Signer

pytestmark = pytest.mark.django_db

GITHUB = "https://token.actions.githubusercontent.com"
REPOSITORY_IDS = {"repository_id": "777", "repository_owner_id": "4242"}
PROJECT = "7ad1f0c6-6a51-4f5e-9a0e-0d9d1f3f7a10"
ORG = "0c0ff0c6-6a51-4f5e-9a0e-0d9d1f3f7a10"


@pytest.fixture(scope="module")
def keys():
    return {"keys": [Signer().public]}


@pytest.fixture
def add(world, keys):
    url = f"/api/v1/service-accounts/{world.service_account.user.username}/trusts/"

    def post(issuer=GITHUB, claims=REPOSITORY_IDS, username="oskar", **fields):
        body = {"issuer": issuer, "claims": claims, "keys": keys, **fields}
        return world.as_(username).post(url, body)

    return post


@pytest.mark.parametrize(
    ("claims", "word"),
    [
        ({}, "repository_id is missing"),
        ({"repository": "acme/payments"}, "repository_id is missing"),
        ({"repository_id": "777"}, "repository_owner_id is missing"),
        (
            {"repository_id": "acme/payments", "repository_owner_id": "4242"},
            "is not a valid repository_id",
        ),
        ({"repository_id": "*", "repository_owner_id": "4242"}, "is not a valid repository_id"),
        ({**REPOSITORY_IDS, "workflow": "Release"}, "workflow is not supported"),
        ({**REPOSITORY_IDS, "ref": "refs/heads/*"}, "must match exactly"),
        ({**REPOSITORY_IDS, "environment": "prod*"}, "must match exactly"),
    ],
    ids=str,
)
def test_trust_rejects_names_and_wildcards(add, claims, word):
    response = add(claims=claims)
    assert (response.status_code, word in response.json()["detail"]) == (400, True), response.json()


def test_trust_accepts_ids_and_tag_wildcard(add):
    response = add(claims={**REPOSITORY_IDS, "ref": "refs/tags/*"})
    assert (response.status_code, response.json()["kind"]) == (201, "github")
    assert add(claims={**REPOSITORY_IDS, "ref": "refs/tags/*"}).status_code == 409


def test_trust_cannot_have_approve_or_admin_scope(add):
    assert add(scopes=["approve"]).status_code == 400
    assert add(scopes=["read", "admin"]).status_code == 400


def test_adding_trust_requires_permission_to_manage_service_account(add, world):
    assert add(username="vera").status_code == 403
    assert add(username="olga").status_code == 404


def test_trust_kind_must_match_known_issuer(add):
    response = add(kind="jenkins", claims={"sub": "https://j.example.com/job/x/"})
    assert (response.status_code, "GitHub" in response.json()["detail"]) == (400, True)


def test_private_or_empty_key_set_is_rejected(add):
    assert add(keys={"keys": [{**Signer().public, "d": "AQAB"}]}).status_code == 400
    assert add(issuer=CLOSED_URL, kind="github", keys={"keys": []}).status_code in (400, 503)


SAMPLE_CLAIMS = {
    "github": (GITHUB, REPOSITORY_IDS, REPOSITORY_IDS),
    "gitlab": (
        "https://gitlab.com",
        {"project_id": "20", "namespace_id": "72", "ref_protected": "true"},
        {"project_id": "20", "namespace_id": "72", "ref_protected": "true", "pipeline_source": "push"},
    ),
    "circleci": (
        f"https://oidc.circleci.com/org/{ORG}",
        {
            "oidc.circleci.com/org-id": ORG,
            "oidc.circleci.com/project-id": PROJECT,
            "oidc.circleci.com/vcs-origin": "github.com/acme/payments",
        },
        {
            "oidc.circleci.com/org-id": ORG,
            "oidc.circleci.com/project-id": PROJECT,
            "oidc.circleci.com/vcs-origin": "github.com/acme/payments",
            "oidc.circleci.com/ssh-rerun": False,
        },
    ),
    "buildkite": (
        "https://agent.buildkite.com",
        {"organization_id": ORG, "pipeline_id": PROJECT},
        {"organization_id": ORG, "pipeline_id": PROJECT, "build_number": 12},
    ),
    "jenkins": (
        "https://jenkins.example.com/oidc/job/payments",
        {"sub": "https://jenkins.example.com/job/payments/job/release/"},
        {"sub": "https://jenkins.example.com/job/payments/job/release/", "build_number": 12},
    ),
    "azure": (
        f"https://login.microsoftonline.com/{ORG}/v2.0",
        {"sub": "/eid1/c/pub/t/abc/a/def/sc/1/2"},
        {"sub": "/eid1/c/pub/t/abc/a/def/sc/1/2"},
    ),
    "kubernetes": (
        "https://kubernetes.default.svc.cluster.local",
        {"sub": "system:serviceaccount:ci:deployer", "kubernetes.io/serviceaccount/uid": PROJECT},
        {
            "sub": "system:serviceaccount:ci:deployer",
            "kubernetes.io": {"namespace": "ci", "serviceaccount": {"name": "deployer", "uid": PROJECT}},
        },
    ),
}  # fmt: skip


def test_samples_cover_every_issuer_type():
    assert set(SAMPLE_CLAIMS) == set(get_issuer_types())


@pytest.mark.parametrize("kind", SAMPLE_CLAIMS)
def test_jobs_of_every_ci_system_can_sign_in(add, anonymous, kind, settings):
    import time  # noqa: PLC0415 -- only here
    import uuid  # noqa: PLC0415 -- only here

    settings.PUBLIC_URL = "https://gatehouse.example.com"
    issuer, required, claims = SAMPLE_CLAIMS[kind]
    signer = Signer()
    response = add(issuer=issuer, claims=required, keys={"keys": [signer.public]})
    assert (response.status_code, response.json().get("kind")) == (201, kind), response.json()
    now = int(time.time())
    standard = {
        "iss": issuer,
        "aud": "fb60f99c-7a34-4190-8149-302f77469936" if kind == "azure" else settings.PUBLIC_URL,
        "iat": now,
        "exp": now + 600,
    }
    if kind == "kubernetes":
        standard["aud"] = [standard["aud"]]
    token = signer.sign({**standard, "jti": str(uuid.uuid4()), **claims})
    assert anonymous.post("/api/v1/ci/tokens/", {"token": token}).status_code == 201
    other_claims = {
        name: f"{value}9" if isinstance(value, str) else value for name, value in claims.items()
    }
    token = signer.sign({**standard, **other_claims})
    assert anonymous.post("/api/v1/ci/tokens/", {"token": token}).status_code == 403
