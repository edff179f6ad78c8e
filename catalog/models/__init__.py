"""Models of the catalog app."""

from catalog.models.absence import Absence, Deputy
from catalog.models.artifact import DIGEST, Artifact, ArtifactKind, ArtifactVersion
from catalog.models.bar import Bar, BarredKind
from catalog.models.config_change import ConfigChange, ConfigChangeState
from catalog.models.history import CommitList
from catalog.models.membership import Membership, Role, Team
from catalog.models.project import (
    Environment,
    EnvironmentUserObjectPermission,
    Project,
    ProjectUserObjectPermission,
    RiskTier,
    Tier,
)
from catalog.models.service_account import ApiToken, ServiceAccount, TokenScope
from catalog.models.user import (
    Identity,
    IdentityKind,
    User,
    UserKind,
    the_portal,
)

__all__ = [
    "DIGEST",
    "Absence",
    "ApiToken",
    "Artifact",
    "ArtifactKind",
    "ArtifactVersion",
    "Bar",
    "BarredKind",
    "CommitList",
    "ConfigChange",
    "ConfigChangeState",
    "Deputy",
    "Environment",
    "EnvironmentUserObjectPermission",
    "Identity",
    "IdentityKind",
    "Membership",
    "Project",
    "ProjectUserObjectPermission",
    "RiskTier",
    "Role",
    "ServiceAccount",
    "Team",
    "Tier",
    "TokenScope",
    "User",
    "UserKind",
    "the_portal",
]
