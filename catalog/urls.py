"""URL patterns for the catalog's pages."""

from django.urls import URLPattern, URLResolver, path, register_converter

from catalog.views import (
    absences,
    config_changes,
    members,
    privacy,
    projects,
    revocations,
    roles,
    service_accounts,
    teams,
    time_zone,
    timelines,
    user_actions,
    users,
)
from catalog.views.converters import UsernameConverter

register_converter(UsernameConverter, "username")

app_name = "catalog"

PERSON = "people/<username:username>/"
# The "-" segment keeps these paths from colliding with a user's pages.
TEAMS = "people/-/teams/"
TEAM = f"{TEAMS}<slug:slug>/"
ROLES = "people/-/roles/"
ROLE = f"{ROLES}<slug:slug>/"
PROJECT = "projects/<slug:slug>/"
SERVICE_ACCOUNT = "service-accounts/<username:username>/"
PRIVACY = "people/-/privacy/"

privacy_patterns: list[URLPattern | URLResolver] = [
    path(PRIVACY, privacy.PrivacyPage.as_view(), name="privacy"),
    path(f"{PRIVACY}holds/", privacy.PlaceLegalHold.as_view(), name="place-hold"),
    path(f"{PRIVACY}holds/<int:pk>/lift/", privacy.ReleaseHold.as_view(), name="lift-hold"),
    path(
        f"{PRIVACY}retention/<slug:name>/", privacy.SetRetentionPage.as_view(), name="set-retention"
    ),
    path(f"{PRIVACY}erasures/<int:pk>/", privacy.ErasurePage.as_view(), name="erasure"),
    path(
        f"{PRIVACY}erasures/<int:pk>/confirm/",
        privacy.ConfirmErasure.as_view(),
        name="confirm-erasure",
    ),
    path(
        f"{PRIVACY}erasures/<int:pk>/withdraw/",
        privacy.WithdrawErasure.as_view(),
        name="withdraw-erasure",
    ),
    path(
        f"{PRIVACY}erasures/<int:pk>/receipt/",
        privacy.DownloadReceipt.as_view(),
        name="erasure-receipt",
    ),
    path(f"{PERSON}erase/", privacy.RequestErasurePage.as_view(), name="erase-person"),
]

user_patterns: list[URLPattern | URLResolver] = [
    path("people/", users.UserListPage.as_view(), name="people"),
    path("people/-/new/", user_actions.NewUserPage.as_view(), name="new-person"),
    path("people/-/known-as/<slug:pseudonym>/", users.AccountByPseudonym.as_view(), name="account"),
    path(PERSON, users.UserPage.as_view(), name="person"),
    path(f"{PERSON}edit/", user_actions.EditUserPage.as_view(), name="edit-person"),
    path(f"{PERSON}password/", user_actions.SetPasswordPage.as_view(), name="set-password"),
    path(f"{PERSON}deactivate/", revocations.DeactivateUser.as_view(), name="deactivate-person"),
    path(f"{PERSON}reactivate/", user_actions.ReactivateUser.as_view(), name="reactivate-person"),
    path(f"{PERSON}identities/", user_actions.AddIdentity.as_view(), name="add-identity"),
    path(
        f"{PERSON}identities/<int:pk>/remove/",
        user_actions.RemoveIdentity.as_view(),
        name="remove-identity",
    ),
    path(
        f"{PERSON}portal-permissions/",
        user_actions.SetGlobalPermissions.as_view(),
        name="set-portal-permissions",
    ),
    path(TEAMS, teams.TeamsPage.as_view(), name="teams"),
    path("people/-/new-team/", teams.NewTeamPage.as_view(), name="new-team"),
    path(TEAM, teams.TeamPage.as_view(), name="team"),
    path(f"{TEAM}members/", teams.AddTeamMember.as_view(), name="add-team-member"),
    path(
        f"{TEAM}members/<username:username>/remove/",
        teams.RemoveTeamMember.as_view(),
        name="remove-team-member",
    ),
    path(ROLES, roles.RolesPage.as_view(), name="roles"),
    path("people/-/new-role/", roles.NewRolePage.as_view(), name="new-role"),
    path(ROLE, roles.RolePage.as_view(), name="role"),
    path(f"{ROLE}edit/", roles.EditRolePage.as_view(), name="edit-role"),
]

member_patterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT}members/", members.MembersPage.as_view(), name="project-members"),
    path(
        f"{PROJECT}members/reach/", members.EffectivePermissionsPage.as_view(), name="project-reach"
    ),
    path(f"{PROJECT}members/give/", members.AssignRole.as_view(), name="give-role"),
    path(f"{PROJECT}members/<int:pk>/end/", members.RemoveRole.as_view(), name="end-role"),
]

account_patterns: list[URLPattern | URLResolver] = [
    path(
        f"{PROJECT}service-accounts/",
        service_accounts.ProjectServiceAccountsPage.as_view(),
        name="project-service-accounts",
    ),
    path(
        f"{PROJECT}new-service-account/",
        service_accounts.NewServiceAccountPage.as_view(),
        name="new-service-account",
    ),
    path(
        "service-accounts/",
        service_accounts.ServiceAccountsPage.as_view(),
        name="service-accounts",
    ),
    path(SERVICE_ACCOUNT, service_accounts.ServiceAccountPage.as_view(), name="service-account"),
    path(
        f"{SERVICE_ACCOUNT}identities/",
        service_accounts.AddServiceAccountIdentity.as_view(),
        name="add-machine-identity",
    ),
    path(
        f"{SERVICE_ACCOUNT}identities/<int:pk>/remove/",
        service_accounts.RemoveServiceAccountIdentity.as_view(),
        name="remove-machine-identity",
    ),
    path(
        f"{SERVICE_ACCOUNT}deactivate/",
        revocations.DeactivateServiceAccount.as_view(),
        name="deactivate-service-account",
    ),
    path(f"{SERVICE_ACCOUNT}build/", service_accounts.AssignCiRole.as_view(), name="let-it-build"),
    path(f"{SERVICE_ACCOUNT}tokens/", service_accounts.IssueToken.as_view(), name="issue-token"),
    path(
        f"{SERVICE_ACCOUNT}tokens/<int:pk>/",
        revocations.ServiceAccountTokenPage.as_view(),
        name="token",
    ),
    path(
        f"{SERVICE_ACCOUNT}tokens/<int:pk>/revoke/",
        revocations.RevokeToken.as_view(),
        name="revoke-token",
    ),
    path("account/absences/", absences.MyAbsencesPage.as_view(), name="my-absences"),
    path("account/absences/announce/", absences.CreateAbsence.as_view(), name="announce-absence"),
    path("account/absences/<int:pk>/end/", absences.EndMyAbsence.as_view(), name="end-absence"),
    path("account/time-zone/", time_zone.TimeZonePage.as_view(), name="time-zone"),
    path("account/tokens/", service_accounts.MyTokensPage.as_view(), name="my-tokens"),
    path("account/tokens/issue/", service_accounts.IssueMyToken.as_view(), name="issue-my-token"),
    path("account/tokens/<int:pk>/", revocations.MyTokenPage.as_view(), name="my-token"),
    path(
        "account/tokens/<int:pk>/revoke/",
        revocations.RevokeMyToken.as_view(),
        name="revoke-my-token",
    ),
]

project_patterns: list[URLPattern | URLResolver] = [
    path("projects/", projects.ProjectsPage.as_view(), name="projects"),
    path("new-project/", projects.NewProject.as_view(), name="new-project"),
    path(f"{PROJECT}settings/", projects.ProjectSettings.as_view(), name="project-settings"),
    path(f"{PROJECT}new-environment/", projects.NewEnvironment.as_view(), name="new-environment"),
    path(
        f"{PROJECT}environments/<slug:name>/settings/",
        projects.EnvironmentSettings.as_view(),
        name="environment-settings",
    ),
    path(
        f"{PROJECT}environments/<slug:name>/protection/",
        projects.SetProtection.as_view(),
        name="set-protection",
    ),
    path("config-changes/", config_changes.ConfigChangesPage.as_view(), name="config-changes"),
    path(
        "config-changes/<int:pk>/", config_changes.ConfigChangePage.as_view(), name="config-change"
    ),
    path(
        "config-changes/<int:pk>/approve/",
        config_changes.ApproveConfigChange.as_view(),
        name="approve-config-change",
    ),
    path(
        "config-changes/<int:pk>/reject/",
        config_changes.RejectConfigChange.as_view(),
        name="reject-config-change",
    ),
    path(f"{PROJECT}absences/", absences.ProjectAbsencesPage.as_view(), name="project-absences"),
    path(f"{PROJECT}absences/deputy/", absences.AssignDelegate.as_view(), name="name-deputy"),
    path(f"{PROJECT}timeline/", timelines.ProjectTimeline.as_view(), name="project-timeline"),
    path(
        f"{PROJECT}environments/<slug:name>/timeline/",
        timelines.EnvironmentTimeline.as_view(),
        name="environment-timeline",
    ),
]

urlpatterns: list[URLPattern | URLResolver] = [
    *project_patterns,
    *privacy_patterns,
    *user_patterns,
    *member_patterns,
    *account_patterns,
]
