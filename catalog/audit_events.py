"""Audit event types of the catalog app and their description templates."""

from audit.recording.event_types import EventName


class CatalogEvent(EventName):
    """Events about projects, users, environments, artifacts and tokens."""

    PROJECT_CREATED = (
        "catalog.project_created",
        "{actor} created the project {object} (risk tier: {risk_tier}).",
    )
    PROJECT_CHANGED = "catalog.project_changed", "{actor} changed the project {object}: {what}."
    ENVIRONMENT_CREATED = (
        "catalog.environment_created",
        "{actor} added the environment {object} ({tier}) at position {position}.",
    )
    ENVIRONMENT_CHANGED = (
        "catalog.environment_changed",
        "{actor} changed the environment {object}: {what}.",
    )
    ENVIRONMENT_PROTECTED = (
        "catalog.environment_protected",
        "{actor} turned on protection for the environment {object}.",
    )
    REPORT_ONLY_ENABLED = (
        "catalog.report_only_enabled",
        "{actor} turned on report-only mode for the environment {object}. Its policy is not enforced.",
    )
    REPORT_ONLY_DISABLED = (
        "catalog.report_only_disabled",
        "{actor} turned off report-only mode for the environment {object}. Its policy is enforced.",
    )
    ENVIRONMENT_UNPROTECTED = (
        "catalog.environment_unprotected",
        "{actor} turned off protection for the environment {object}.",
    )
    CONFIG_CHANGE_PROPOSED = (
        "catalog.config_change_proposed",
        "{actor} proposed {object}: {summary}.",
    )
    CONFIG_CHANGE_APPROVED = (
        "catalog.config_change_approved",
        "{actor} approved {object}: {summary}.",
    )
    CONFIG_CHANGE_PARTLY_APPROVED = (
        "catalog.config_change_partly_approved",
        "{actor} approved {object} for some of the affected projects: {summary}.",
    )
    CONFIG_CHANGE_REJECTED = (
        "catalog.config_change_rejected",
        "{actor} rejected {object}: {summary}.",
    )
    CONFIG_CHANGE_OUTDATED = (
        "catalog.config_change_outdated",
        "The {object} was outdated and has not been applied: {summary}.",
    )
    ENVIRONMENT_RETIRED = "catalog.environment_retired", "{actor} retired the environment {object}."
    ENVIRONMENT_REINSTATED = (
        "catalog.environment_reinstated",
        "{actor} restored the environment {object}.",
    )
    PROJECT_ARCHIVED = "catalog.project_archived", "{actor} archived the project {object}."
    PROJECT_UNARCHIVED = "catalog.project_unarchived", "{actor} restored the project {object}."
    PERSON_CREATED = "catalog.person_created", "{actor} created the account of {person}."
    PERSON_CHANGED = "catalog.person_changed", "{actor} changed the account of {person}: {what}."
    PERSON_DEACTIVATED = (
        "catalog.person_deactivated",
        "{actor} deactivated the account of {person}.",
    )
    PERSON_REACTIVATED = (
        "catalog.person_reactivated",
        "{actor} reactivated the account of {person}.",
    )
    SUPERUSER_ADDED = "catalog.superuser_added", "{actor} made {person} a superuser."
    SUPERUSER_REMOVED = "catalog.superuser_removed", "{actor} gave up their superuser status."
    INVITATION_CREATED = "catalog.invitation_created", "{actor} created {object}."
    INVITATION_CHANGED = (
        "catalog.invitation_changed",
        "{actor} changed the assignments of {object}.",
    )
    INVITATION_REVOKED = "catalog.invitation_revoked", "{actor} revoked {object}."
    INVITATION_ACCEPTED = "catalog.invitation_accepted", "{actor} accepted {object}."
    IDENTITY_ADDED = (
        "catalog.identity_added",
        "{actor} linked the identity {identity} to {person}.",
    )
    IDENTITY_CLAIMED = (
        "catalog.identity_claimed",
        "{person} requested a match with the identity {identity}.",
    )
    IDENTITY_CLAIM_REJECTED = (
        "catalog.identity_claim_rejected",
        "{actor} rejected the match of {person} with the identity {identity}.",
    )
    SOURCE_REPORTED = (
        "catalog.source_reported",
        "{actor} reported the source of the manually registered {object}.",
    )
    AUTHORS_ADDED = (
        "catalog.authors_added",
        "{actor} added authors to {object}: {authors}.",
    )
    IDENTITY_REMOVED = (
        "catalog.identity_removed",
        "{actor} unlinked the identity {identity} from {person}.",
    )
    GLOBAL_PERMISSIONS_CHANGED = (
        "catalog.portal_permissions_changed",
        "{actor} set the global permissions of {person}: {what}.",
    )
    SIGNED_IN = "catalog.signed_in", "{actor} signed in."
    SIGN_IN_FAILED = "catalog.sign_in_failed", "A sign-in as {tried} failed."
    SIGNED_OUT = "catalog.signed_out", "{actor} signed out."
    SESSIONS_ENDED = "catalog.sessions_ended", "{actor} signed out of other sessions: {count}."
    FACTOR_ADDED = "catalog.factor_added", "{actor} added {what} to their account."
    FACTOR_REMOVED = "catalog.factor_removed", "{actor} removed {what} from their account."
    FACTORS_RESET = (
        "catalog.factors_reset",
        "{actor} reset the two-factor authentication of {person}.",
    )
    RECOVERY_CODES_REPLACED = (
        "catalog.recovery_codes_replaced",
        "{actor} generated new recovery codes.",
    )
    PASSWORD_RESET_REQUESTED = (
        "catalog.password_reset_requested",
        "A password reset was requested for {tried}.",
    )
    PASSWORD_RESET = "catalog.password_reset", "{actor} reset their password by email."
    TEAM_CREATED = "catalog.team_created", "{actor} created the team {object}."
    TEAM_RENAMED = "catalog.team_renamed", "{actor} renamed the team {object} to {name}."
    TEAM_RETIRED = "catalog.team_retired", "{actor} retired the team {object}."
    TEAM_MEMBER_ADDED = "catalog.team_member_added", "{actor} added {person} to the team {object}."
    TEAM_MEMBER_REMOVED = (
        "catalog.team_member_removed",
        "{actor} removed {person} from the team {object}.",
    )
    TEAM_MEMBER_LEFT_TO_SYNC = (
        "catalog.team_member_left_to_sync",
        "{actor} removed the manual membership of {person} in the team {object}. The synced one remains.",
    )
    ROLE_CREATED = "catalog.role_created", "{actor} created the role {object}: {what}."
    ROLE_CHANGED = "catalog.role_changed", "{actor} changed the role {object}: {what}."
    MEMBERSHIP_GRANTED = (
        "catalog.membership_given",
        "{actor} assigned {member} the role {role} in {project}{limits}.",
    )
    MEMBERSHIP_ENDED = (
        "catalog.membership_ended",
        "{actor} removed the role {role} from {member} in {project}.",
    )
    MEMBERSHIP_EXPIRED = (
        "catalog.membership_expired",
        "The role {role} of {member} in {project} expired.",
    )
    ABSENCE_ANNOUNCED = (
        "catalog.absence_announced",
        "{actor} added an absence for {object}: {when}.",
    )
    ABSENCE_ENDED = "catalog.absence_ended", "{actor} ended an absence of {object}."
    DELEGATE_ASSIGNED = (
        "catalog.deputy_named",
        "{actor} assigned a delegate for the role {role} in {project}: {member}.",
    )
    SERVICE_ACCOUNT_CREATED = (
        "catalog.service_account_created",
        "{actor} created the service account {account} in {project}.",
    )
    SERVICE_ACCOUNT_DEACTIVATED = (
        "catalog.service_account_deactivated",
        "{actor} deactivated the service account {account}.",
    )
    TOKEN_ISSUED = (
        "catalog.token_issued",
        "{actor} issued the token {object}… for {account}, valid until {until}.",
    )
    TOKEN_EXPIRING = (
        "catalog.token_expiring",
        "{actor} announced that the token {object}… of {account} expires on {until}.",
    )
    TOKEN_REVOKED = "catalog.token_revoked", "{actor} revoked the token {object}… of {account}."
    PENDING_WORK_STOPPED = (
        "catalog.under_way_stopped",
        "{actor} stopped pending work started by {account}: {what}.",
    )
    ARTIFACT_DECLARED = (
        "catalog.artifact_declared",
        "{actor} added the {kind} {artifact} to {object}.",
    )
    OCI_REGISTRY_SET = "catalog.oci_registry_set", "{actor} set the registry {object}: {what}."
    OCI_REGISTRY_REMOVED = "catalog.oci_registry_removed", "{actor} removed the registry {object}."
    IMAGE_PLATFORMS_RECORDED = (
        "catalog.image_platforms_recorded",
        "{actor} read the platforms of {object} from its registry: {platforms}.",
    )
    ARTIFACT_VERSION_REGISTERED = (
        "catalog.artifact_version_registered",
        "{actor} registered {object} as {digest}.",
    )
