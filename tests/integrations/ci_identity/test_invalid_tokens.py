"""Whoever shows an identity token that does not do gets nothing: each attack that was seen elsewhere."""

import base64
import json
import time

import jwt
import pytest

from catalog.models import ApiToken
from integrations.ci_identity import keys
from integrations.ci_identity.actions.create_trust import create_trust
from tests import factories
from tests.support.oidc_issuer import Signer

pytestmark = pytest.mark.django_db

OURS = {"repository_id": "777", "repository_owner_id": "4242"}
JOB = {
    **OURS, "repository": "acme/payments", "repository_owner": "acme", "event_name": "push",
    "ref": "refs/heads/main", "environment": "production", "sha": "f" * 40, "run_id": "5001",
}  # fmt: skip


@pytest.fixture
def trusted(world, issuer):
    """The payments machine trusts the repository's jobs for production."""
    return create_trust(
        world.machine,
        issuer=issuer.url,
        kind="github",
        claims={**OURS, "environment": "production"},
        by=factories.person("oskar"),
    )


@pytest.fixture
def exchange(nobody, trusted):
    def show(token, **more):
        key = more.pop("key", None)
        headers = {"HTTP_IDEMPOTENCY_KEY": key} if key else {}
        return nobody.post("/api/v1/ci/tokens/", {"token": token, **more}, **headers)

    return show


def refused(answer, *words):
    assert answer.status_code == 403, answer.content
    assert not ApiToken.objects.filter(name__startswith="job of").exists()
    detail = answer.json()["detail"]
    assert all(word in detail for word in words), detail
    return True


def test_a_job_of_the_trusted_repository_gets_a_token_of_its_machine(exchange, issuer, world):
    answer = exchange(issuer.token(**JOB))
    assert answer.status_code == 201, answer.content
    assert answer["Cache-Control"] == "no-store"
    given = answer.json()
    assert given["service_account"] == world.machine.user.username
    token = ApiToken.objects.get(name__startswith="job of")
    assert 14 * 60 < token.expires_at.timestamp() - time.time() <= 15 * 60
    assert set(token.scopes) == {"read", "artifacts", "releases", "changes"}
    from rest_framework.test import APIClient  # noqa: PLC0415 -- only here

    client = APIClient()
    client.credentials(HTTP_AUTHORIZATION=f"Bearer {given['token']}")
    assert client.get("/api/v1/me/").json()["username"] == given["service_account"]


def test_a_token_works_once(exchange, issuer):
    token = issuer.token(**JOB)
    assert exchange(token).status_code == 201
    again = exchange(token)
    assert (again.status_code, again.json()["code"]) == (403, "identity_used")
    assert exchange(token, key="a-thief-has-another").status_code == 403


def test_a_token_without_an_id_works_once_too(exchange, issuer):
    token = issuer.token(**JOB, jti=None)
    assert [exchange(token).status_code for _ in range(2)] == [201, 403]


def test_who_used_it_first_gets_another_with_the_same_key(exchange, issuer):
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
def test_names_that_somebody_else_took_open_nothing(exchange, issuer, other):
    assert refused(exchange(issuer.token(**{**JOB, **other})))


def test_a_token_for_another_tool_opens_nothing_here(exchange, issuer):
    assert refused(exchange(issuer.token(**JOB, aud="https://other.example.com")), "audience")
    both = ["https://gatehouse.example.com", "https://other.example.com"]
    assert refused(exchange(issuer.token(**JOB, aud=both)), "for several")
    assert refused(exchange(issuer.token(**JOB, aud=None)))


@pytest.mark.parametrize(
    ("claims", "word"),
    [
        ({"exp": -600}, "run out"),
        ({"iat": 600, "exp": 900}, "in the future"),
        ({"nbf": 600, "exp": 900}, "not good yet"),
    ],
)
def test_a_token_of_another_time_is_refused_and_the_clocks_are_named(
    exchange, issuer, claims, word
):
    moments = {name: int(time.time()) + seconds for name, seconds in claims.items()}
    assert refused(exchange(issuer.token(**{**JOB, **moments})), word, "clocks")


def test_keys_that_a_token_brings_along_count_for_nothing(exchange, issuer):
    thief = Signer()
    assert refused(exchange(issuer.token(thief, **JOB)), "signature")
    brought = {"jwk": thief.public, "jku": "https://thief.example.com/keys"}
    assert refused(exchange(thief.sign(issuer.claims(**JOB), **brought)), "signature")
    assert refused(exchange(Signer("unknown").sign(issuer.claims(**JOB))), "does not show")


def test_an_unsigned_token_or_one_signed_with_the_public_key_is_refused(exchange, issuer):
    claims = issuer.claims(**JOB)
    assert refused(exchange(jwt.encode(claims, None, "none", headers={"kid": "one"})))
    body = [{"alg": "HS256", "typ": "JWT", "kid": "one"}, claims]
    parts = [base64.urlsafe_b64encode(json.dumps(each).encode()).rstrip(b"=") for each in body]
    assert refused(exchange(b".".join([*parts, b"AAAA"]).decode()))


def test_a_curve_that_github_does_not_use_is_refused(exchange, issuer):
    other = Signer("curve", curve=True)
    issuer.keys.append(other.public)
    keys._key_cache.clear()
    assert refused(exchange(issuer.token(other, **JOB)), "does not use")


def test_another_issuer_does_not_speak_for_this_one(exchange, issuer, world):
    """Nor does whoever typed in keys for a trust of their own."""
    thief = Signer()
    lending = factories.service_account(world.other_project, "lending-ci")
    create_trust(
        lending, issuer=issuer.url, kind="github", claims={**OURS, "environment": "production"},
        keys={"keys": [thief.public]}, by=factories.admin(),
    )  # fmt: skip
    answer = exchange(issuer.token(thief, **JOB))
    assert answer.json()["service_account"] == "lending-ci", "their own machine, and no other"
    elsewhere = exchange(issuer.token(**JOB, iss="https://thief.example.com"))
    assert elsewhere.json()["code"] == "identity_not_trusted"


@pytest.mark.parametrize("event", ["pull_request_target", "pull_request"])
def test_a_strangers_pull_request_gets_no_token(exchange, issuer, event):
    assert refused(exchange(issuer.token(**{**JOB, "event_name": event})), "pull")


def test_null_in_every_optional_claim_is_no_error(exchange, issuer):
    claims = issuer.claims(**JOB) | dict.fromkeys(
        ["sub", "jti", "nbf", "head_ref", "base_ref", "workflow", "actor"]
    )
    assert exchange(issuer.signer.sign(claims)).status_code == 201


@pytest.mark.parametrize("token", ["", "gh_x", "a.b.c", "é.é.é", "." * 17000, "e30.e30.e30"])
def test_what_is_no_token_is_refused_without_a_fault(exchange, token):
    assert exchange(token).status_code in (400, 403)


def test_an_ended_trust_opens_nothing(exchange, issuer, trusted, world):
    place = f"/api/v1/service-accounts/{world.machine.user.username}/trusts/{trusted.pk}/end/"
    assert world.as_("vera").post(place).status_code == 403
    assert world.as_("oskar").post(place).status_code == 200
    assert refused(exchange(issuer.token(**JOB)), "Nobody trusts")


def test_where_two_machines_trust_a_job_it_says_which_project_it_means(exchange, issuer, world):
    lending = factories.service_account(world.other_project, "lending-ci")
    create_trust(lending, issuer=issuer.url, kind="github", claims=OURS, by=factories.admin())
    assert exchange(issuer.token(**JOB)).status_code == 400
    given = exchange(issuer.token(**JOB), project="lending").json()
    assert given["service_account"] == "lending-ci"
    assert exchange(issuer.token(**JOB), project="other").status_code == 403


def test_keys_are_kept_while_the_issuer_is_away_and_not_asked_for_at_every_call(exchange, issuer):
    asked = issuer.request_count
    issuer.is_away = True
    assert [exchange(issuer.token(**JOB)).status_code for _ in range(3)] == [201] * 3
    for _ in range(3):
        exchange(Signer("new").sign(issuer.claims(**JOB)))
    assert issuer.request_count <= asked + 1


def test_an_issuer_that_was_never_reached_is_told_from_a_refusal(exchange, issuer):
    issuer.is_away = True
    keys._key_cache.clear()
    assert exchange(issuer.token(**JOB)).status_code == 503
