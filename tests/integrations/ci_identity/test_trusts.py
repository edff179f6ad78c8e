"""What a machine may be told to trust."""

import pytest

from integrations.ci_identity.issuers.registry import get_issuer_types
from tests.support.oidc_issuer import Signer

pytestmark = pytest.mark.django_db

GITHUB = "https://token.actions.githubusercontent.com"
OURS = {"repository_id": "777", "repository_owner_id": "4242"}
PROJECT = "7ad1f0c6-6a51-4f5e-9a0e-0d9d1f3f7a10"
ORG = "0c0ff0c6-6a51-4f5e-9a0e-0d9d1f3f7a10"


@pytest.fixture(scope="module")
def keys():
    return {"keys": [Signer().public]}


@pytest.fixture
def add(world, keys):
    place = f"/api/v1/service-accounts/{world.machine.user.username}/trusts/"

    def post(issuer=GITHUB, claims=OURS, who="oskar", **more):
        body = {"issuer": issuer, "claims": claims, "keys": keys, **more}
        return world.as_(who).post(place, body)

    return post


@pytest.mark.parametrize(
    ("claims", "word"),
    [
        ({}, "repository_id is missing"),
        ({"repository": "acme/payments"}, "repository_id is missing"),
        ({"repository_id": "777"}, "repository_owner_id is missing"),
        ({"repository_id": "acme/payments", "repository_owner_id": "4242"}, "is no repository_id"),
        ({"repository_id": "*", "repository_owner_id": "4242"}, "is no repository_id"),
        ({**OURS, "workflow": "Release"}, "decides nothing"),
        ({**OURS, "ref": "refs/heads/*"}, "compared as they are"),
        ({**OURS, "environment": "prod*"}, "compared as they are"),
    ],
    ids=str,
)
def test_names_and_patterns_are_no_ground_for_trust(add, claims, word):
    answer = add(claims=claims)
    assert (answer.status_code, word in answer.json()["detail"]) == (400, True), answer.json()


def test_numbers_are_and_tags_may_be_named_together(add):
    answer = add(claims={**OURS, "ref": "refs/tags/*"})
    assert (answer.status_code, answer.json()["kind"]) == (201, "github")
    assert add(claims={**OURS, "ref": "refs/tags/*"}).status_code == 409


def test_no_job_ever_signs_or_administers(add):
    assert add(scopes=["approve"]).status_code == 400
    assert add(scopes=["read", "admin"]).status_code == 400


def test_only_who_manages_the_machine_may_say_whom_it_trusts(add, world):
    assert add(who="vera").status_code == 403
    assert add(who="olga").status_code == 404


def test_the_rules_of_one_ci_do_not_hold_for_the_tokens_of_another(add):
    answer = add(kind="jenkins", claims={"sub": "https://j.example.com/job/x/"})
    assert (answer.status_code, "GitHub" in answer.json()["detail"]) == (400, True)


def test_a_private_key_is_not_taken(add):
    assert add(keys={"keys": [{**Signer().public, "d": "AQAB"}]}).status_code == 400
    assert add(keys={"keys": []}).status_code in (400, 503)


SEEN = {
    "github": (GITHUB, OURS, OURS),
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


def test_every_kind_is_tried_here():
    assert set(SEEN) == set(get_issuer_types())


@pytest.mark.parametrize("kind", SEEN)
def test_the_jobs_of_every_ci_can_sign_in(add, nobody, kind, settings):
    import time  # noqa: PLC0415 -- only here
    import uuid  # noqa: PLC0415 -- only here

    settings.PUBLIC_URL = "https://gatehouse.example.com"
    issuer, wanted, claims = SEEN[kind]
    signer = Signer()
    answer = add(issuer=issuer, claims=wanted, keys={"keys": [signer.public]})
    assert (answer.status_code, answer.json().get("kind")) == (201, kind), answer.json()
    now = int(time.time())
    usual = {
        "iss": issuer,
        "aud": get_issuer_types()[kind].audience or settings.PUBLIC_URL,
        "iat": now,
        "exp": now + 600,
    }
    if kind == "kubernetes":
        usual["aud"] = [usual["aud"]]
    token = signer.sign({**usual, "jti": str(uuid.uuid4()), **claims})
    assert nobody.post("/api/v1/ci/tokens/", {"token": token}).status_code == 201
    of_another = {
        name: f"{value}9" if isinstance(value, str) else value for name, value in claims.items()
    }
    token = signer.sign({**usual, **of_another})
    assert nobody.post("/api/v1/ci/tokens/", {"token": token}).status_code == 403
