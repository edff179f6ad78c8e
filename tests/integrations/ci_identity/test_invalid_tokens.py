"""The token exchange rejects invalid identity tokens, including known attacks on OIDC."""

import base64
import json
import time

import pytest

from catalog.models import ApiToken
from integrations.ci_identity import keys
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.issuers.github import GitHub
from tests import factories
from tests.support.closed_port import CLOSED_URL
from tests.support.oidc_issuer import Signer

pytestmark = pytest.mark.django_db

REPOSITORY_IDS = {"repository_id": "777", "repository_owner_id": "4242"}
JOB = {
    **REPOSITORY_IDS, "repository": "acme/payments", "repository_owner": "acme", "event_name": "push",
    "ref": "refs/heads/main", "environment": "production", "sha": "f" * 40, "run_id": "5001",
}  # fmt: skip


@pytest.fixture
def trusted(world, issuer):
    """The payments service account trusts the repository's production jobs."""
    return create_oidc_trust(
        world.service_account,
        issuer=issuer.url,
        kind="github",
        claims={**REPOSITORY_IDS, "environment": "production"},
        by=factories.person("oskar"),
    )


@pytest.fixture
def exchange(anonymous, trusted):
    def post(token, **fields):
        key = fields.pop("key", None)
        headers = {"HTTP_IDEMPOTENCY_KEY": key} if key else {}
        return anonymous.post("/api/v1/ci/tokens/", {"token": token, **fields}, **headers)

    return post


def is_rejected(response, *words):
    assert response.status_code == 403, response.content
    assert not ApiToken.objects.filter(name__startswith="CI job (").exists()
    detail = response.json()["detail"]
    assert all(word in detail for word in words), detail
    return True


def test_trusted_job_gets_service_account_token(exchange, issuer, world):
    response = exchange(issuer.token(**JOB))
    assert response.status_code == 201, response.content
    assert response["Cache-Control"] == "no-store"
    issued = response.json()
    assert issued["service_account"] == world.service_account.user.username
    token = ApiToken.objects.get(name__startswith="CI job (")
    assert 14 * 60 < token.expires_at.timestamp() - time.time() <= 15 * 60
    assert set(token.scopes) == {"read", "artifacts", "releases", "changes"}
    from rest_framework.test import APIClient  # noqa: PLC0415 -- only here

    client = APIClient()
    client.credentials(HTTP_AUTHORIZATION=f"Bearer {issued['token']}")
    assert client.get("/api/v1/me/").json()["username"] == issued["service_account"]


def test_identity_token_is_single_use(exchange, issuer):
    token = issuer.token(**JOB)
    assert exchange(token).status_code == 201
    again = exchange(token)
    assert (again.status_code, again.json()["code"]) == (403, "identity_used")
    assert exchange(token, key="a-thief-has-another").status_code == 403


def test_identity_token_without_jti_is_single_use(exchange, issuer):
    token = issuer.token(**JOB, jti=None)
    assert [exchange(token).status_code for _ in range(2)] == [201, 403]


def test_exchange_can_be_retried_with_same_idempotency_key(exchange, issuer):
    token = issuer.token(**JOB)
    assert [exchange(token, key="mine").status_code for _ in range(2)] == [201, 201]
    assert exchange(token, key="theirs").status_code == 403


@pytest.mark.parametrize(
    "other",
    [
        {"repository_id": "778"},
        {"repository_owner_id": "1"},
        {"repository_id": "778", "repository": "acme/payments"},
        {"repository_id": None, "repository": "acme/payments"},
        {"environment": "staging"},
        {"environment": None},
        {"environment": "production2"},
        {"repository_id": ["777"]},
        {"repository_id": {"777": 1}},
    ],
    ids=str,
)
def test_token_with_mismatched_claims_is_rejected(exchange, issuer, other):
    assert is_rejected(exchange(issuer.token(**{**JOB, **other})))


def test_token_with_wrong_audience_is_rejected(exchange, issuer):
    assert is_rejected(exchange(issuer.token(**JOB, aud="https://other.example.com")), "audience")
    both = ["https://gatehouse.example.com", "https://other.example.com"]
    assert is_rejected(exchange(issuer.token(**JOB, aud=both)), "several audiences")
    assert is_rejected(exchange(issuer.token(**JOB, aud=None)))


@pytest.mark.parametrize(
    ("claims", "word"),
    [
        ({"exp": -600}, "has expired"),
        ({"iat": 600, "exp": 900}, "in the future"),
        ({"nbf": 600, "exp": 900}, "not valid yet"),
    ],
)
def test_token_outside_validity_period_is_rejected_with_clock_hint(exchange, issuer, claims, word):
    timestamps = {name: int(time.time()) + seconds for name, seconds in claims.items()}
    assert is_rejected(exchange(issuer.token(**{**JOB, **timestamps})), word, "clock skew")


def test_keys_embedded_in_token_are_ignored(exchange, issuer):
    thief = Signer()
    assert is_rejected(exchange(issuer.token(thief, **JOB)), "signature")
    embedded_keys = {"jwk": thief.public, "jku": f"{CLOSED_URL}/keys"}
    assert is_rejected(exchange(thief.sign(issuer.claims(**JOB), **embedded_keys)), "signature")
    assert is_rejected(exchange(Signer("unknown").sign(issuer.claims(**JOB))), "does not publish")


def test_an_unsigned_token_or_one_signed_with_the_public_key_is_is_rejected(exchange, issuer):
    claims = issuer.claims(**JOB)
    for algorithm, signature in (("none", b""), ("HS256", b"AAAA")):
        body = [{"alg": algorithm, "typ": "JWT", "kid": "one"}, claims]
        parts = [base64.urlsafe_b64encode(json.dumps(part).encode()).rstrip(b"=") for part in body]
        assert is_rejected(exchange(b".".join([*parts, signature]).decode()))


def test_a_curve_that_github_does_not_use_is_is_rejected(exchange, issuer):
    other = Signer("curve", curve=True)
    issuer.keys.append(other.public)
    keys._key_cache.clear()
    assert is_rejected(exchange(issuer.token(other, **JOB)), "algorithm is not allowed")


def test_other_keys_and_issuers_cannot_use_trust(exchange, issuer, world):
    """Keys stored on one trust do not validate tokens for another trust."""
    thief = Signer()
    lending = factories.service_account(world.other_project, "lending-ci")
    create_oidc_trust(
        lending, issuer=issuer.url, kind="github", claims={**REPOSITORY_IDS, "environment": "production"},
        keys={"keys": [thief.public]}, by=factories.admin(),
    )  # fmt: skip
    response = exchange(issuer.token(thief, **JOB))
    assert response.json()["service_account"] == "lending-ci", (
        "only the service account that has these keys"
    )
    elsewhere = exchange(issuer.token(**JOB, iss="https://thief.example.com"))
    assert elsewhere.json()["code"] == "identity_not_trusted"


@pytest.mark.parametrize("event", ["pull_request_target", "pull_request"])
def test_pull_request_job_is_rejected(exchange, issuer, event):
    assert is_rejected(exchange(issuer.token(**{**JOB, "event_name": event})), "pull")


def test_merge_queue_job_needs_a_trust_that_names_its_event(exchange, issuer):
    job = {**JOB, "event_name": "merge_group"}
    assert is_rejected(exchange(issuer.token(**job)), "event_name=merge_group")
    assert GitHub().get_denial_reason(job, {"event_name": "merge_group"}) == ""


def test_null_optional_claims_are_accepted(exchange, issuer):
    claims = issuer.claims(**JOB) | dict.fromkeys(
        ["sub", "jti", "nbf", "head_ref", "base_ref", "workflow", "actor"]
    )
    assert exchange(issuer.signer.sign(claims)).status_code == 201


@pytest.mark.parametrize("token", ["", "gh_x", "a.b.c", "é.é.é", "." * 17000, "e30.e30.e30"])
def test_malformed_token_is_rejected_without_server_error(exchange, token):
    assert exchange(token).status_code in (400, 403)


def test_removed_trust_rejects_tokens(exchange, issuer, trusted, world):
    url = f"/api/v1/service-accounts/{world.service_account.user.username}/trusts/{trusted.pk}/end/"
    assert world.as_("vera").post(url).status_code == 403
    assert world.as_("oskar").post(url).status_code == 200
    assert is_rejected(exchange(issuer.token(**JOB)), "No OIDC trust matches")


def test_project_is_required_when_several_accounts_trust_job(exchange, issuer, world):
    lending = factories.service_account(world.other_project, "lending-ci")
    create_oidc_trust(
        lending, issuer=issuer.url, kind="github", claims=REPOSITORY_IDS, by=factories.admin()
    )
    assert exchange(issuer.token(**JOB)).status_code == 400
    issued = exchange(issuer.token(**JOB), project="lending").json()
    assert issued["service_account"] == "lending-ci"
    assert exchange(issuer.token(**JOB), project="other").status_code == 403


def test_cached_keys_are_used_during_issuer_outage_and_refetch_is_limited(exchange, issuer):
    before = issuer.request_count
    issuer.is_unavailable = True
    assert [exchange(issuer.token(**JOB)).status_code for _ in range(3)] == [201] * 3
    for _ in range(3):
        exchange(Signer("new").sign(issuer.claims(**JOB)))
    assert issuer.request_count <= before + 1


def test_new_key_during_an_issuer_outage_is_no_refusal(exchange, issuer, monkeypatch):
    monkeypatch.setattr(keys, "MIN_REFETCH_SECONDS", 0)
    issuer.is_unavailable = True
    assert exchange(Signer("new").sign(issuer.claims(**JOB))).status_code == 503


def test_unavailable_issuer_without_cached_keys_returns_503(exchange, issuer):
    issuer.is_unavailable = True
    keys._key_cache.clear()
    assert exchange(issuer.token(**JOB)).status_code == 503
