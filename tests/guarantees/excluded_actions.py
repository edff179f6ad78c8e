"""Write actions that the state machine does not call, by reason. A new action needs a step or an entry."""

EXCLUDED = {
    "Steps of an action that the model calls; they have no other caller that skips its checks.": """
        deployments.actions.attest.record_manual_result deployments.actions.claim
        deployments.actions.wait_for_word integrations.deployment_gates.actions.take_call
        integrations.deployment_gates.actions.take_question releases.actions.add_mixed_reports
        releases.actions.approve.ensure_may_sign releases.actions.change_period.edit_period
        releases.actions.import_freezes releases.actions.reevaluate.still_stands
        releases.actions.set_period.enter_period releases.actions.submit.open_change_request
    """,
    "Worker steps of a deployment that has already been cleared.": """
        deployments.actions.fail.end_as_errored
        deployments.actions.begin_putting_back deployments.actions.come_back_later
        deployments.actions.come_back_later.resume_now deployments.actions.fail
        deployments.actions.finish deployments.actions.give_up_waiting deployments.actions.let_go
        deployments.actions.no_way_back deployments.actions.note_no_answer deployments.actions.report
    """,
    "They observe a target or handle its findings, and start no deployment.": """
        deployments.actions.accept_finding deployments.actions.ask_target
        deployments.actions.judge_what_runs deployments.actions.note_dry_run
        deployments.actions.note_gap deployments.actions.note_what_runs
        deployments.actions.take_up_dry_run
    """,
    "They only remove access or trust. Evaluation reads both at the time of clearance.": """
        catalog.actions.add_authors catalog.actions.deactivate_person
        catalog.actions.deactivate_service_account catalog.actions.protect_production
        catalog.actions.remove_team_member catalog.actions.revoke_token catalog.actions.stop_latecomers
        integrations.ci_identity.actions.end_trust integrations.deployment_gates.actions.disconnect
        integrations.signals.actions.end_source integrations.signals.actions.let_go_silent
        releases.actions.stop_trusting
    """,
    "They create something that has no effect until an action in the model uses it.": """
        catalog.actions.create_environment catalog.actions.create_person catalog.actions.create_project
        catalog.actions.create_role catalog.actions.create_service_account catalog.actions.create_team
        catalog.actions.declare_artifact deployments.actions.create_cluster
        integrations.deployment_gates.actions.connect integrations.signals.actions.create_source
        releases.actions.create_policy releases.actions.publish_policy
        releases.actions.save_policy_version
    """,
    "They restore the previous state of a whole installation, project or environment, with its "
    "protection.": """
        deployments.actions.confirm_what_runs deployments.actions.reinstate_environment
        deployments.actions.unarchive_project
    """,
    "Authentication and portal administration, which the guarantees assume to be trusted.": """
        catalog.actions.issue_token catalog.actions.record_sign_in.record_failed_sign_in
        catalog.actions.record_sign_in catalog.actions.record_sign_in.record_sign_out
        catalog.actions.set_password catalog.actions.set_portal_permissions
        integrations.ci_identity.actions.exchange integrations.ci_identity.actions.trust
    """,
    "They need a Kubernetes target or a custom evidence kind, which the model lacks. "
    "tests/catalog/protection/ checks G3 for them.": """
        deployments.actions.add_binding deployments.actions.remove_binding releases.actions.save_kind
    """,
    "Model registries, cards and retraining. The model has only images; tests/models_registry/ "
    "and tests/releases/duties/ cover these.": """
        models_registry.actions.carry_out_alias_order.claim_order
        models_registry.actions.carry_out_alias_order.finish_order
        models_registry.actions.carry_out_alias_order.postpone_order
        models_registry.actions.carry_out_alias_order.refuse_order
        models_registry.actions.carry_out_retraining.claim_retraining
        models_registry.actions.carry_out_retraining.doubt
        models_registry.actions.carry_out_retraining.fail_retraining
        models_registry.actions.carry_out_retraining.leave_alone
        models_registry.actions.carry_out_retraining.note_begun
        models_registry.actions.carry_out_retraining.note_call
        models_registry.actions.carry_out_retraining.note_no_answer
        models_registry.actions.carry_out_retraining.note_seen models_registry.actions.change_registry
        models_registry.actions.clear_retraining models_registry.actions.complete_version.claim_version
        models_registry.actions.complete_version
        models_registry.actions.complete_version.postpone_version
        models_registry.actions.complete_version.renew_version
        models_registry.actions.confirm_version.claim_look
        models_registry.actions.confirm_version.give_up_look
        models_registry.actions.confirm_version.renew_look
        models_registry.actions.confirm_version.settle_look models_registry.actions.create_registry
        models_registry.actions.expire_retraining models_registry.actions.follow_versions
        models_registry.actions.forget_deliveries models_registry.actions.lease.claim
        models_registry.actions.lease.fail models_registry.actions.lease.release
        models_registry.actions.lease.say models_registry.actions.lease.succeed
        models_registry.actions.note_absences.note_model_gone
        models_registry.actions.note_absences.note_versions_gone
        models_registry.actions.request_retraining.open_retraining_request
        models_registry.actions.request_retraining models_registry.actions.request_sync
        models_registry.actions.set_trigger.change_trigger
        models_registry.actions.set_trigger.create_trigger models_registry.actions.settle_finding
        models_registry.actions.take_delivery models_registry.actions.take_hints
        models_registry.actions.take_in_models.rename_model
        models_registry.actions.take_in_models.swap_names models_registry.actions.take_in_models
        models_registry.actions.take_in_versions
        models_registry.actions.withdraw_retraining.withdraw_locked_retraining
        models_registry.actions.withdraw_retraining releases.actions.import_card
        releases.actions.review_card releases.actions.save_card
    """,
    "Secrets and outgoing messages, which clearance does not read. tests/isolation/ checks G8 for"
    " them.": """
        catalog.secrets.actions.create_binding catalog.secrets.actions.revoke_binding
        integrations.forges.actions.forget_repository integrations.forges.actions.name_repository
        integrations.notifications.actions.ask_for_test
        integrations.notifications.actions.change.change_subscription
        integrations.notifications.actions.choose
        integrations.notifications.actions.confirm.confirm_subscription
        integrations.notifications.actions.end.end_subscription
        integrations.notifications.actions.send_again integrations.notifications.actions.subscribe
        releases.actions.make_calendar_address
        releases.actions.make_calendar_address.revoke_calendar_address
    """,
    "Comments and reviews after the fact, which approve nothing.": """
        releases.actions.comment releases.actions.review_emergency
    """,
    "The audit log, its exports and privacy, which clearance does not read.": """
        assurance.access.actions.decide.decide_access
        assurance.access.actions.open_review.open_access_review
        assurance.access.actions.sign.sign_access_review assurance.actions.ask_verification
        assurance.destinations.actions.ask_for_test
        assurance.destinations.actions.change.change_destination
        assurance.destinations.actions.create.create_destination
        assurance.destinations.actions.dismiss.dismiss_letters
        assurance.destinations.actions.pause.pause_destination
        assurance.destinations.actions.remove.remove_destination
        assurance.destinations.actions.replay.replay_destination
        assurance.destinations.actions.resume.resume_destination
        assurance.destinations.actions.send_again assurance.packs.request.request_pack
        assurance.saved_views.changes.delete_view audit.actions.announce_key
        audit.actions.record_reading audit.actions.settle_refused audit.recovery.reimport
        catalog.actions.confirm_erasure catalog.actions.erase_person catalog.actions.lift_hold
        catalog.actions.place_hold catalog.actions.request_erasure catalog.actions.set_retention
        catalog.actions.take_receipt catalog.actions.withdraw_erasure
    """,
}
