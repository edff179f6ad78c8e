"""A pending configuration change does not depend on where its action is defined."""

import pytest
from django.core.exceptions import ImproperlyConfigured

from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange
from catalog.protection.errors import ConfigChangeOutdated
from catalog.protection.review import reviewed_action, reviewed_actions
from tests.catalog.protection.helpers import proposed

STORED_NAMES = """
    accept_finding
    activate_baseline activate_policy add_binding add_identity add_team_member archive_project
    assign_github_repository change_environment change_person change_project change_role choose_alias
    connect_ci_system delete_group_mapping delete_secret end_subscription give_membership issue_scim_token
    link_directory_accounts link_external_identities map_group_to_role map_group_to_team name_deputy
    promote_user retire_artifact retire_source set_source_interval
reactivate_person register_github_app remove_baseline remove_binding remove_identity
    remove_monitoring_rule remove_oci_registry
    rename_environment retire_environment save_inventory_record
    save_kind set_enforcement set_model_subscription set_secret set_target trust_signer
    change_registry create_environment create_registry reinstate_environment unarchive_project
    remove_quarantine remove_repository resolve_validator_finding set_oci_registry set_release_branches
    update_cluster update_identity_provider update_monitoring_rule update_subscription
"""


@pytest.fixture
def change(site):
    site.protect()
    return proposed(lambda: site.bind(site.production, "worker", by=site.admin))


def test_stored_action_names_do_not_change():
    assert sorted(reviewed_actions()) == sorted(STORED_NAMES.split())


def test_action_name_cannot_be_used_twice():
    with pytest.raises(ImproperlyConfigured, match="add_binding"):
        reviewed_action("add_binding")(print)


def test_proposal_stores_names_instead_of_module_paths(change):
    assert change.action == "add_binding"
    assert change.arguments[0][2]["dataclass"] == "BindingSpec"


def test_dotted_paths_resolve_by_their_last_component(site, change):
    change.action = "moved.away.add_binding"
    change.arguments[0][2]["dataclass"] = "moved.away.BindingSpec"
    change.save(update_fields=["action", "arguments"])

    assert approve_config_change(change, by=site.ada).state == "applied"


def test_change_with_unknown_action_is_outdated(site, change):
    ConfigChange.objects.filter(pk=change.pk).update(action="removed_action")

    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=site.ada)
