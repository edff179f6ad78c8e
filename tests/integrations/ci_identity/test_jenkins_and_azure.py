"""Trusts for Jenkins multibranch projects and Azure pipelines, with each system's own claims."""

import time
from urllib.parse import quote

import pytest

from integrations.ci_identity.models import Trust
from integrations.cli.src.ci import detect_ci, expand_variables
from tests.support.oidc_issuer import AUDIENCE, Signer

pytestmark = [pytest.mark.core, pytest.mark.django_db]

JENKINS = "https://jenkins.example.com/oidc/job/payments"
MULTIBRANCH = "https://jenkins.example.com/job/payments/job/api/"
ORG = "0c0ff0c6-6a51-4f5e-9a0e-0d9d1f3f7a10"
VSTOKEN = f"https://vstoken.dev.azure.com/{ORG}"
ENTRA = f"https://login.microsoftonline.com/{ORG}/v2.0"
EXCHANGE = "api://AzureADTokenExchange"
EXCHANGE_ID = "fb60f99c-7a34-4190-8149-302f77469936"
PIPELINE = {
    "sub": "p://acme/Payments Platform/release",
    "prj_id": "7ad1f0c6-6a51-4f5e-9a0e-0d9d1f3f7a10",
    "def_id": "12",
    "rpo_ref": "refs/tags/*",
}


@pytest.fixture(scope="module")
def signer():
    return Signer()


@pytest.fixture
def trust(world, signer):
    def add(issuer, **claims):
        body = {"issuer": issuer, "claims": claims, "keys": {"keys": [signer.public]}}
        url = f"/api/v1/service-accounts/{world.service_account.user.username}/trusts/"
        return world.as_("oskar").post(url, body)

    return add


@pytest.fixture
def sign_in(anonymous, signer, settings):
    """Return the error message, or an empty string if the job got a token."""
    settings.PUBLIC_URL = AUDIENCE

    def exchange(issuer, **claims):
        now = int(time.time())
        token = signer.sign({"iss": issuer, "aud": AUDIENCE, "iat": now, "exp": now + 60, **claims})
        response = anonymous.post("/api/v1/ci/tokens/", {"token": token})
        assert response.status_code in (201, 403)
        return response.json().get("detail", "")

    return exchange


def job(name, project=MULTIBRANCH, **variables):
    """The plugin leaves ``$NAME`` in a claim if the variable is unset (IdTokenCredentials.token)."""
    sub = f"{project}job/{quote(name.replace('/', '%2F'))}/"
    return {"sub": sub, "tag_name": "$TAG_NAME", "change_id": "$CHANGE_ID", **variables}


def test_one_multibranch_trust_covers_every_tag_and_nothing_else(trust, sign_in):
    assert trust(JENKINS, sub=MULTIBRANCH, ref="refs/tags/*").status_code == 201
    for tag in ("v1.0.0", "v1.0.1", "api/v2"):
        assert sign_in(JENKINS, **job(tag, tag_name=tag)) == ""
    for claims, message in [
        (job("main"), "ref is refs/heads/main"),
        (job("main", tag_name="v1"), "ref is refs/heads/main"),
        (job("$TAG_NAME"), "ref is refs/heads/"),
        (job("PR-7", change_id="7"), "Pull request builds"),
        (job("review-7", change_id="7", tag_name="review-7"), "Pull request builds"),
        (job("PR-7-merge", tag_name="PR-7-merge"), "Pull request builds"),
        ({"sub": job("v1")["sub"]}, "add the build claim templates"),
        ({"sub": MULTIBRANCH, "ref": "refs/tags/v1"}, "not in a multibranch project"),
        (job("v1", MULTIBRANCH.replace("api", "web"), tag_name="v1"), "No OIDC trust"),
        (job("v1", f"{MULTIBRANCH}job/nested/", tag_name="v1"), "No OIDC trust"),
    ]:
        assert message in sign_in(JENKINS, **claims), claims


def test_branch_trust_does_not_cover_a_tag_of_the_same_name(trust, sign_in):
    assert trust(JENKINS, sub=MULTIBRANCH, ref="main").status_code == 400
    trust(JENKINS, sub=MULTIBRANCH, ref="refs/heads/main")
    assert sign_in(JENKINS, **job("main")) == ""
    assert "ref is refs/tags/main" in sign_in(JENKINS, **job("main", tag_name="main"))


def test_trust_without_a_ref_covers_one_job(trust, sign_in):
    trust(JENKINS, sub=MULTIBRANCH)
    assert sign_in(JENKINS, sub=MULTIBRANCH) == ""
    assert "add a claim such as ref=" in sign_in(JENKINS, **job("v1", tag_name="v1"))


def test_azure_audience_depends_on_the_issuer(trust, sign_in):
    new, old = "/eid1/c/pub/t/abc/a/def/sc/1/2", "sc://acme/payments/gatehouse"
    trust(ENTRA, sub=new)
    trust(VSTOKEN, sub=old)
    assert sign_in(ENTRA, sub=new, aud=EXCHANGE_ID) == ""
    assert sign_in(ENTRA, sub=new, aud=EXCHANGE) == ""
    assert sign_in(VSTOKEN, sub=old, aud=EXCHANGE) == ""
    assert f"token for {EXCHANGE}" in sign_in(VSTOKEN, sub=old, aud=EXCHANGE_ID)
    assert "audience is wrong" in sign_in(ENTRA, sub=new, aud="https://management.azure.com")


def test_azure_pipeline_is_trusted_by_ids_and_ref(trust, sign_in):
    assert "requires the claim prj_id" in trust(VSTOKEN, sub=PIPELINE["sub"]).json()["detail"]
    assert trust(VSTOKEN, **PIPELINE).status_code == 201
    tag = {**PIPELINE, "aud": EXCHANGE, "rpo_ref": "refs/tags/v1"}
    assert sign_in(VSTOKEN, **tag) == ""
    assert "def_id is 13" in sign_in(VSTOKEN, **tag | {"def_id": "13"})
    assert "rpo_ref is refs/pull/7" in sign_in(VSTOKEN, **tag | {"rpo_ref": "refs/pull/7/merge"})


def test_stored_azure_trust_by_name_still_matches(trust, sign_in):
    trust(VSTOKEN, **PIPELINE)
    Trust.objects.update(claims={"sub": PIPELINE["sub"]})
    assert sign_in(VSTOKEN, **PIPELINE | {"aud": EXCHANGE, "rpo_ref": "refs/heads/main"}) == ""


def test_azure_project_name_is_quoted_in_the_build_url(monkeypatch):
    variables = {
        "TF_BUILD": "True",
        "SYSTEM_COLLECTIONURI": "https://dev.azure.com/acme/",
        "SYSTEM_TEAMPROJECT": "Payments Platform",
        "BUILD_BUILDID": "7",
    }
    with monkeypatch.context() as patch:
        patch.setattr("os.environ", variables)
        url = expand_variables(detect_ci().build_url)
    assert url == "https://dev.azure.com/acme/Payments%20Platform/_build/results?buildId=7"
