"""Models of the catalog app."""

from catalog.models.absence import Absence, Deputy
from catalog.models.artifact import DIGEST, Artifact, ArtifactKind, ArtifactVersion
from catalog.models.commit_list import CommitList
from catalog.models.config_change import ConfigChange, ConfigChangeState
from catalog.models.confirmable import Confirmable
from catalog.models.definition import Definition
from catalog.models.derived import StaleMark, TableComparison
from catalog.models.file_list import FileList
from catalog.models.image_check import ImageCheck, ImageCheckResult
from catalog.models.invitation import Invitation
from catalog.models.membership import Membership, Role, SyncedTeamMember, Team
from catalog.models.oci_registry import OciRegistry
from catalog.models.project import (
    Environment,
    EnvironmentUserObjectPermission,
    Project,
    ProjectUserObjectPermission,
    RiskTier,
    Tier,
)
from catalog.models.quarantine import Bar, QuarantineKind
from catalog.models.service_account import ApiToken, ServiceAccount, TokenScope
from catalog.models.user import (
    Identity,
    IdentityClaim,
    IdentityKind,
    User,
    UserKind,
    get_system_user,
)

__all__ = [
    "DIGEST",
    "Absence",
    "ApiToken",
    "Artifact",
    "ArtifactKind",
    "ArtifactVersion",
    "Bar",
    "CommitList",
    "ConfigChange",
    "ConfigChangeState",
    "Confirmable",
    "Definition",
    "Deputy",
    "Environment",
    "EnvironmentUserObjectPermission",
    "FileList",
    "Identity",
    "IdentityClaim",
    "IdentityKind",
    "ImageCheck",
    "ImageCheckResult",
    "Invitation",
    "Membership",
    "OciRegistry",
    "Project",
    "ProjectUserObjectPermission",
    "QuarantineKind",
    "RiskTier",
    "Role",
    "ServiceAccount",
    "StaleMark",
    "SyncedTeamMember",
    "TableComparison",
    "Team",
    "Tier",
    "TokenScope",
    "User",
    "UserKind",
    "get_system_user",
]
