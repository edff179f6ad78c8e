"""Permission checks for every write operation.

A missing token returns 401, the wrong role or a read-only token 403, and an object in another
project 404.
"""

import pytest

from audit.models import Event
from deployments.trains.models import TrainMember
from portal.api.openapi import load_schema
from tests import factories
from tests.support.api_scenario import ApiScenario
from tests.support.cached_fixtures import cached_fixture
from tests.support.sample_objects import create_sample_objects

pytestmark = pytest.mark.core

DAY = "2099-01-01T00:00:00Z"
DECISION = {"statement_digest": f"sha256:{'0' * 64}", "comment": "no"}
RULES = "projects/payments/environments/staging/monitoring-rules/"
RULE = {"name": "daily", "artifact": "payments-api", "max_silence_hours": 24}
PERIOD = {
    "name": "Closing",
    "reason": "The books are closed.",
    "starts_at": DAY,
    "projects": ["payments"],
}

# operation ID → (method, path, body)
PROJECT_WRITES = {
    "trusts_add": (
        "POST",
        "service-accounts/payments-ci/trusts/",
        {"issuer": "https://gitlab.com", "claims": {"project_id": "1", "namespace_id": "2"}},
    ),
    **{
        f"release_trains_{action.replace('-', '_')}": (
            "POST",
            f"release-trains/{{train}}/{action}/",
            body,
        )
        for action, body in {
            "approve": {"approvals": [{"change_request": 1, "statement_digest": "sha256:0"}]},
            "pause": {"reason": "x"},
            "resume": {"reason": "x"},
            "reschedule": {"starts_at": DAY},
            "cancel": {"reason": "x"},
            "rollback": {"reason": "x"},
            "skip": {"change_request": 1},
            "retry": {"change_request": 1},
            "start": {"change_request": 1},
            "save-template": {"name": "x"},
        }.items()
    },
    "release_train_templates_start": (
        "POST",
        "release-train-templates/{train_template}/start/",
        {"name": "x"},
    ),
    "release_train_templates_delete": ("DELETE", "release-train-templates/{train_template}/", None),
    "trusts_end": ("POST", "service-accounts/payments-ci/trusts/{trust}/end/", None),
    "projects_change": ("PATCH", "projects/payments/", {"name": "Pay"}),
    "environments_create": (
        "POST",
        "projects/payments/environments/",
        {"name": "dev", "tier": "development"},
    ),
    "environments_change": (
        "PATCH",
        "projects/payments/environments/staging/",
        {"tier": "testing"},
    ),
    "config_changes_approve": (
        "POST",
        "config-changes/{config_change}/approve/",
        {"comment": "ok"},
    ),
    "config_reviews_approve": ("POST", "config-reviews/{config_review}/approve/", {"changes": []}),
    "config_reviews_reject": ("POST", "config-reviews/{config_review}/reject/", {"changes": []}),
    "config_changes_reject": ("POST", "config-changes/{config_change}/reject/", {"comment": "no"}),
    "members_create": ("POST", "projects/payments/members/", {"user": "olga", "role": "viewer"}),
    "group_roles_create": (
        "POST",
        "projects/payments/group-roles/",
        {"provider": "directory", "group": "risk", "role": "viewer"},
    ),
    "members_end": ("DELETE", "members/{membership}/", None),
    "service_accounts_create": ("POST", "projects/payments/service-accounts/", {"username": "bot"}),
    "service_accounts_deactivate": ("POST", "service-accounts/payments-ci/deactivate/", None),
    "service_account_tokens_issue": (
        "POST",
        "service-accounts/payments-ci/tokens/",
        {"name": "x", "scopes": ["read"], "expires_at": DAY},
    ),
    "tokens_revoke": ("POST", "tokens/{token}/revoke/", None),
    "artifact_versions_register": (
        "POST",
        "projects/payments/artifact-versions/",
        {"artifact": "a", "kind": "image", "version": "1", "digest": factories.digest("a")},
    ),
    "artifact_version_evidence_add": (
        "POST",
        "artifact-versions/{version}/evidence/",
        {"kind": "metrics", "document": {"coverage": 1}},
    ),
    "release_evidence_add": (
        "POST",
        "releases/{release}/evidence/",
        {"kind": "metrics", "document": {"coverage": 1}},
    ),
    "model_cards_save": ("PUT", "artifact-versions/{carded}/card/", {"content": {"task": "x"}}),
    "model_cards_update": ("PATCH", "artifact-versions/{carded}/card/", {"content": {"task": "x"}}),
    "artifact_versions_release": ("POST", "artifact-versions/{carded}/release/", {}),
    "model_import_request": (
        "POST",
        "projects/payments/model-import/",
        {"model": "x", "version": 1},
    ),
    "model_cards_import": (
        "POST",
        "artifact-versions/{carded}/card/import/",
        {"document": {"model_details": {"overview": "new"}}},
    ),
    "model_inventory_create": (
        "POST",
        "model-inventory/",
        {"project": "payments", "name": "new", "risk_tier": "low"},
    ),
    "model_inventory_update": ("PATCH", "model-inventory/{inventory_model}/", {"purpose": "x"}),
    "model_cards_review": ("POST", "artifact-versions/{carded}/card/reviews/", {"revision": 1}),
    "releases_seal": (
        "POST",
        "projects/payments/releases/",
        {"version": "2", "artifact_versions": [1]},
    ),
    "releases_bar": ("POST", "releases/{release}/bar/", {"reason": "bad"}),
    "artifact_versions_bar": ("POST", "artifact-versions/{version}/bar/", {"reason": "bad"}),
    "bars_lift": ("POST", "bars/{bar}/lift/", {"reason": "mended"}),
    "change_requests_open": (
        "POST",
        "projects/payments/change-requests/",
        {"release": "2026.2", "environment": "production", "reason": "why not"},
    ),
    "change_requests_approve": ("POST", "change-requests/{number}/approve/", DECISION),
    "change_requests_reject": ("POST", "change-requests/{number}/reject/", DECISION),
    "change_requests_withdraw": ("POST", "change-requests/{number}/withdraw/", {}),
    "change_requests_stop": ("POST", "change-requests/{number}/stop/", {"reason": "It hangs."}),
    "change_requests_pipeline_run_retry": (
        "POST",
        "change-requests/{number}/pipeline-run/retry/",
        {},
    ),
    "change_requests_pipeline_run_waiting": (
        "POST",
        "change-requests/{number}/pipeline-run/waiting/",
        {},
    ),
    "environment_policy_activate": (
        "PUT",
        "projects/payments/environments/staging/policy/",
        {"policy": "standard", "version": 1},
    ),
    "targets_set": (
        "PUT",
        "projects/payments/environments/staging/target/",
        {"executor": "manual"},
    ),
    "bindings_add": (
        "POST",
        "projects/payments/environments/staging/target/bindings/",
        {"artifact": "payments-api", "workload": "api", "container": "api"},
    ),
    "bindings_remove": (
        "DELETE",
        "projects/payments/environments/staging/target/bindings/1/",
        None,
    ),
    "access_reviews_open": ("POST", "projects/payments/access-reviews/", {"owner": "oskar"}),
    "access_reviews_decide": (
        "POST",
        "access-reviews/{review}/decide/",
        {"decisions": [{"right": "x", "verdict": "keep"}]},
    ),
    "access_reviews_sign": ("POST", "access-reviews/{review}/sign/", {"digest": "sha256:0"}),
    "deployments_attest": ("POST", "deployments/{deployment}/attest/", {"result": "succeeded"}),
    "model_registries_create": (
        "POST",
        "projects/payments/model-registries/",
        {"name": "second", "tracking_url": "https://mlflow.example.com"},
    ),
    "model_registries_change": ("PATCH", "model-registries/{registry}/", {"name_pattern": "a*"}),
    "model_registries_sync": ("POST", "model-registries/{registry}/sync/", None),
    "model_versions_refresh": ("POST", "model-versions/{model_version}/refresh/", None),
    "model_versions_vouch": ("POST", "model-versions/{model_version}/vouchers/", {}),
    "model_findings_settle": ("POST", "model-findings/{finding}/settle/", {"comment": "known"}),
    "environments_roll_back": (
        "POST",
        "projects/payments/environments/staging/rollback/",
        {"reason": "it fails"},
    ),
    "environments_import": (
        "POST",
        "projects/payments/environments/staging/import/",
        {"reason": "onboarding"},
    ),
    "manual_fixes_create": (
        "POST",
        "projects/payments/environments/staging/manual-fixes/",
        {"reason": "broken"},
    ),
    "manual_fixes_review": (
        "POST",
        "projects/payments/environments/staging/manual-fixes/1/review/",
        {"outcome": "accepted", "notes": "needed"},
    ),
    "environments_unpin": (
        "POST",
        "projects/payments/environments/staging/unpin/",
        {"reason": "mended"},
    ),
    "repositories_create": (
        "POST",
        "projects/payments/repositories/",
        {"address": "https://github.com/acme/other"},
    ),
    "secrets_set": ("POST", "projects/payments/secrets/", {"name": "token", "value": "x"}),
    "secrets_delete": ("DELETE", "projects/payments/secrets/token/", None),
    "repositories_update": ("PATCH", "repositories/{repository}/", {"release_branches": ["main"]}),
    "repositories_delete": ("DELETE", "repositories/{repository}/", None),
    "signal_sources_create": (
        "POST",
        "signal-sources/",
        {"name": "grafana", "kind": "grafana", "project": "payments"},
    ),
    "signal_sources_end": ("DELETE", "signal-sources/prometheus/", None),
    "findings_accept": ("POST", "findings/{found}/accept/", {"reason": "known"}),
    "findings_restore": ("POST", "findings/{found}/restore/", {"reason": "strange"}),
    "findings_adopt": ("POST", "findings/{found}/adopt/", {"reason": "better"}),
    "retraining_triggers_create": (
        "POST",
        "projects/payments/retraining-triggers/",
        {
            "kind": "webhook",
            "address": "https://train.example.com/",
            "secret": "payments",
            "parameters": {"data": "1"},
        },
    ),
    "retraining_triggers_change": (
        "PATCH",
        "retraining-triggers/{trigger}/",
        {"cooldown_seconds": 1},
    ),
    "retraining_requests_create": (
        "POST",
        "models/{model}/retraining-requests/",
        {"reason": "drift"},
    ),
    "retraining_requests_withdraw": (
        "POST",
        "retraining-requests/{retraining}/withdraw/",
        {"comment": "no"},
    ),
    "retraining_requests_clear": (
        "POST",
        "retraining-requests/{retraining}/clear/",
        {"has_begun": True, "comment": "seen"},
    ),
    "model_alias_choose": (
        "PUT",
        "projects/payments/environments/staging/model-alias/",
        {"alias": "candidate"},
    ),
    "absences_name_deputy": (
        "POST",
        "absences/{absence}/deputies/",
        {"membership": 1, "person": "sofia"},
    ),
    "absences_end": ("POST", "absences/{absence}/end/", None),
    "artifact_versions_add_authors": (
        "POST",
        "artifact-versions/{version}/authors/",
        {"authors": [{"name": "Dana", "email": "dana@example.com"}]},
    ),
    "change_requests_override": (
        "POST",
        "change-requests/{number}/override/",
        {"reason": "It is urgent."},
    ),
    "change_requests_review": (
        "POST",
        "change-requests/{number}/review/",
        {"outcome": "accepted", "notes": "Fine."},
    ),
    "change_requests_waive": (
        "POST",
        "change-requests/{number}/waivers/",
        {"gate": "tests", "reason": "The runner is down.", "expires_at": DAY},
    ),
    "change_requests_reschedule": (
        "POST",
        "change-requests/{number}/reschedule/",
        {"not_before": DAY},
    ),
    "waiver_requests_create": (
        "POST",
        "change-requests/{number}/waiver-requests/",
        {"gate": "tests", "reason": "The runner is down."},
    ),
    "waiver_requests_decline": (
        "POST",
        "waiver-requests/{waiver_request}/decline/",
        {"reason": "Fix the runner."},
    ),
    "validations_create": (
        "POST",
        "model-inventory/{validated}/validations/",
        {"outcome": "rejected", "summary": "Unstable."},
    ),
    "validator_findings_create": (
        "POST",
        "model-inventory/{validated}/findings/",
        {"description": "Unstable.", "severity": "low"},
    ),
    "validator_findings_resolve": (
        "POST",
        "findings/{validator_finding}/resolve/",
        {"comment": "Fixed."},
    ),
    "conditions_close": ("POST", "conditions/{condition}/close/", {"comment": "Done."}),
    "change_requests_confirm": ("POST", "change-requests/{number}/confirm/", DECISION),
    **{
        f"unmatched_authors_{action}": (
            "POST",
            f"projects/payments/unmatched-authors/claims/{{claim}}/{action}/",
            None,
        )
        for action in ("confirm", "reject")
    },
    "waivers_confirm": ("POST", "waivers/{waiver}/confirm/", None),
    "waivers_end": ("POST", "waivers/{waiver}/end/", {"reason": "mended"}),
    "change_windows_change": ("PATCH", "change-windows/{window}/", {"name": "Night"}),
    "change_windows_lift": ("POST", "change-windows/{window}/lift/", {"reason": "over"}),
    "freezes_change": ("PATCH", "freezes/{freeze}/", {"name": "Closing"}),
    "freezes_lift": ("POST", "freezes/{freeze}/lift/", {"reason": "over"}),
    "monitoring_rules_create": ("POST", RULES, RULE),
    "monitoring_rules_update": ("PUT", RULES + "{monitoring_rule}/", RULE),
    "monitoring_rules_remove": ("DELETE", RULES + "{monitoring_rule}/", None),
    "environments_enforcement_set": (
        "PUT",
        "projects/payments/environments/staging/enforcement/",
        {"mode": "warn"},
    ),
    "environments_break_glass_review": (
        "POST",
        "projects/payments/environments/staging/enforcement/review/",
        {"break_glass": 1, "bypassed_by": "root", "outcome": "accepted", "notes": "It was needed."},
    ),
    "environments_retire": (
        "POST",
        "projects/payments/environments/staging/retire/",
        {"reason": "nobody uses it"},
    ),
    "environments_retire_artifact": (
        "POST",
        "projects/payments/environments/staging/retire-artifact/",
        {"artifact": "payments-api", "reason": "Renamed."},
    ),
    "snapshots_create": (
        "POST",
        "projects/payments/environments/staging/snapshots/",
        {"source": "web-1", "artifacts": []},
    ),
    "snapshots_folders": ("POST", "projects/payments/environments/staging/snapshots/folders/", {}),
    "snapshot_sources_retire": (
        "POST",
        "projects/payments/environments/staging/snapshot-sources/{source}/retire/",
        {"reason": "Shut down."},
    ),
    "environments_reinstate": ("POST", "projects/payments/environments/staging/reinstate/", {}),
    "environments_rename": (
        "POST",
        "projects/payments/environments/staging/rename/",
        {"name": "other"},
    ),
    "projects_archive": ("POST", "projects/payments/archive/", {"reason": "it has ended"}),
    "projects_unarchive": ("POST", "projects/payments/unarchive/", {}),
    "environments_lock": (
        "POST",
        "projects/payments/environments/staging/lock/",
        {"reason": "a test of load"},
    ),
    "environments_unlock": ("POST", "projects/payments/environments/staging/unlock/", {}),
    "gates_connect": (
        "POST",
        "projects/payments/gates/",
        {"system": "gitlab", "url": "https://gitlab.example.com", "account": "acme/payments"},
    ),
    "gates_disconnect": ("DELETE", "gates/{gate}/", None),
    "gates_test": ("POST", "gates/{gate}/test/", None),
    "gates_test_request": (
        "POST",
        "projects/payments/environments/staging/gate/test/",
        {"run": "7"},
    ),
    "gates_ask": (
        "POST",
        "projects/payments/environments/staging/gate/",
        {"run": "7", "commit": "a" * 40},
    ),
    "gates_claim": (
        "POST",
        "projects/payments/environments/staging/gate/claim/",
        {"run": "7", "change_request": 1, "token": "a" * 32},
    ),
    "gates_report_only": (
        "POST",
        "projects/payments/environments/staging/gate/report-only/",
        {"release": "1.0.0", "token": "a" * 32},
    ),
    "gates_report_result": (
        "POST",
        "projects/payments/environments/staging/gate/result/",
        {"run": "7", "result": "succeeded"},
    ),
    "attachments_import": ("POST", "artifact-versions/{version}/attachments/", None),
    "oci_registries_set": ("POST", "projects/payments/oci-registries/", {"url": "localhost"}),
    "oci_registries_remove": ("DELETE", "projects/payments/oci-registries/{oci_registry}/", None),
    "trusted_signers_add": (
        "POST",
        "projects/payments/trusted-signers/",
        {"name": "release", "issuer": "https://ci.example", "identity": "nightly"},
    ),
    "trusted_signers_remove": (
        "DELETE",
        "projects/payments/trusted-signers/{signer}/",
        None,
    ),
    "service_accounts_add_identity": (
        "POST",
        "service-accounts/payments-ci/identities/",
        {"kind": "email", "value": "ci@example.com"},
    ),
    "service_accounts_remove_identity": (
        "DELETE",
        "service-accounts/payments-ci/identities/{of_machine}/",
        None,
    ),
    "subscriptions_create": (
        "POST",
        "subscriptions/",
        {"channel": "slack", "secret": "chat", "events": ["deployed"], "project": "payments"},
    ),
    "subscriptions_change": ("PATCH", "subscriptions/{subscription}/", {"events": ["failed"]}),
    "subscriptions_test": ("POST", "subscriptions/{subscription}/test/", None),
    "subscriptions_confirm": ("POST", "subscriptions/{subscription}/confirm/", None),
    "subscriptions_end": ("DELETE", "subscriptions/{subscription}/", None),
    "deliveries_send_again": ("POST", "deliveries/{delivery}/send-again/", None),
}
GLOBAL_WRITES = {
    "change_windows_set": ("POST", "change-windows/", PERIOD),
    "freezes_import": ("POST", "freezes/import/", {"calendar": "x", "projects": ["payments"]}),
    "freezes_set": ("POST", "freezes/", PERIOD),
    "evidence_kinds_save": (
        "POST",
        "evidence-kinds/",
        {"definition": {"name": "licences"}, "examples": ["{}"]},
    ),
    "projects_create": ("POST", "projects/", {"slug": "new", "name": "New", "risk_tier": "low"}),
    "invitations_create": ("POST", "invitations/", {"email": "new@example.com"}),
    "invitations_revoke": ("DELETE", "invitations/1/", None),
    "teams_create": ("POST", "teams/", {"slug": "crew", "name": "Crew"}),
    "teams_update": ("PATCH", "teams/team/", {"name": "Crew"}),
    "teams_retire": ("DELETE", "teams/team/", None),
    "teams_add_member": ("POST", "teams/team/members/", {"user": "tom"}),
    "teams_remove_member": ("DELETE", "teams/team/members/tom/", None),
    "group_mappings_create": (
        "POST",
        "identity-providers/directory/group-mappings/",
        {"group": "risk", "team": "team"},
    ),
    "group_mappings_delete": ("DELETE", "identity-providers/directory/group-mappings/1/", None),
    "scim_tokens_create": ("POST", "identity-providers/directory/scim-tokens/", {"days": 30}),
    "scim_tokens_revoke": ("DELETE", "identity-providers/directory/scim-tokens/1/", None),
    "scim_users_link": (
        "POST",
        "identity-providers/directory/scim-users/",
        {"accounts": [{"user": "tom"}]},
    ),
    "roles_create": (
        "POST",
        "roles/",
        {"slug": "r", "title": "R", "permissions": ["view_project"]},
    ),
    "advisory_feeds_set": ("PUT", "advisory-feeds/", {"enabled": False}),
    "advisory_feeds_sync": ("POST", "advisory-feeds/sync/", {}),
    "github_app_set": ("PUT", "github-app/", {"app_id": 1}),
    "github_app_remove": ("DELETE", "github-app/", None),
    "github_app_test": ("POST", "github-app/test/", None),
    "github_repositories_assign": (
        "POST",
        "github-app/repositories/",
        {"project": "payments", "repository": "acme/payments"},
    ),
    "github_repositories_unassign": ("DELETE", "github-app/repositories/1/", None),
    "identity_providers_create": (
        "POST",
        "identity-providers/",
        {"slug": "okta", "name": "Okta", "kind": "oidc", "issuer": "https://sso.example.com"},
    ),
    "identity_providers_update": ("PATCH", "identity-providers/okta/", {"enabled": False}),
    "identity_provider_links_create": (
        "POST",
        "identity-providers/okta/links/",
        {"subjects": {"tom": "1"}},
    ),
    "identity_provider_links_remove": ("DELETE", "identity-providers/okta/links/1/", None),
    "password_sign_in_set": (
        "PUT",
        "password-sign-in/",
        {"break_glass_only": False, "break_glass_users": []},
    ),
    "roles_change": ("PATCH", "roles/custom/", {"title": "Other"}),
    "people_create": ("POST", "people/", {"username": "newcomer"}),
    "people_change": ("PATCH", "people/tom/", {"full_name": "Tim"}),
    "people_deactivate": ("POST", "people/tom/deactivate/", None),
    "people_reactivate": ("POST", "people/tom/reactivate/", None),
    "people_portal_permissions": ("PUT", "people/tom/portal-permissions/", {"permissions": []}),
    "people_add_identity": ("POST", "people/tom/identities/", {"kind": "scm_login", "value": "tb"}),
    "people_remove_identity": ("DELETE", "people/tom/identities/{identity}/", None),
    "erasures_request": ("POST", "people/tom/erasure/", {"basis": "withdrawn"}),
    "erasures_confirm": ("POST", "privacy/erasures/1/confirm/", None),
    "erasures_withdraw": ("POST", "privacy/erasures/1/withdraw/", None),
    "holds_place": (
        "POST",
        "privacy/holds/",
        {"kind": "subject", "about": "tom", "reason": "matter 12"},
    ),
    "holds_lift": ("POST", "privacy/holds/1/lift/", None),
    "retention_set": ("PUT", "privacy/retention/addresses/", {"days": 90}),
    "secret_bindings_create": ("POST", "secret-bindings/", {"name": "chat", "directory": "gates"}),
    "secret_bindings_revoke": ("POST", "secret-bindings/1/revoke/", None),
    "baseline_policies_activate": (
        "POST",
        "baseline-policies/",
        {"policy": "standard", "version": 1},
    ),
    "baseline_policies_remove": ("DELETE", "baseline-policies/standard/", None),
    "baseline_policies_replay": ("POST", "baseline-policies/standard/replay/", {"version": 1}),
    "policies_create": ("POST", "policies/", {"name": "strict"}),
    "policy_versions_save": ("POST", "policies/standard/versions/", {"gates": []}),
    "policy_versions_publish": ("POST", "policies/standard/versions/1/publish/", None),
    "audit_destinations_create": (
        "POST",
        "audit/destinations/",
        {"name": "other", "kind": "file", "file_name": "other.jsonl"},
    ),
    "audit_destinations_change": (
        "PATCH",
        "audit/destinations/{destination}/",
        {"format": "ocsf"},
    ),
    "audit_destinations_remove": ("DELETE", "audit/destinations/{destination}/", None),
    "audit_destinations_pause": (
        "POST",
        "audit/destinations/{destination}/pause/",
        {"why": "why not"},
    ),
    "audit_destinations_resume": ("POST", "audit/destinations/{destination}/resume/", None),
    "audit_destinations_replay": (
        "POST",
        "audit/destinations/{destination}/replay/",
        {"from_index": 0},
    ),
    "audit_destinations_test": ("POST", "audit/destinations/{destination}/test/", None),
    "audit_dead_letters_send_again": (
        "POST",
        "audit/destinations/{destination}/dead-letters/send-again/",
        {},
    ),
    "audit_dead_letters_dismiss": (
        "POST",
        "audit/destinations/{destination}/dead-letters/dismiss/",
        {"why": "no"},
    ),
    "audit_views_save": ("POST", "audit/views/", {"name": "Denied", "filter": {}}),
    "audit_views_replace": ("PUT", "audit/views/{view}/", {"name": "Other", "filter": {}}),
    "audit_views_rename": ("PATCH", "audit/views/{view}/", {"name": "Other"}),
    "audit_views_delete": ("DELETE", "audit/views/{view}/", None),
    "configuration_apply": (
        "POST",
        "config/apply/",
        {"files": [{"name": "a.yaml", "content": "teams: [{slug: new, name: New}]"}]},
    ),
    "clusters_create": ("POST", "clusters/", {"name": "east"}),
    "clusters_update": ("PATCH", "clusters/{cluster}/", {"credentials": "east"}),
    "clusters_remove": ("DELETE", "clusters/{cluster}/", None),
    "audit_packs_request": ("POST", "audit/packs/", {"project": "payments"}),
}
READ_SCOPE_WRITES = {"audit_packs_request"}  # a pack contains only data that the requester can read
OWNER_ONLY = {
    "deliveries_send_again",
    "subscriptions_change",
    "subscriptions_confirm",
    "subscriptions_end",
    "subscriptions_test",
}
"""Objects visible only to their owner and to project administrators."""
WITHOUT_ROLE = {
    "unmatched_authors_claim": "any member can say that an address is theirs",
    "release_trains_create": "tests/deployments/trains/test_api.py checks each member",
    "change_requests_comment": "any user who can view the request can comment",
    "change_requests_check": "a dry run stores nothing",
    "configuration_plan": "a plan stores nothing",
    "absences_announce": "users record their own absences",
    "gate_calls_take": "authenticated by the CI system's signature",
    "github_app_webhook": "authenticated by GitHub's signature",
    "ci_tokens_exchange": "authenticated by the OIDC token's signature",
    "my_tokens_issue": "users issue their own tokens",
    "deployments_report_job_status": "authenticated by the job's claim token",
    "deployments_report": "authenticated by the deployment's callback token",
    "mlflow_webhooks_take": "authenticated by MLflow's signature",
    "signals_take": "authenticated by the alert source's token",
}
WRITES = PROJECT_WRITES | GLOBAL_WRITES


@cached_fixture
def sample_objects(cached_payments):
    """Create one object of every kind and return the values for the URL placeholders."""
    return create_sample_objects(ApiScenario(cached_payments))


def send(client, call, names):
    method, path_template, body = call
    path = f"/api/v1/{path_template.format(**names)}"
    if isinstance(body, dict) and "membership" in body:  # IDs change when the fixture is recreated
        body = {**body, "membership": names["membership"]}
    if isinstance(body, dict) and "changes" in body:
        body = {**body, "changes": [names["config_change"]]}
    if call == WRITES["release_trains_start"]:  # the permission depends on the member
        body = {"change_request": TrainMember.objects.get(train=names["train"]).change_request_id}
    return (
        client.generic(method, path, b"")
        if body is None
        else getattr(client, method.lower())(path, body)
    )


def test_every_write_operation_is_tested():
    write_operations = {
        operation["operationId"]
        for path in load_schema()["paths"].values()
        for method, operation in path.items()
        if method != "get"
    }
    assert write_operations == WRITES.keys() | WITHOUT_ROLE.keys()


def test_writes_require_authentication(world, sample_objects, anonymous_client):
    for name, call in WRITES.items():
        response = send(anonymous_client, call, sample_objects)
        assert (response.status_code, name) == (401, name)
        assert response.json()["code"] == "not_authenticated"


def test_read_only_token_cannot_write(world, sample_objects):
    reader = world.as_("admin", "read")
    for name, call in WRITES.items():
        if name in READ_SCOPE_WRITES:
            continue
        response = send(reader, call, sample_objects)
        assert (response.status_code, name) == (403, name)
        assert response.json()["required_scope"] in {
            "admin",
            "artifacts",
            "releases",
            "changes",
            "approve",
            "snapshots",
        }


def test_snapshot_token_can_do_nothing_else(world, sample_objects):
    client = world.as_("admin", "snapshots")
    allowed = {"snapshots_create", "snapshots_folders"}
    for name, (method, path, body) in WRITES.items():
        for call in [("GET", path, None)] + [(method, path, body)] * (name not in allowed):
            response = send(client, call, sample_objects)
            assert (response.status_code, "required_scope" in response.json()) == (403, True), name


def test_viewer_cannot_write(world, sample_objects):
    before = Event.objects.count()
    for name, call in WRITES.items():
        response = send(world.as_("vera"), call, sample_objects)
        expected = (404, "not_found") if name in OWNER_ONLY else (403, "not_permitted")
        assert (response.status_code, response.json()["code"], name) == (*expected, name)
    assert Event.objects.count() == before


def test_writes_to_hidden_project_return_404(world, sample_objects):
    before = Event.objects.count()
    for name, call in PROJECT_WRITES.items():
        response = send(world.as_("olga"), call, sample_objects)
        assert (response.status_code, response.json()["code"], name) == (404, "not_found", name)
    assert Event.objects.count() == before


def test_non_object_body_returns_400(world, sample_objects):
    admin = world.as_("admin")
    for name, call in WRITES.items():
        if call[2] and name != "policy_versions_save":
            response = send(admin, (*call[:2], ["not", "an", "object"]), sample_objects)
            assert (response.status_code, name) == (400, name)


def test_unknown_field_is_named_in_errors(world, sample_objects):
    admin = world.as_("admin")
    for name, call in WRITES.items():
        if call[2] and name != "policy_versions_save":
            response = send(admin, (*call[:2], {**call[2], "surprise": 1}), sample_objects)
            assert (response.status_code, name) == (400, name)
            assert "surprise" in response.json()["errors"], name
