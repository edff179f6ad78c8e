"""Every settings page, by scope and sidebar group."""

from collections.abc import Iterator, Mapping
from typing import Final

from catalog.permissions import GlobalPermission, Permission
from portal.settings_menu.entry import Scope
from portal.settings_menu.entry import SettingsEntry as Entry

Groups = Mapping[str, tuple[Entry, ...]]

_MANAGE: Final = (Permission.MANAGE_PROJECT,)

_ORGANIZATION: Final[Groups] = {
    "Access": (
        Entry("catalog:people", "Users", "user", "people accounts identities"),
        Entry(
            "catalog:invitations",
            "Invitations",
            "user-plus",
            "invite",
            global_permissions=(GlobalPermission.MANAGE_USERS,),
        ),
        Entry("catalog:teams", "Teams", "users-group", paths=("/people/-/new-team/",)),
        Entry("catalog:roles", "Roles", "key", "permissions RBAC", ("/people/-/new-role/",)),
        Entry("catalog:service-accounts", "Service accounts", "robot", "pipeline tokens trusts"),
        Entry(
            "sso:providers",
            "Single sign-on",
            "login",
            "SSO OIDC OpenID Connect SAML identity providers Okta Entra Keycloak login",
            is_admin_only=True,
        ),
        Entry(
            "directory:providers",
            "Groups and SCIM",
            "refresh",
            "directory provisioning",
            global_permissions=(GlobalPermission.MANAGE_USERS,),
        ),
    ),
    "Governance": (
        Entry("releases:policies", "Policies", "scale", "policy gates approval rules"),
        Entry("releases:baselines", "Baseline policies", "shield-lock", "baselines policy"),
        Entry("releases:kinds", "Evidence kinds", "file-check", "custom reports"),
        Entry(
            "catalog:privacy",
            "Privacy",
            "eraser",
            "GDPR erasures legal holds retention",
            global_permissions=(
                GlobalPermission.MANAGE_PRIVACY,
                GlobalPermission.VIEW_GLOBAL_AUDIT,
            ),
        ),
    ),
    "Integrations": (
        Entry(
            "notifications:list",
            "Chat and tickets",
            "message",
            "subscriptions ServiceNow Jira PagerDuty Slack Microsoft Teams webhooks",
            ("/account/notifications/new/",),
        ),
        Entry(
            "signals:sources",
            "Alert sources",
            "bolt",
            "alerts monitoring Prometheus Alertmanager Grafana Datadog",
            ("/signals/new/", "/signals/*/end/"),
        ),
        Entry(
            "deployments:advisory-feeds",
            "Advisory feeds",
            "shield-lock",
            "OSV KEV CVE vulnerabilities mirror",
            is_admin_only=True,
        ),
        Entry("deployments:clusters", "Clusters", "server", "Kubernetes", is_admin_only=True),
        Entry("github_app:app", "GitHub App", "git-branch", is_admin_only=True),
        Entry(
            "audit:destinations",
            "Streaming destinations",
            "mail-forward",
            "audit log SIEM Splunk syslog",
            global_permissions=(GlobalPermission.VIEW_GLOBAL_AUDIT,),
        ),
        Entry("secrets:bindings", "Secrets", "lock", "shared credentials", is_admin_only=True),
    ),
    "System": (
        Entry(
            "portal:system",
            "System status",
            "heart-rate-monitor",
            "health queues backups",
            is_admin_only=True,
        ),
        Entry("api-docs", "API reference", "book", "REST OpenAPI"),
    ),
}

_PROJECT: Final[Groups] = {
    "": (
        Entry(
            "catalog:project-settings",
            "General",
            "settings",
            "risk tier archive",
            ("archive/", "unarchive/"),
            permissions=_MANAGE,
        ),
        Entry("catalog:new-environment", "New environment", "stack-2", permissions=_MANAGE),
    ),
    "Access": (
        Entry("catalog:project-members", "Members", "users", "roles"),
        Entry(
            "catalog:unmatched-authors",
            "Unmatched authors",
            "user",
            "unknown commit email identities",
        ),
        Entry("catalog:project-reach", "Effective permissions", "list-check"),
        Entry("catalog:project-absences", "Absences", "user-off", "delegates"),
        Entry(
            "audit:access",
            "Access reviews",
            "clipboard-check",
            permissions=(Permission.VIEW_AUDIT, Permission.MANAGE_MEMBERS),
        ),
        Entry(
            "catalog:project-service-accounts",
            "Service accounts",
            "robot",
            paths=("new-service-account/",),
        ),
    ),
    "Integrations": (
        Entry("portal:pipeline", "Pipeline", "send", "CI snippet workflow"),
        Entry("forges:repositories", "Repositories", "git-branch", "repository GitHub GitLab"),
        Entry("deployment_gates:gates", "CI gates", "barrier-block", "Jenkins Azure DevOps"),
        Entry("releases:registries", "Registries", "database", "OCI container registry"),
        Entry(
            "models_registry:registries",
            "Model registries",
            "brain",
            "registry MLflow SageMaker",
            ("new-model-registry/", "/model-registries/"),
        ),
        Entry(
            "models_registry:project-trigger", "Retraining trigger", "refresh", permissions=_MANAGE
        ),
    ),
    "Security": (
        Entry("secrets:project", "Secrets", "lock", "credentials"),
        Entry("releases:signers", "Trusted signers", "signature", "Sigstore cosign keys"),
    ),
}

_ENVIRONMENT: Final[Groups] = {
    "": (
        Entry(
            "catalog:environment-settings",
            "General",
            "settings",
            "protection rename retire",
            ("protection/", "rename/", "retire/", "reinstate/"),
            permissions=_MANAGE,
        ),
        Entry(
            "deployments:target-settings",
            "Deployment target",
            "server",
            "bindings executor cluster namespace connection",
            ("target/", "bindings/"),
        ),
        Entry(
            "releases:choose-policy",
            "Policy",
            "scale",
            permissions=(Permission.ACTIVATE_POLICY,),
            needs_active_environment=True,
        ),
        Entry("deployments:snapshot-sources", "Snapshots", "eye", "sources live state drift host"),
        Entry("monitoring:rules", "Monitoring rules", "activity"),
        Entry("deployments:enforcement", "Admission enforcement", "shield-check"),
    ),
}

_PERSONAL: Final[Groups] = {
    "Preferences": (
        Entry("notifications:mine", "Notifications", "bell", "email"),
        Entry("catalog:my-absences", "Absences", "calendar-time", "vacation out of office"),
        Entry("catalog:time-zone", "Time zone", "world", "timezone"),
    ),
    "Access": (
        Entry("sso:linked-accounts", "Linked accounts", "link", "SSO"),
        Entry("catalog:my-tokens", "API tokens", "key", "personal access"),
        Entry(
            "mfa_index",
            "Account security",
            "shield-lock",
            "MFA 2FA two-factor passkeys authenticator recovery codes sessions",
        ),
        Entry("account_change_password", "Change password", "lock"),
    ),
}

SETTINGS: Final[Mapping[Scope, Groups]] = {
    Scope.ORGANIZATION: _ORGANIZATION,
    Scope.PROJECT: _PROJECT,
    Scope.ENVIRONMENT: _ENVIRONMENT,
    Scope.PERSONAL: _PERSONAL,
}


def iter_entries(*scopes: Scope) -> Iterator[tuple[Scope, Entry]]:
    """Yield the entries of the scopes, or of all scopes, in sidebar order."""
    for scope in scopes or SETTINGS:
        for entries in SETTINGS[scope].values():
            for entry in entries:
                yield scope, entry
