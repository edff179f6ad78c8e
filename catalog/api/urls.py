"""URL patterns of the catalog's REST API, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path, register_converter

from catalog.api.absences import AbsenceViewSet
from catalog.api.artifact_versions import ArtifactVersionViewSet, ProjectArtifactVersionViewSet
from catalog.api.config_changes import ConfigChangeViewSet
from catalog.api.config_reviews import ConfigReviewViewSet
from catalog.api.converters import NameConverter
from catalog.api.environments import EnvironmentViewSet
from catalog.api.identities import ServiceAccountIdentityViewSet, UserIdentityViewSet
from catalog.api.invitations import InvitationViewSet
from catalog.api.members import MemberViewSet
from catalog.api.privacy import ErasureViewSet, LegalHoldViewSet, RetentionViewSet
from catalog.api.projects import ProjectViewSet
from catalog.api.roles import RoleViewSet
from catalog.api.service_accounts import ServiceAccountViewSet
from catalog.api.teams import TeamViewSet
from catalog.api.tokens import TokenViewSet
from catalog.api.unmatched_authors import UnmatchedAuthorViewSet
from catalog.api.users import UserViewSet

register_converter(NameConverter, "api_name")

PROJECT_PATH = "projects/<slug:slug>/"
USER_PATH = "people/<api_name:username>/"
SERVICE_ACCOUNT_PATH = "service-accounts/<api_name:username>/"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/", ProjectViewSet.as_route("list", "create")),
    path(PROJECT_PATH, ProjectViewSet.as_route("read", "change")),
    path(f"{PROJECT_PATH}environments/", EnvironmentViewSet.as_route("list", "create")),
    path(f"{PROJECT_PATH}members/", MemberViewSet.as_route("list", "create")),
    path(f"{PROJECT_PATH}service-accounts/", ServiceAccountViewSet.as_route("list", "create")),
    path(
        f"{PROJECT_PATH}artifact-versions/",
        ProjectArtifactVersionViewSet.as_route("list", "register"),
    ),
    path("members/<int:pk>/", MemberViewSet.as_route("end")),
    path("config-reviews/<uuid:review>/approve/", ConfigReviewViewSet.as_route("approve")),
    path("config-reviews/<uuid:review>/reject/", ConfigReviewViewSet.as_route("reject")),
    path("config-changes/", ConfigChangeViewSet.as_route("list")),
    path("config-changes/<int:pk>/", ConfigChangeViewSet.as_route("read")),
    path("config-changes/<int:pk>/approve/", ConfigChangeViewSet.as_route("approve")),
    path("config-changes/<int:pk>/reject/", ConfigChangeViewSet.as_route("reject")),
    path("invitations/", InvitationViewSet.as_route("list", "create")),
    path("invitations/<int:pk>/", InvitationViewSet.as_route("revoke")),
    path("teams/", TeamViewSet.as_route("list", "create")),
    path("teams/<slug:slug>/", TeamViewSet.as_route("read", "update", "retire")),
    path("teams/<slug:slug>/members/", TeamViewSet.as_route("add_member")),
    path("teams/<slug:slug>/members/<api_name:username>/", TeamViewSet.as_route("remove_member")),
    path("roles/", RoleViewSet.as_route("list", "create")),
    path("roles/<slug:slug>/", RoleViewSet.as_route("read", "change")),
    path("people/", UserViewSet.as_route("list", "create")),
    path(USER_PATH, UserViewSet.as_route("read", "change")),
    path(f"{USER_PATH}deactivate/", UserViewSet.as_route("deactivate")),
    path(f"{USER_PATH}reactivate/", UserViewSet.as_route("reactivate")),
    path(f"{USER_PATH}portal-permissions/", UserViewSet.as_route("portal_permissions")),
    path(f"{USER_PATH}erasure/", ErasureViewSet.as_route("create")),
    path("privacy/erasures/", ErasureViewSet.as_route("list")),
    path("privacy/erasures/<int:pk>/", ErasureViewSet.as_route("read")),
    path("privacy/erasures/<int:pk>/confirm/", ErasureViewSet.as_route("confirm")),
    path("privacy/erasures/<int:pk>/withdraw/", ErasureViewSet.as_route("withdraw")),
    path("privacy/erasures/<int:pk>/receipt/", ErasureViewSet.as_route("receipt")),
    path("privacy/holds/", LegalHoldViewSet.as_route("list", "place")),
    path("privacy/holds/<int:pk>/lift/", LegalHoldViewSet.as_route("release")),
    path("privacy/retention/", RetentionViewSet.as_route("read")),
    path("privacy/retention/<slug:name>/", RetentionViewSet.as_route("set")),
    path(f"{PROJECT_PATH}unmatched-authors/", UnmatchedAuthorViewSet.as_route("list_all")),
    path(f"{PROJECT_PATH}unmatched-authors/claims/", UnmatchedAuthorViewSet.as_route("claim")),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/<int:pk>/confirm/",
        UnmatchedAuthorViewSet.as_route("confirm"),
    ),
    path(
        f"{PROJECT_PATH}unmatched-authors/claims/<int:pk>/reject/",
        UnmatchedAuthorViewSet.as_route("reject"),
    ),
    path(f"{USER_PATH}identities/", UserIdentityViewSet.as_route("add_identity")),
    path(f"{USER_PATH}identities/<int:pk>/", UserIdentityViewSet.as_route("remove_identity")),
    path(SERVICE_ACCOUNT_PATH, ServiceAccountViewSet.as_route("read")),
    path(
        f"{SERVICE_ACCOUNT_PATH}identities/", ServiceAccountIdentityViewSet.as_route("add_identity")
    ),
    path(
        f"{SERVICE_ACCOUNT_PATH}identities/<int:pk>/",
        ServiceAccountIdentityViewSet.as_route("remove_identity"),
    ),
    path(f"{SERVICE_ACCOUNT_PATH}deactivate/", ServiceAccountViewSet.as_route("deactivate")),
    path(
        f"{SERVICE_ACCOUNT_PATH}tokens/",
        TokenViewSet.as_route("list_for_account", "issue_for_account"),
    ),
    path("absences/", AbsenceViewSet.as_route("list", "create")),
    path("absences/<int:pk>/end/", AbsenceViewSet.as_route("end")),
    path("absences/<int:pk>/deputies/", AbsenceViewSet.as_route("assign_delegate")),
    path("me/tokens/", TokenViewSet.as_route("list", "issue")),
    path("tokens/<int:pk>/", TokenViewSet.as_route("read")),
    path("tokens/<int:pk>/revoke/", TokenViewSet.as_route("revoke")),
    path("artifact-versions/<int:pk>/", ArtifactVersionViewSet.as_route("read")),
    path("artifact-versions/<int:pk>/authors/", ArtifactVersionViewSet.as_route("add_authors")),
]
