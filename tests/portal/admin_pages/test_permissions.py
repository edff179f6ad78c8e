"""Unauthorized requests to administration pages show an error message and change nothing."""

import json

from django.urls import reverse

from audit.models import Event
from catalog import urls as catalog_urls
from catalog.models import ApiToken, Identity, Membership, Role, Team
from catalog.views.page import PageAction
from releases import urls as release_urls
from releases.actions.save_evidence_kind import save_evidence_kind
from releases.forms.evidence_kinds import SAMPLE_DEFINITION, SAMPLE_REPORT
from releases.models import PolicyVersion
from tests import factories
from tests.support.cached_fixtures import cached_fixture

GATE = '{"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}'


@cached_fixture
def scene(payments, policy):
    from catalog.actions.add_identity import add_identity  # noqa: PLC0415 -- needs Django
    from catalog.actions.create_role import create_role  # noqa: PLC0415 -- needs Django
    from catalog.actions.create_team import create_team  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    create_role(slug="on-call", title="On call", permissions=["view_project"], by=admin)
    create_team(slug="platform", name="Platform", by=admin)
    service_account = factories.service_account(payments)
    factories.token(service_account.user)
    add_identity(service_account.user, kind="email", value="ci@example.com", by=admin)
    example = json.dumps(SAMPLE_REPORT)
    save_evidence_kind({**SAMPLE_DEFINITION, "name": "findings"}, examples=[example], by=admin)
    return payments


def posts(project):
    """Return (URL name, arguments, form fields) for every POST route."""
    tom = factories.person("tom")
    factories.person("olga")
    token = ApiToken.objects.first()
    membership = Membership.objects.filter(user=tom).first()
    role = Role.objects.get(slug="viewer")
    ci_identity = Identity.objects.get(value="ci@example.com")
    version = PolicyVersion.objects.get(policy__name="standard", number=1)
    production = project.environments.get(name="production")
    return [
        ("new-person", [], {"username": "nora"}),
        ("invitations", [], {"emails": "nora@example.com", "role": "viewer"}),
        ("reissue-invitation", [1], {}),
        ("revoke-invitation", [1], {}),
        ("give-up-superuser", [], {}),
        ("new-superuser", [], {"user": "vera"}),
        ("edit-person", ["tom"], {"full_name": "Tim"}),
        ("set-password", ["tom"], {"password": "another-long-word"}),
        ("reset-mfa", ["tom"], {}),
        ("deactivate-person", ["tom"], {}),
        ("reactivate-person", ["tom"], {}),
        ("add-identity", ["tom"], {"kind": "email", "value": "tom@elsewhere.example"}),
        ("remove-identity", ["tom", Identity.objects.filter(user=tom).first().pk], {}),
        ("set-portal-permissions", ["tom"], {"permissions": ["edit_policies"]}),
        ("erase-person", ["tom"], {"basis": "withdrawn"}),
        ("confirm-erasure", [1], {}),
        ("withdraw-erasure", [1], {}),
        ("erasure-receipt", [1], {}),
        ("place-hold", [], {"kind": "subject", "about": "tom", "reason": "matter 12"}),
        ("lift-hold", [1], {}),
        ("set-retention", ["addresses"], {"days": "90"}),
        ("new-team", [], {"slug": "a", "name": "A"}),
        ("add-team-member", ["platform"], {"user": "tom"}),
        ("remove-team-member", ["platform", "tom"], {}),
        ("rename-team", ["platform"], {"name": "Core"}),
        ("retire-team", ["platform"], {}),
        ("new-role", [], {"slug": "a", "title": "A", "permissions": ["view_project"]}),
        ("edit-role", ["on-call"], {"title": "B", "permissions": ["view_project"]}),
        ("give-role", ["payments"], {"user": "olga", "role": role.pk}),
        ("end-role", ["payments", membership.pk], {}),
        ("new-service-account", ["payments"], {"username": "other-ci"}),
        ("deactivate-service-account", ["payments-ci"], {}),
        ("let-it-build", ["payments-ci"], {}),
        ("add-machine-identity", ["payments-ci"], {"kind": "email", "value": "bot@example.com"}),
        ("remove-machine-identity", ["payments-ci", ci_identity.pk], {}),
        (
            "issue-token",
            ["payments-ci"],
            {"name": "mine", "scopes": ["read"], "days": "30"},
        ),
        ("revoke-token", ["payments-ci", token.pk], {}),
        ("releases:new-policy", [], {"name": "mine", "title": "Mine"}),
        ("releases:edit-policy", ["standard"], {"document": GATE}),
        ("releases:publish-policy", ["standard", 2], {}),
        ("releases:replace-policy", ["standard", 2], {}),
        ("releases:choose-policy", ["payments", "production"], {"policy_version": version.pk}),
        ("releases:baseline-edit", [], {"policy_version": version.pk}),
        ("releases:baseline-remove", ["standard"], {}),
        ("releases:new-kind", [], {"definition": "{}"}),
        ("releases:edit-kind", ["findings"], {"definition": "{}"}),
        ("releases:activate-policy", ["standard", 1], {"environment": production.pk}),
    ]


def build_url(name, args):
    return reverse(name if ":" in name else f"catalog:{name}", args=args)


def test_unauthorized_post_returns_403_and_changes_nothing(scene, browse):
    client, requests = browse("vera"), posts(scene)
    before = Event.objects.count()
    for name, args, fields in requests:
        response = client.post(build_url(name, args), fields)
        text = " ".join(response.content.decode().split())
        assert (name, response.status_code) == (name, 403)
        assert "You do not have permission" in text or "Only a superuser" in text, name
    assert Event.objects.count() == before


def test_anonymous_post_redirects_to_sign_in(scene, client):
    for name, args, fields in posts(scene):
        response = client.post(build_url(name, args), fields)
        assert (response.status_code, response.url.partition("?")[0]) == (
            302,
            reverse("account_login"),
        )


def test_every_page_action_is_tested(scene):
    self_service = {
        "announce-absence",
        "end-absence",
        "issue-my-token",
        "revoke-my-token",
        "time-zone",
    }
    catalog_patterns = [
        *catalog_urls.privacy_patterns,
        *catalog_urls.user_patterns,
        *catalog_urls.member_patterns,
        *catalog_urls.account_patterns,
    ]
    actions = {
        pattern.name
        for pattern in [*catalog_patterns, *release_urls.policy_patterns]
        if issubclass(pattern.callback.view_class, PageAction)
    }
    assert actions - self_service == {name.removeprefix("releases:") for name, _, _ in posts(scene)}


HIDDEN = [
    ("catalog:project-members", ["payments"]),
    ("catalog:project-reach", ["payments"]),
    ("catalog:project-service-accounts", ["payments"]),
    ("catalog:new-service-account", ["payments"]),
    ("catalog:service-account", ["payments-ci"]),
    ("catalog:person", ["nobody"]),
    ("catalog:person", ["payments-ci"]),
    ("catalog:team", ["nothing"]),
    ("catalog:role", ["nothing"]),
    ("catalog:account", ["usr_0"]),
    ("releases:policy", ["nothing"]),
    ("releases:policy-version", ["standard", 9]),
    ("audit:event", [1]),
    ("audit:entry", [1]),
    ("audit:event", [10**20]),
    ("audit:stream", ["policy/1"]),
]


def test_hidden_or_missing_object_returns_404(scene, browse):
    client = browse("olga")
    for name, args in HIDDEN:
        assert (name, client.get(reverse(name, args=args)).status_code) == (name, 404)


def test_post_to_hidden_object_returns_404(scene, browse):
    client = browse("olga")
    hidden = [post for post in posts(scene) if post[1][:1] in (["payments"], ["payments-ci"])]
    assert len(hidden) == 10
    for name, args, fields in hidden:
        assert client.post(build_url(name, args), fields).status_code == 404


FORMS = [
    ("catalog:new-person", []),
    ("catalog:edit-person", ["tom"]),
    ("catalog:set-password", ["tom"]),
    ("catalog:new-team", []),
    ("catalog:new-role", []),
    ("catalog:edit-role", ["on-call"]),
    ("catalog:new-service-account", ["payments"]),
    ("releases:new-policy", []),
    ("releases:edit-policy", ["standard"]),
]


def test_form_is_not_shown_without_permission(scene, browse):
    client = browse("vera")
    for name, args in FORMS:
        response = client.get(reverse(name, args=args))
        assert (name, response.status_code) == (name, 403)
        assert b"You do not have permission" in response.content or b"superuser" in response.content


def test_malformed_url_returns_404(payments, browse):
    client = browse("admin")
    for url in ("/people/a%00b/", "/audit/streams/a%00b/", "/people/-/teams/A!/"):
        assert client.get(url).status_code == 404


def test_unauthorized_post_does_not_add_team_member(scene, browse):
    team = Team.objects.get(slug="platform")
    browse("vera").post(reverse("catalog:add-team-member", args=["platform"]), {"user": "tom"})
    assert not team.members.exists()
