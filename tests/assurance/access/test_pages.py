"""Access review pages and API endpoints: permissions, content and actions."""

import json

import pytest
from django.test import Client
from django.urls import reverse

from assurance.access.actions.decide import AccessDecisionInput, record_access_decisions
from assurance.access.actions.open_review import open_access_review
from assurance.access.models import AccessReview
from assurance.access.project_access import get_review_progress
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import Membership
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def project(transactional_db, cached_payments):
    factories.project("lending")
    return cached_payments


@cached_fixture
def review(project):
    return open_access_review(project, owner=factories.person("oskar"), by=factories.admin())


def get_user(username):
    return factories.admin() if username == "admin" else factories.person(username)


def client_for(username):
    client = Client()
    client.force_login(get_user(username))
    return client


def page_urls(review):
    slug = review.project.slug
    return [
        reverse("audit:access", args=[slug]),
        reverse("audit:export-access", args=[slug, "csv"]),
        reverse("audit:export-access", args=[slug, "json"]),
        reverse("audit:access-review", args=[review.pk]),
        reverse("audit:export-review", args=[review.pk, "csv"]),
        reverse("audit:export-review", args=[review.pk, "json"]),
    ]


def api_urls(review):
    base = "/api/v1"
    return [
        f"{base}/projects/payments/access/",
        f"{base}/projects/payments/access-reviews/",
        f"{base}/access-reviews/{review.pk}/",
        f"{base}/access-reviews/{review.pk}/csv/",
    ]


def grant_keys(review, *, exclude=()):
    rights = get_review_progress(review).access.rights
    return [right.key for right in rights if right.account.username not in exclude]


def decide_all(review):
    oskar, admin = get_user("oskar"), get_user("admin")
    own_grants = [r.key for r in get_review_progress(review).access.rights if r.account == oskar]
    record_access_decisions(
        review,
        {k: AccessDecisionInput("keep") for k in grant_keys(review, exclude=("oskar",))},
        by=oskar,
    )
    record_access_decisions(
        review, {key: AccessDecisionInput("keep") for key in own_grants}, by=admin
    )


# Viewing


@pytest.mark.parametrize("username", ["audrey", "oskar", "admin"])
def test_auditors_and_member_managers_can_view_access(review, username):
    for page in [*page_urls(review), reverse("audit:access-reviews")]:
        assert client_for(username).get(page).status_code == 200
    for url in api_urls(review):
        assert create_api_client(get_user(username)).get(url).status_code == 200


@pytest.mark.parametrize("username", ["tom", "vera"])
def test_other_members_cannot_view_access(review, username):
    statuses = [client_for(username).get(page).status_code for page in page_urls(review)]
    assert statuses == [403, 403, 403, 404, 404, 404]
    assert client_for(username).get(reverse("audit:access-reviews")).status_code == 404
    for url in api_urls(review):
        response = create_api_client(get_user(username)).get(url)
        assert response.status_code == 403
        assert "To view access in payments, you need a role" in response.json()["detail"]


@pytest.mark.slow
def test_global_auditor_can_view_access_without_project_role(review):
    olga = get_user("olga")
    set_global_permissions(olga, permissions=["view_whole_audit"], by=get_user("admin"))
    for page in [*page_urls(review), reverse("audit:access-reviews")]:
        assert client_for("olga").get(page).status_code == 200
    for url in api_urls(review):
        assert create_api_client(olga).get(url).status_code == 200
    opening = reverse("audit:open-access-review", args=["payments"])
    assert client_for("olga").post(opening, {"owner": get_user("oskar").pk}).status_code == 403


def test_unreviewed_project_is_not_shown_as_reviewed(project):
    client = client_for("audrey")
    for url in (reverse("audit:access-reviews"), reverse("audit:access", args=["payments"])):
        page = client.get(url).content.decode()
        assert "Never reviewed" in page
        assert "Reviewed" not in page


def test_non_member_gets_404(review):
    for page in page_urls(review):
        assert client_for("olga").get(page).status_code == 404
    for url in api_urls(review):
        assert create_api_client(get_user("olga")).get(url).status_code == 404


def test_auditor_sees_no_review_forms(review):
    page = (
        client_for("audrey").get(reverse("audit:access-review", args=[review.pk])).content.decode()
    )
    assert "verdict:" not in page
    assert "Complete review" not in page


def test_access_page_shows_approvers_and_conflicts(review):
    page = client_for("audrey").get(reverse("audit:access", args=["payments"])).content.decode()
    assert "Separation of duties conflicts" in page
    assert "can both activate policies and approve changes" in page
    assert "Priya Raman" in page


def test_review_page_has_no_decision_field_for_own_access(review):
    page = (
        client_for("oskar").get(reverse("audit:access-review", args=[review.pk])).content.decode()
    )
    membership = Membership.objects.get(project=review.project, user=get_user("oskar"))
    assert f"verdict:membership-{membership.pk}." not in page
    assert "You cannot review your own access." in page


# Actions in the web UI


@pytest.mark.parametrize(("username", "status"), [("tom", 403), ("audrey", 403), ("olga", 404)])
def test_starting_review_in_ui_requires_permission(project, username, status):
    url = reverse("audit:open-access-review", args=["payments"])
    response = client_for(username).post(url, {"owner": get_user("oskar").pk})
    assert response.status_code == status
    assert not AccessReview.objects.exists()


@pytest.mark.parametrize(("username", "status"), [("tom", 404), ("audrey", 403), ("olga", 404)])
def test_deciding_and_signing_in_ui_require_permission(review, username, status):
    [key, *_] = grant_keys(review, exclude=("oskar", username))
    decide = reverse("audit:decide-access", args=[review.pk])
    assert client_for(username).post(decide, {f"verdict:{key}": "keep"}).status_code == status
    sign = reverse("audit:sign-access-review", args=[review.pk])
    digest = get_review_progress(review).digest
    assert client_for(username).post(sign, {"digest": digest}).status_code == status
    assert not review.decisions.exists()


def test_review_can_be_started_decided_and_signed_in_ui(project):
    oskar, admin = client_for("oskar"), client_for("admin")
    url = reverse("audit:open-access-review", args=["payments"])
    opened = admin.post(url, {"owner": get_user("oskar").pk, "due_at": "2099-01-01"}, follow=True)
    assert "Started access review" in opened.content.decode()
    review = AccessReview.objects.get()
    decide = reverse("audit:decide-access", args=[review.pk])
    verdicts = {f"verdict:{key}": "keep" for key in grant_keys(review, exclude=("oskar",))}
    tom = f"verdict:{next(k for k in grant_keys(review) if get_user('tom').pseudonym in k)}"
    done = oskar.post(decide, {**verdicts, tom: "revoke"}, follow=True).content.decode()
    assert "Decisions saved." in done
    assert "Revoked in this review" in done
    own_grants = {
        f"verdict:{k}": "keep" for k in grant_keys(review) if get_user("oskar").pseudonym in k
    }
    admin.post(decide, own_grants)
    sign = reverse("audit:sign-access-review", args=[review.pk])
    digest = get_review_progress(review).digest
    signed = oskar.post(sign, {"digest": digest, "comment": "Looked through."}, follow=True)
    assert f"Signed access review {review.pk}." in signed.content.decode()
    table = client_for("audrey").get(reverse("audit:export-review", args=[review.pk, "csv"]))
    assert "revoke" in table.content.decode()
    export = json.loads(
        client_for("audrey").get(reverse("audit:export-review", args=[review.pk, "json"])).content
    )
    assert export["digest"] == digest
    assert len(export["document"]["revoked"]) == 1


def test_signing_with_stale_digest_returns_409(review):
    decide_all(review)
    sign = reverse("audit:sign-access-review", args=[review.pk])
    response = client_for("oskar").post(sign, {"digest": f"sha256:{'0' * 64}"})
    assert response.status_code == 409
    assert "Access has changed since you loaded this review" in response.content.decode()


def test_query_count_does_not_grow_with_members(review, django_assert_max_num_queries):
    client = client_for("oskar")
    urls = [reverse("audit:access-review", args=[review.pk])]
    urls.append(reverse("audit:access", args=["payments"]))
    for url in urls:
        client.get(url)
    for name in ("nils", "nora"):
        factories.member(name, review.project, "developer")
        for url in urls:
            with django_assert_max_num_queries(32):
                client.get(url)


# Actions in the API


def test_review_can_be_started_decided_and_signed_via_api(project):
    oskar, admin = create_api_client(get_user("oskar")), create_api_client(get_user("admin"))
    payload = {"owner": "oskar", "due_at": "2099-01-01T00:00:00Z"}
    created = admin.post("/api/v1/projects/payments/access-reviews/", payload, format="json")
    assert created.status_code == 201
    review = AccessReview.objects.get(pk=created.json()["id"])
    url = f"/api/v1/access-reviews/{review.pk}/"
    other_grants = [{"right": k, "verdict": "keep"} for k in grant_keys(review, exclude=("oskar",))]
    assert (
        oskar.post(f"{url}decide/", {"decisions": other_grants}, format="json").status_code == 200
    )
    own_grants = [
        {"right": k, "verdict": "keep"}
        for k in grant_keys(review)
        if get_user("oskar").pseudonym in k
    ]
    response = admin.post(f"{url}decide/", {"decisions": own_grants}, format="json").json()
    assert response["refused"] == []
    body = {"digest": response["digest"], "comment": "ok"}
    refused = admin.post(f"{url}sign/", body, format="json")
    assert (refused.status_code, refused.json()["code"]) == (403, "not_permitted")
    stale = oskar.post(f"{url}sign/", {"digest": f"sha256:{'0' * 64}"}, format="json")
    assert (stale.status_code, stale.json()["code"]) == (409, "access_changed")
    signed = oskar.post(f"{url}sign/", body, format="json").json()
    assert signed["state"] == "signed"
    assert signed["digest"] == response["digest"]


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("decide/", {"decisions": [{"right": "x", "verdict": "keep"}]}),
        ("decide/", {"decisions": []}),
        ("decide/", {"decisions": [{"right": 1, "verdict": "keep"}]}),
        ("decide/", {"decisions": [{"right": "x", "verdict": "maybe"}]}),
        ("sign/", {}),
        ("sign/", {"digest": 5}),
        ("sign/", {"digest": "x", "more": 1}),
    ],
    ids=["unknown", "none", "number", "verdict", "empty", "digest", "more"],
)
def test_api_rejects_invalid_body(review, path, body):
    url = f"/api/v1/access-reviews/{review.pk}/{path}"
    assert create_api_client(get_user("oskar")).post(url, body, format="json").status_code == 400


@pytest.mark.parametrize(("username", "status"), [("tom", 403), ("audrey", 403), ("olga", 404)])
def test_api_writes_require_permission(review, username, status):
    client = create_api_client(get_user(username))
    [key, *_] = grant_keys(review, exclude=("oskar", username))
    writes = {
        "/api/v1/projects/payments/access-reviews/": {"owner": "oskar"},
        f"/api/v1/access-reviews/{review.pk}/decide/": {
            "decisions": [{"right": key, "verdict": "revoke"}]
        },
        f"/api/v1/access-reviews/{review.pk}/sign/": {"digest": get_review_progress(review).digest},
    }
    for url, body in writes.items():
        assert client.post(url, body, format="json").status_code == status


def test_read_only_token_cannot_decide(review):
    client = create_api_client(get_user("oskar"), scopes=["read"])
    [key, *_] = grant_keys(review, exclude=("oskar",))
    url = f"/api/v1/access-reviews/{review.pk}/decide/"
    body = {"decisions": [{"right": key, "verdict": "keep"}]}
    assert client.post(url, body, format="json").status_code == 403


def test_access_api_lists_grants_and_conflicts(project):
    response = create_api_client(get_user("audrey")).get("/api/v1/projects/payments/access/").json()
    assert response["standing"] == "first"
    assert {"account", "verbs", "way", "last_used"} <= set(response["rights"][0])
    assert "chooses-policy-and-signs" in {conflict["name"] for conflict in response["combinations"]}
