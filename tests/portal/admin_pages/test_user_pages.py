"""Pages for managing users, roles, teams and members."""

import re

from django.urls import reverse

from catalog.actions.create_team import create_team
from catalog.models import Identity, Membership, Role, Team, User
from tests import factories


def text_of(response):
    return " ".join(re.sub(r"<[^>]+>", " ", response.content.decode()).split())


def test_generated_password_is_shown_once_and_works(payments, browse, client):
    response = browse("admin").post(reverse("catalog:new-person"), {"username": "nora"})
    assert response.status_code == 201
    assert response["Cache-Control"] == "no-store"
    password = re.search(r"<code>([^<]+)</code>", response.content.decode())[1]
    assert User.objects.get(username="nora").check_password(password)
    page = client.get(reverse("catalog:person", args=["nora"]))
    assert password not in page.content.decode()


def test_a_typed_password_is_not_shown(payments, browse):
    response = browse("admin").post(
        reverse("catalog:new-person"),
        {"username": "nora", "full_name": "Nora Berg", "password": "five-green-lanterns"},
        follow=True,
    )
    assert "Created the account of Nora Berg." in text_of(response)
    assert "five-green-lanterns" not in response.content.decode()


def test_weak_password_shows_field_error(payments, browse):
    response = browse("admin").post(
        reverse("catalog:new-person"), {"username": "nora", "password": "short"}
    )
    assert response.status_code == 422
    assert "too short" in text_of(response)
    assert not User.objects.filter(username="nora").exists()


def test_duplicate_username_is_rejected_and_input_is_preserved(payments, browse):
    response = browse("admin").post(
        reverse("catalog:new-person"), {"username": "tom", "full_name": "Another Tom"}
    )
    assert response.status_code == 409
    assert "already" in text_of(response)
    assert "Another Tom" in response.content.decode()


def test_users_are_filtered_by_name_and_status(payments, browse):
    client = browse("admin")
    client.post(reverse("catalog:deactivate-person", args=["vera"]))
    text = text_of(client.get(reverse("catalog:people"), {"q": "nov", "state": "inactive"}))
    assert "Vera Novak" in text
    assert "Tom Becker" not in text
    assert "No matching users" in text_of(
        client.get(reverse("catalog:people"), {"q": "nobody-at-all"})
    )


def test_invalid_filter_lists_no_users(payments, browse):
    assert "No matching users" in text_of(
        browse("admin").get(reverse("catalog:people"), {"state": "sleeping"})
    )


def test_user_can_be_deactivated_and_reactivated(payments, browse):
    client = browse("admin")
    response = client.post(reverse("catalog:deactivate-person", args=["tom"]), follow=True)
    assert "Deactivated Tom Becker and revoked their tokens" in text_of(response)
    assert not User.objects.get(username="tom").is_active
    client.post(reverse("catalog:reactivate-person", args=["tom"]))
    assert User.objects.get(username="tom").is_active


def test_last_superuser_cannot_be_deactivated(payments, browse):
    response = browse("admin").post(reverse("catalog:deactivate-person", args=["admin"]))
    assert response.status_code in {403, 409}
    assert "superuser" in text_of(response) or "your own" in text_of(response)
    assert User.objects.get(username="admin").is_active


def test_identities_can_be_added_and_removed(payments, browse):
    client = browse("admin")
    client.post(
        reverse("catalog:add-identity", args=["tom"]), {"kind": "scm_login", "value": "tbecker"}
    )
    identity = Identity.objects.get(value="tbecker")
    assert "tbecker" in text_of(client.get(reverse("catalog:person", args=["tom"])))
    client.post(reverse("catalog:remove-identity", args=["tom", identity.pk]))
    assert not Identity.objects.filter(pk=identity.pk).exists()


def test_identity_of_another_user_is_rejected(payments, browse):
    factories.person("sofia")
    response = browse("admin").post(
        reverse("catalog:add-identity", args=["tom"]),
        {"kind": "email", "value": "sofia@example.com"},
    )
    assert response.status_code == 409
    assert "already linked" in text_of(response)


def test_email_and_identities_are_hidden_from_other_users(payments, browse):
    email = "tom@example.com"
    page = reverse("catalog:person", args=["tom"])
    assert email not in browse("vera").get(page).content.decode()
    assert email in browse("tom").get(page).content.decode()
    assert email in browse("admin").get(page).content.decode()


def test_user_can_change_own_name_but_not_email(payments, browse):
    client = browse("tom")
    url = reverse("catalog:edit-person", args=["tom"])
    unchanged = {"email": "tom@example.com", "job_title": "Engineer"}
    client.post(url, {"full_name": "Thomas Becker", **unchanged})
    assert User.objects.get(username="tom").full_name == "Thomas Becker"
    response = client.post(url, {"full_name": "T", **unchanged, "email": "x@example.com"})
    assert response.status_code == 403
    assert "your own email address" in text_of(response)


def test_superuser_can_grant_global_permissions(payments, browse):
    browse("admin").post(
        reverse("catalog:set-portal-permissions", args=["tom"]), {"permissions": ["edit_policies"]}
    )
    assert User.objects.get(username="tom").has_perm("catalog.edit_policies")


def test_a_superuser_sets_a_password(payments, browse):
    client = browse("admin")
    url = reverse("catalog:set-password", args=["tom"])
    client.post(url, {"password": "five-green-lanterns"})
    assert User.objects.get(username="tom").check_password("five-green-lanterns")
    assert "Password set for Tom Becker" in text_of(client.post(url, {"password": ""}))


def test_custom_role_can_be_created_and_edited(payments, browse):
    client = browse("admin")
    client.post(
        reverse("catalog:new-role"),
        {"slug": "on-call", "title": "On call", "permissions": ["view_project"]},
    )
    role = Role.objects.get(slug="on-call")
    client.post(
        reverse("catalog:edit-role", args=["on-call"]),
        {"title": "On call", "permissions": ["view_project", "approve_change"]},
    )
    role.refresh_from_db()
    assert role.permissions == ["view_project", "approve_change"]
    assert "approve or reject changes" in text_of(
        client.get(reverse("catalog:role", args=["on-call"]))
    )


def test_built_in_role_cannot_be_edited(payments, browse):
    response = browse("admin").post(
        reverse("catalog:edit-role", args=["developer"]),
        {"title": "Other", "permissions": ["view_project"]},
    )
    assert response.status_code == 409
    assert "built-in role developer cannot be changed" in text_of(response)


def test_role_without_view_permission_is_rejected(payments, browse):
    response = browse("admin").post(
        reverse("catalog:new-role"),
        {"slug": "blind", "title": "Blind", "permissions": ["approve_change"]},
    )
    assert response.status_code == 422
    assert "Every role must include" in text_of(response)


def test_team_member_has_team_roles_until_removed(payments, browse):
    client = browse("admin")
    client.post(reverse("catalog:new-team"), {"slug": "platform", "name": "Platform"})
    team = Team.objects.get(slug="platform")
    client.post(
        reverse("catalog:give-role", args=["payments"]),
        {"team": team.pk, "role": Role.objects.get(slug="security").pk},
    )
    olga = factories.person("olga")
    members = reverse("catalog:add-team-member", args=["platform"])
    client.post(members, {"user": "olga"})
    assert (
        browse("olga").get(reverse("catalog:project-members", args=["payments"])).status_code == 200
    )
    browse("admin").post(reverse("catalog:remove-team-member", args=["platform", "olga"]))
    assert not team.members.filter(pk=olga.pk).exists()
    assert (
        browse("olga").get(reverse("catalog:project-members", args=["payments"])).status_code == 404
    )


def test_team_rejects_duplicate_members_and_service_accounts(payments, browse):
    create_team(slug="platform", name="Platform", by=factories.admin())
    factories.service_account(payments)
    client = browse("admin")
    url = reverse("catalog:add-team-member", args=["platform"])
    client.post(url, {"user": "tom"})
    assert client.post(url, {"user": "tom"}).status_code == 409
    assert client.post(url, {"user": "payments-ci"}).status_code == 422


def test_role_can_be_limited_to_environment_and_expiry_date(payments, browse):
    factories.person("olga")
    staging = payments.environments.get(name="staging")
    browse("oskar").post(
        reverse("catalog:give-role", args=["payments"]),
        {
            "user": "olga",
            "role": Role.objects.get(slug="security").pk,
            "environments": [staging.pk],
            "expires_at": "2099-12-31",
        },
    )
    membership = Membership.objects.get(user__username="olga")
    assert list(membership.environments.all()) == [staging]
    assert membership.expires_at.isoformat() == "2100-01-01T00:00:00+00:00"
    text = text_of(browse("vera").get(reverse("catalog:project-reach", args=["payments"])))
    assert "Olga Petrova Approve None" in text


def test_invalid_expiry_date_is_rejected(payments, browse):
    factories.person("olga")
    fields = {"user": "olga", "role": Role.objects.get(slug="viewer").pk}
    for day, status in [("2020-01-01", 422), ("9999-12-31", 422), ("tomorrow", 422)]:
        response = browse("oskar").post(
            reverse("catalog:give-role", args=["payments"]), {**fields, "expires_at": day}
        )
        assert response.status_code == status


def test_user_cannot_assign_role_to_self(payments, browse):
    response = browse("oskar").post(
        reverse("catalog:give-role", args=["payments"]),
        {"user": "oskar", "role": Role.objects.get(slug="security").pk},
    )
    assert response.status_code == 403
    assert "to yourself" in text_of(response)


def test_removed_role_grants_no_access_and_cannot_be_removed_again(payments, browse):
    membership = Membership.objects.get(user__username="tom", project=payments)
    url = reverse("catalog:end-role", args=["payments", membership.pk])
    client = browse("oskar")
    assert "Removed the role Developer in Payments from Tom Becker" in text_of(
        client.post(url, follow=True)
    )
    assert client.post(url).status_code == 409
    assert browse("tom").get(reverse("portal:project", args=["payments"])).status_code == 404


def test_role_cannot_be_removed_through_another_project(payments, browse):
    other = factories.project("credit")
    factories.member("tom", other)
    foreign = Membership.objects.get(project=other, user__username="tom")
    response = browse("oskar").post(reverse("catalog:end-role", args=["payments", foreign.pk]))
    assert response.status_code == 404


def test_pseudonym_url_redirects_to_account_page(payments, browse):
    tom = User.objects.get(username="tom")
    service_account = factories.service_account(payments).user
    client = browse("admin")
    for account, route in [(tom, "person"), (service_account, "service-account")]:
        response = client.get(reverse("catalog:account", args=[account.pseudonym]))
        assert response.url == reverse(f"catalog:{route}", args=[account.username])
    hidden = browse("olga").get(reverse("catalog:account", args=[service_account.pseudonym]))
    assert hidden.status_code == 404


def test_get_on_action_url_redirects_to_its_page(payments, browse):
    response = browse("admin").get(reverse("catalog:reactivate-person", args=["tom"]))
    assert response.url == reverse("catalog:person", args=["tom"])
