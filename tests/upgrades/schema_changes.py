"""Find schema changes that would break the previous release while it still runs."""

from collections.abc import Iterator

from tests.upgrades.stored import Snapshot

COLUMNS = """
SELECT table_name, column_name, data_type, character_maximum_length,
    is_nullable = 'YES' OR column_default IS NOT NULL
FROM information_schema.columns WHERE table_schema = 'public'
"""
CONSTRAINTS = """
SELECT conname, conrelid::regclass::text, pg_get_constraintdef(oid), contype::text,
    confrelid::regclass::text, confdeltype IN ('c', 'n'),
    ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = conrelid AND attnum = ANY(conkey))
FROM pg_constraint WHERE connamespace = 'public'::regnamespace AND contype IN ('c', 'f', 'u', 'x')
"""
UNIQUE_INDEXES_AND_TRIGGERS = """
SELECT indexrelid::regclass::text, indrelid::regclass::text, pg_get_indexdef(indexrelid)
FROM pg_index WHERE indisunique AND indexrelid NOT IN (SELECT conindid FROM pg_constraint)
UNION ALL SELECT tgname::text, tgrelid::regclass::text, pg_get_triggerdef(oid)
FROM pg_trigger WHERE NOT tgisinternal
    -- Those of catalog.derived.triggers reject nothing.
    AND pg_get_functiondef(tgfoid) !~ 'BEGIN\\s+INSERT INTO catalog_stalemark [^;]+;\\s+RETURN NULL;'
"""
OBJECT_PERMISSIONS = """
SELECT model, codename FROM auth_permission JOIN django_content_type t ON t.id = content_type_id
WHERE app_label = 'catalog' AND model IN ('project', 'environment')
"""
TABLES_WITH_DELETES = {
    "account_emailaddress", "advisories_advisory", "advisories_affectedpackage",
    "advisories_exploitedvulnerability", "advisories_match", "advisories_matchedreport",
    "assurance_approvalfacts", "assurance_changefacts", "assurance_controlcount",
    "assurance_deploymentfacts", "audit_destination", "audit_disclosure", "audit_halt",
    "audit_leaf", "audit_pending", "audit_savedview", "catalog_absence", "catalog_commitlist",
    "catalog_configchange_environments", "catalog_environmentuserobjectpermission",
    "catalog_identity", "catalog_identityclaim", "catalog_invitation",
    "catalog_membership_environments", "catalog_projectuserobjectpermission", "catalog_stalemark",
    "catalog_syncedteammember", "catalog_team_members", "catalog_user_user_permissions",
    "ci_identity_usedtoken", "deployments_cluster", "deployments_configurationbaseline",
    "deployments_environmentsummary", "deployments_environmentvulnerability",
    "deployments_inventoryentry", "deployments_runningreport", "deployments_targettest",
    "deployments_workloadbinding", "directory_directorygroup", "directory_directorygroup_members",
    "directory_directoryuser", "directory_groupmapping", "directory_signingroups", "django_session",
    "github_app_githubapp", "github_app_repositoryassignment", "mfa_authenticator",
    "model_inventory_inventorymodel_dependencies", "models_registry_hint",
    "models_registry_webhookdelivery", "notifications_delivery", "portal_idempotencykey",
    "releases_commitlookup", "releases_contributor", "releases_gateresult",
    "releases_indexedreport", "releases_reportcomponent", "releases_reportfinding",
    "releases_reportrun", "sso_externalidentity", "sso_passwordpolicy_break_glass_users",
    "trains_traintemplate",
}  # fmt: skip
"""The previous release deletes rows from these, without knowing of newer tables that refer to them."""

REVIEWED = {
    "trigger_kind_is_known": "It only accepts one more kind.",
    "models_registry_registry_needs_an_event": (
        "It covers more columns. The previous release writes only workspace, together with an event."
    ),
    "deployments_target_reconciler_cluster_i_8b6b7018_fk_deploymen": (
        "Only this release sets the column, and a cluster that a target uses must not be deleted."
    ),
}
"""New rules on old tables, each with the reason why the previous release's writes satisfy it."""
RESTORED_PERMISSIONS = {"add_quarantine", "handle_incidents"}
"""No released role has them. The rolling scenario checks that a sweep restores each one's grants."""


def find_breaking_changes(old: Snapshot, new: Snapshot) -> list[str]:
    """Compare a release's database before and after the current migrations."""
    old_columns, new_columns = (
        {(table, column): rest for table, column, *rest in database.rows(COLUMNS)}
        for database in (old, new)
    )
    added_permissions = set(new.rows(OBJECT_PERMISSIONS)) - set(old.rows(OBJECT_PERMISSIONS))
    return [
        *_compare_columns(old_columns, new_columns),
        *_compare_rules(old, new, set(old_columns)),
        *(
            f"The previous release would delete grants of the new {model} permission {codename}."
            for model, codename in added_permissions
            if codename not in RESTORED_PERMISSIONS
        ),
    ]


def _compare_columns(old: dict, new: dict) -> Iterator[str]:
    old_tables = {table for table, _ in old}
    for key, (kind, length, _) in old.items():
        if key not in new:
            yield f"{'.'.join(key)} was dropped or renamed."
        elif new[key][0] != kind or (new[key][1] or float("inf")) < (length or float("inf")):
            yield f"{'.'.join(key)} has a different or shorter type."
    for key, (*_, is_optional) in new.items():
        if key[0] in old_tables and not is_optional and (key not in old or old[key][2]):
            yield f"{'.'.join(key)} is required. Make it nullable or give it a db_default."


def _compare_rules(old: Snapshot, new: Snapshot, old_columns: set) -> Iterator[str]:
    old_tables = {table for table, _ in old_columns}
    assert old_tables >= TABLES_WITH_DELETES, TABLES_WITH_DELETES - old_tables
    known = {row[:3] for row in (*old.rows(CONSTRAINTS), *old.rows(UNIQUE_INDEXES_AND_TRIGGERS))}
    rules = new.rows(UNIQUE_INDEXES_AND_TRIGGERS)
    for name, table, definition, kind, target, cascades, columns in new.rows(CONSTRAINTS):
        if kind == "f" and target in TABLES_WITH_DELETES and not cascades:
            rules.append((name, target, definition))
            known |= {(name, target, definition)} if (name, table, definition) in known else set()
        elif any((table, column) in old_columns for column in columns):
            rules.append((name, table, definition))
    for name, table, definition in rules:
        if table in old_tables and (name, table, definition) not in known and name not in REVIEWED:
            yield f"{name} may reject the previous release's writes to {table}: {definition}"
