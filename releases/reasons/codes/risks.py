"""The codes of risks."""

from typing import Final

from releases.reasons.reason import Actor, Effect, ReasonCode

_READ_REPORT: Final = (Actor.APPROVER, "Read the report before you approve.")
_READ_SCANS: Final = (Actor.APPROVER, "Review the vulnerabilities before you approve.")
_READ_EARLIER: Final = (Actor.APPROVER, "Check that the earlier problem is resolved.")
_READ_COMMITS: Final = (Actor.APPROVER, "Check the commits and their authors.")
_READ_DIFF: Final = (Actor.APPROVER, "Read the diff before you approve.")
_READ_MODEL: Final = (Actor.APPROVER, "Read the model's page before you approve.")
_CHECK_VERSIONS: Final = (Actor.APPROVER, "Check that these are the intended versions.")
_COMPARE: Final = (Actor.APPROVER, "Read the model comparison before you approve.")


class Risk(ReasonCode):
    """Approvers see it under every policy. A person must accept a serious one that the change introduces."""

    FAILED_REPORT = (
        "failed_report",
        "A report failed, although no gate blocks the request for it.",
        *_READ_REPORT,
    )
    ADVERSE_FACT = (
        "adverse_fact",
        "A report did not fail, but has a problem, such as a plan that deletes resources.",
        *_READ_REPORT,
    )
    UNCHECKED_ITEM = (
        "unchecked_item",
        "No gate checked a report about a changed item.",
        Actor.PROJECT_MANAGER,
        "Add a gate for the item to the policy.",
    )
    GATE_WARNING = (
        "gate_warning",
        "A gate has a warning.",
        Actor.APPROVER,
        "Review what the gate found before you approve.",
    )
    RELEASE_BRANCHES_NOT_SET = (
        "release_branches_not_set",
        "A code review was accepted for a commit that is not on the default branch.",
        Actor.PROJECT_MANAGER,
        "Set the repository's release branches.",
    )
    UNMET_GATE = (
        "unmet_gate",
        "A rollback to a recent good state fails a gate, because of an expired waiver or a vulnerability.",
        Actor.APPROVER,
        "Weigh what the gate found against the incident.",
    )
    SKIPPED_PREREQUISITE = (
        "skipped_prerequisite",
        "An emergency change has not met the requirements for an earlier environment.",
        Actor.APPROVER,
        "Check that the fix cannot wait for the earlier environment.",
    )
    ROLLED_BACK_ELSEWHERE = (
        "rolled_back_elsewhere",
        "The content was rolled back in another production environment of the project.",
        Actor.APPROVER,
        "Check that the cause of that rollback does not apply here.",
    )
    WAIVED_GATE = (
        "waived_gate",
        "A gate is waived.",
        Actor.APPROVER,
        "Read the waiver. Your approval accepts it.",
    )
    MANUAL_EVIDENCE = (
        "manual_evidence",
        "A gate read a report that a person uploaded.",
        *_READ_REPORT,
    )
    VULNERABILITY = "vulnerability", "A scan found vulnerabilities.", *_READ_SCANS
    MALWARE = (
        "malware",
        "An advisory feed lists a package as malware.",
        Actor.REQUESTER,
        "Remove the package, and build again.",
    )
    KNOWN_EXPLOITED = (
        "known_exploited",
        "An advisory feed lists a vulnerability in a package as known exploited.",
        *_READ_SCANS,
    )
    MISSING_FEED = (
        "missing_feed",
        "An SBOM needs an advisory feed that has not been downloaded yet, or KEV is not current.",
        Actor.ADMINISTRATOR,
        "If this lasts, check the advisory feeds for an error.",
    )
    END_OF_LIFE = (
        "end_of_life",
        "An SBOM lists a distribution release that no longer gets security advisories.",
        Actor.REQUESTER,
        "Move to a supported release, and build again.",
    )
    REPLACED_SBOM = (
        "replaced_sbom",
        "A person replaced an SBOM from CI, so the advisory feeds may miss packages.",
        *_READ_REPORT,
    )
    UNREPEATED_CHECK = (
        "unrepeated_check",
        "An included earlier version has a serious finding, and that check did not run again.",
        *_READ_REPORT,
    )
    SUPPRESSED_VULNERABILITY = (
        "suppressed_vulnerability",
        "A VEX statement or waiver covers a critical or high vulnerability.",
        *_READ_SCANS,
    )
    MISSING_SCAN = (
        "missing_scan",
        "A scan is missing, or may not cover packages.",
        Actor.REQUESTER,
        "Upload the scan.",
    )
    EARLIER_REJECTION = (
        "earlier_rejection",
        "The same content was rejected in this environment.",
        *_READ_EARLIER,
    )
    REFUSED_COMMIT = (
        "refused_commit",
        "It includes a commit that was rejected, rolled back or quarantined in another build.",
        *_READ_EARLIER,
    )
    FAILED_ATTEMPT = (
        "failed_attempt",
        "An earlier deployment of the content failed or was rolled back.",
        *_READ_EARLIER,
    )
    REGROUPED_RELEASE = (
        "regrouped_release",
        "It would run all of a quarantined or failed release.",
        *_READ_EARLIER,
    )
    REMOVED_QUARANTINE = "removed_quarantine", "The content was quarantined before.", *_READ_EARLIER
    OPEN_OBJECTION = (
        "open_objection",
        "Someone requested changes, here or in an earlier request.",
        Actor.REQUESTER,
        "Address the comment, and ask its author to resolve it.",
    )
    OPEN_QUESTION = (
        "open_question",
        "A question is unanswered.",
        Actor.REQUESTER,
        "Answer it, or remind its recipient.",
    )
    OPEN_CONDITION = (
        "open_condition",
        "A condition of an approval or validation is open.",
        Actor.APPROVER,
        "Close the condition once it is met.",
    )
    SELF_SERVICE = (
        "self_service",
        "Someone involved lifted a block or a restriction.",
        Actor.APPROVER,
        "Check that lifting it was justified.",
    )
    UNCONFIRMED_CREDENTIAL = (
        "unconfirmed_credential",
        "A credential was used that no second person has confirmed.",
        Actor.PROJECT_MANAGER,
        "Confirm the credential, or replace it.",
    )
    MANUAL_VERSION = (
        "manual_version",
        "A person registered a version, so its content and authors are self-reported.",
        *_READ_COMMITS,
    )
    CLAIMED_HISTORY = (
        "claimed_history",
        "The commit list starts at a commit whose deployment is only self-reported.",
        *_READ_COMMITS,
    )
    ONLY_BOTS = (
        "only_bots",
        "No person is among the authors of this change. It names only bots, whose addresses anyone can use.",
        *_READ_COMMITS,
    )
    UNPROVEN_LOCATION = (
        "unproven_location",
        "Nothing ensures that a URI has the content of its digest.",
        Actor.APPROVER,
        "Check the content at the URI.",
    )
    WIDER_EXCLUSIONS = (
        "wider_exclusions",
        "Snapshots will ignore paths of a folder that the deployed version does not exclude.",
        Actor.APPROVER,
        "Check that these paths cannot contain code or configuration.",
    )
    DOWNGRADE = "downgrade", "It replaces a newer version.", *_CHECK_VERSIONS
    BUILT_LATER = "built_later", "It replaces a version that was built later.", *_CHECK_VERSIONS
    REMOVED_COMMITS = "removed_commits", "It removes deployed commits.", *_CHECK_VERSIONS
    OVERTAKEN = (
        "overtaken",
        "A request for a newer version or a later build is ahead of it.",
        Actor.REQUESTER,
        "Withdraw this request if the other one replaces it.",
    )
    PARTIAL_ROLLBACK = (
        "partial_rollback",
        "The rollback undoes only a part of a change.",
        *_CHECK_VERSIONS,
    )
    ROLLED_BACK_STATE = (
        "rolled_back_state",
        "The rollback returns to a state that was rolled back.",
        Actor.APPROVER,
        "Check why that state was rolled back.",
    )
    UNDOES_LATER_CHANGE = (
        "undoes_later_change",
        "The rollback also undoes a change that was deployed after it was requested.",
        Actor.APPROVER,
        "Reject the rollback if that change has fixed the problem.",
    )
    UNCERTAIN_STATE = (
        "uncertain_state",
        "A deployment that did not succeed may have replaced a deployed version.",
        Actor.APPROVER,
        "Check what that deployment left behind.",
    )
    RETIRED_ARTIFACT = (
        "retired_artifact",
        "The change brings back an artifact that was retired from the environment.",
        *_CHECK_VERSIONS,
    )
    SKIPPED_VERSIONS = (
        "skipped_versions",
        "The rollback goes back past earlier good versions.",
        *_CHECK_VERSIONS,
    )
    GUARDED_PATHS = (
        "guarded_paths",
        "A rollback or emergency change crosses paths for which a promotion needs another approval.",
        Actor.APPROVER,
        "Check with the owners of these paths that the change is safe.",
    )
    NOT_APPLIED = (
        "not_applied",
        "The target will not apply an item.",
        Actor.PROJECT_MANAGER,
        "Add the item to the deployment target.",
    )
    MODEL_REFERENCE = (
        "model_reference",
        "A workload may not load the approved model.",
        Actor.PROJECT_MANAGER,
        "Check the model's binding on the deployment target.",
    )
    HELM_VALUES = "helm_values", "It changes Helm values.", *_READ_DIFF
    SIDE_EFFECT = "side_effect", "It changes more than the versions of its artifacts.", *_READ_DIFF
    DELETED_OBJECTS = "deleted_objects", "It deletes objects from the cluster.", *_READ_DIFF
    MANIFESTS = (
        "manifests",
        "The manifests have hooks, permission changes or warnings.",
        *_READ_DIFF,
    )
    DRY_RUN = (
        "dry_run",
        "The dry run has a warning, or could not reach the target.",
        Actor.APPROVER,
        "Read the dry run's result.",
    )
    WORSE_MODEL = "worse_model", "The model is worse than the deployed one.", *_COMPARE
    UNFAIR_MODEL = "unfair_model", "The model misses the four-fifths rule.", *_COMPARE
    DIFFERENT_DATA = (
        "different_data",
        "The model and the deployed one were measured on different datasets.",
        Actor.REQUESTER,
        "Evaluate both on the same dataset.",
    )
    MISSING_COMPARISON = (
        "missing_comparison",
        "A gate could not compare the version with the deployed one, and checked only its floor.",
        Actor.APPROVER,
        "Accept it with your approval, or ask for both to be evaluated on the same dataset.",
    )
    CHANGED_COMPARISON = (
        "changed_comparison",
        "The comparison no longer uses production monitoring reports.",
        *_COMPARE,
    )
    REPLACED_METRIC = (
        "replaced_metric",
        "A metric replaced an earlier value with which a gate fails, in the registry or in a report.",
        *_READ_MODEL,
    )
    UNKNOWN_METRICS = (
        "unknown_metrics",
        "The model's latest metrics could not be read.",
        *_READ_MODEL,
    )
    METRIC_WARNING = "metric_warning", "The model's metrics have a warning.", *_READ_MODEL
    UNHASHED_MODEL = (
        "unhashed_model",
        "The model's digest does not cover its files.",
        *_READ_MODEL,
    )
    INPUT_SCHEMA = (
        "input_schema",
        "The model's inputs or outputs changed.",
        Actor.APPROVER,
        "Check that its callers send the new inputs.",
    )
    INCOMPATIBLE_MODEL = (
        "incompatible_model",
        "The model's signature is incompatible with the deployed one, and no image changes with it.",
        Actor.REQUESTER,
        "Ship it in one release with the image that calls it, unless the deployed image is ready for it.",
    )
    UNTESTED_COMBINATION = (
        "untested_combination",
        "An earlier environment never ran this model and this image together.",
        Actor.APPROVER,
        "Check that they work together, or promote the other one first.",
    )
    UNCOMMITTED_CODE = (
        "uncommitted_code",
        "The model was trained with uncommitted code changes.",
        *_READ_MODEL,
    )
    REJECTED_MODEL = "rejected_model", "A validator rejected the model.", *_READ_MODEL
    LOWERED_TIER = (
        "lowered_tier",
        "The model's risk tier was lowered since its last deployment here.",
        *_READ_MODEL,
    )
    RETRAINED = (
        "retrained",
        "The model was retrained because of a finding.",
        Actor.APPROVER,
        "Check that the new version resolves the finding.",
    )

    @property
    def effect(self) -> Effect:
        return Effect.RISK
