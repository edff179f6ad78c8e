"""URL patterns for the catalog's pages."""

from django.urls import URLPattern, URLResolver, path, register_converter

from catalog.views import (
    absences,
    config_changes,
    config_reviews,
    invitations,
    members,
    privacy,
    projects,
    roles,
    service_accounts,
    superusers,
    teams,
    time_zone,
    timelines,
    tokens_and_deactivation,
    unmatched_authors,
    user_actions,
    users,
)
from catalog.views.converters import UsernameConverter

register_converter(UsernameConverter, "username")

app_name = "catalog"

USER_PATH = "people/<username:username>/"
# The "-" segment keeps these paths from colliding with a user's pages.
TEAMS_PATH = "people/-/teams/"
TEAM_PATH = f"{TEAMS_PATH}<slug:slug>/"
ROLES_PATH = "people/-/roles/"
ROLE_PATH = f"{ROLES_PATH}<slug:slug>/"
PROJECT_PATH = "projects/<slug:slug>/"
SERVICE_ACCOUNT_PATH = "service-accounts/<username:username>/"
PRIVACY_PATH = "people/-/privacy/"

privacy_patterns: list[URLPattern | URLResolver] = [
    path(PRIVACY_PATH, privacy.PrivacyPage.as_view(), name="privacy"),
    path(f"{PRIVACY_PATH}holds/", privacy.PlaceLegalHold.as_view(), name="place-hold"),
    path(
        f"{PRIVACY_PATH}holds/<int:pk>/lift/", privacy.ReleaseLegalHold.as_view(), name="lift-hold"
    ),
    path(
        f"{PRIVACY_PATH}retention/<slug:name>/",
        privacy.SetRetentionPage.as_view(),
        name="set-retention",
    ),
    path(f"{PRIVACY_PATH}erasures/<int:pk>/", privacy.ErasurePage.as_view(), name="erasure"),
    path(
        f"{PRIVACY_PATH}erasures/<int:pk>/confirm/",
        privacy.ConfirmErasure.as_view(),
        name="confirm-erasure",
    ),
    path(
        f"{PRIVACY_PATH}erasures/<int:pk>/withdraw/",
        privacy.WithdrawErasure.as_view(),
        name="withdraw-erasure",
    ),
    path(
        f"{PRIVACY_PATH}erasures/<int:pk>/receipt/",
        privacy.DownloadErasureReceipt.as_view(),
        name="erasure-receipt",
    ),
    path(f"{USER_PATH}erase/", privacy.RequestErasurePage.as_view(), name="erase-person"),
]

user_patterns: list[URLPattern | URLResolver] = [
    path("people/", users.UserListPage.as_view(), name="people"),
    path("people/-/invitations/", invitations.InvitationsPage.as_view(), name="invitations"),
    path(
        "people/-/invitations/<int:pk>/reissue/",
        invitations.ReissueInvitation.as_view(),
        name="reissue-invitation",
    ),
    path(
        "people/-/invitations/<int:pk>/revoke/",
        invitations.RevokeInvitation.as_view(),
        name="revoke-invitation",
    ),
    path("people/-/new-superuser/", superusers.NewSuperuserPage.as_view(), name="new-superuser"),
    path(
        "people/-/give-up-superuser/",
        superusers.GiveUpSuperuser.as_view(),
        name="give-up-superuser",
    ),
    path("people/-/new/", user_actions.NewUserPage.as_view(), name="new-person"),
    path(
        "people/-/known-as/<slug:pseudonym>/",
        users.AccountByPseudonymRedirect.as_view(),
        name="account",
    ),
    path(USER_PATH, users.UserPage.as_view(), name="person"),
    path(f"{USER_PATH}edit/", user_actions.EditUserPage.as_view(), name="edit-person"),
    path(f"{USER_PATH}password/", user_actions.SetPasswordPage.as_view(), name="set-password"),
    path(f"{USER_PATH}reset-mfa/", user_actions.ResetFactors.as_view(), name="reset-mfa"),
    path(
        f"{USER_PATH}deactivate/",
        tokens_and_deactivation.DeactivateUser.as_view(),
        name="deactivate-person",
    ),
    path(
        f"{USER_PATH}reactivate/", user_actions.ReactivateUser.as_view(), name="reactivate-person"
    ),
    path(f"{USER_PATH}identities/", user_actions.AddIdentity.as_view(), name="add-identity"),
    path(
        f"{USER_PATH}identities/<int:pk>/remove/",
        user_actions.RemoveIdentity.as_view(),
        name="remove-identity",
    ),
    path(
        f"{USER_PATH}portal-permissions/",
        user_actions.SetGlobalPermissions.as_view(),
        name="set-portal-permissions",
    ),
    path(TEAMS_PATH, teams.TeamsPage.as_view(), name="teams"),
    path("people/-/new-team/", teams.NewTeamPage.as_view(), name="new-team"),
    path(TEAM_PATH, teams.TeamPage.as_view(), name="team"),
    path(f"{TEAM_PATH}rename/", teams.RenameTeam.as_view(), name="rename-team"),
    path(f"{TEAM_PATH}retire/", teams.RetireTeam.as_view(), name="retire-team"),
    path(f"{TEAM_PATH}members/", teams.AddTeamMember.as_view(), name="add-team-member"),
    path(
        f"{TEAM_PATH}members/<username:username>/remove/",
        teams.RemoveTeamMember.as_view(),
        name="remove-team-member",
    ),
    path(ROLES_PATH, roles.RolesPage.as_view(), name="roles"),
    path("people/-/new-role/", roles.NewRolePage.as_view(), name="new-role"),
    path(ROLE_PATH, roles.RolePage.as_view(), name="role"),
    path(f"{ROLE_PATH}edit/", roles.EditRolePage.as_view(), name="edit-role"),
]

author_patterns: list[URLPattern | URLResolver] = [
    path(
        f"{PROJECT_PATH}unmatched-authors/",
        unmatched_authors.UnmatchedAuthorsPage.as_view(),
        name="unmatched-authors",
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/link/",
        unmatched_authors.LinkAuthor.as_view(),
        name="link-author",
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/",
        unmatched_authors.ClaimAuthor.as_view(),
        name="claim-author",
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/confirm/",
        unmatched_authors.ConfirmClaims.as_view(),
        name="confirm-claims",
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/<int:pk>/confirm/",
        unmatched_authors.ConfirmClaim.as_view(),
        name="confirm-claim",
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/<int:pk>/reject/",
        unmatched_authors.RejectClaim.as_view(),
        name="reject-claim",
    ),
]

member_patterns: list[URLPattern | URLResolver] = [
    path(f"{PROJECT_PATH}members/", members.MembersPage.as_view(), name="project-members"),
    path(
        f"{PROJECT_PATH}members/reach/",
        members.EffectivePermissionsPage.as_view(),
        name="project-reach",
    ),
    path(f"{PROJECT_PATH}members/give/", members.AssignRole.as_view(), name="give-role"),
    path(f"{PROJECT_PATH}members/<int:pk>/end/", members.RemoveRole.as_view(), name="end-role"),
]

account_patterns: list[URLPattern | URLResolver] = [
    path(
        f"{PROJECT_PATH}service-accounts/",
        service_accounts.ProjectServiceAccountsPage.as_view(),
        name="project-service-accounts",
    ),
    path(
        f"{PROJECT_PATH}new-service-account/",
        service_accounts.NewServiceAccountPage.as_view(),
        name="new-service-account",
    ),
    path(
        "service-accounts/",
        service_accounts.ServiceAccountsPage.as_view(),
        name="service-accounts",
    ),
    path(
        SERVICE_ACCOUNT_PATH, service_accounts.ServiceAccountPage.as_view(), name="service-account"
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}identities/",
        service_accounts.AddServiceAccountIdentity.as_view(),
        name="add-machine-identity",
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}identities/<int:pk>/remove/",
        service_accounts.RemoveServiceAccountIdentity.as_view(),
        name="remove-machine-identity",
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}deactivate/",
        tokens_and_deactivation.DeactivateServiceAccount.as_view(),
        name="deactivate-service-account",
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}build/",
        service_accounts.AssignCiRole.as_view(),
        name="let-it-build",
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}tokens/", service_accounts.IssueToken.as_view(), name="issue-token"
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}tokens/<int:pk>/",
        tokens_and_deactivation.ServiceAccountTokenPage.as_view(),
        name="token",
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}tokens/<int:pk>/revoke/",
        tokens_and_deactivation.RevokeToken.as_view(),
        name="revoke-token",
    ),
    path("account/absences/", absences.MyAbsencesPage.as_view(), name="my-absences"),
    path("account/absences/announce/", absences.CreateAbsence.as_view(), name="announce-absence"),
    path("account/absences/<int:pk>/end/", absences.EndMyAbsence.as_view(), name="end-absence"),
    path("account/time-zone/", time_zone.TimeZonePage.as_view(), name="time-zone"),
    path("account/tokens/", service_accounts.MyTokensPage.as_view(), name="my-tokens"),
    path("account/tokens/issue/", service_accounts.IssueMyToken.as_view(), name="issue-my-token"),
    path(
        "account/tokens/<int:pk>/", tokens_and_deactivation.MyTokenPage.as_view(), name="my-token"
    ),
    path(
        "account/tokens/<int:pk>/revoke/",
        tokens_and_deactivation.RevokeMyToken.as_view(),
        name="revoke-my-token",
    ),
]

project_patterns: list[URLPattern | URLResolver] = [
    path("projects/", projects.ProjectsPage.as_view(), name="projects"),
    path("new-project/", projects.NewProjectPage.as_view(), name="new-project"),
    path(
        f"{PROJECT_PATH}settings/", projects.ProjectSettingsPage.as_view(), name="project-settings"
    ),
    path(
        f"{PROJECT_PATH}new-environment/",
        projects.NewEnvironmentPage.as_view(),
        name="new-environment",
    ),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/settings/",
        projects.EnvironmentSettingsPage.as_view(),
        name="environment-settings",
    ),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/protection/",
        projects.SetEnvironmentProtection.as_view(),
        name="set-protection",
    ),
    path(
        "config-reviews/<uuid:review>/",
        config_reviews.ConfigReviewPage.as_view(),
        name="config-review",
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
    path(
        f"{PROJECT_PATH}absences/", absences.ProjectAbsencesPage.as_view(), name="project-absences"
    ),
    path(f"{PROJECT_PATH}absences/deputy/", absences.AssignDelegate.as_view(), name="name-deputy"),
    path(f"{PROJECT_PATH}timeline/", timelines.ProjectTimeline.as_view(), name="project-timeline"),
    path(
        f"{PROJECT_PATH}environments/<slug:name>/timeline/",
        timelines.EnvironmentTimeline.as_view(),
        name="environment-timeline",
    ),
]

urlpatterns: list[URLPattern | URLResolver] = [
    *project_patterns,
    *privacy_patterns,
    *user_patterns,
    *member_patterns,
    *author_patterns,
    *account_patterns,
]
