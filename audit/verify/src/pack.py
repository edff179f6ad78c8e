"""Verifying an evidence pack."""

from __future__ import annotations

from audit.verify.src.pack_completeness import CompletenessChecks
from audit.verify.src.pack_events import EventChecks
from audit.verify.src.pack_log import LogChecks
from audit.verify.src.pack_populations import PopulationChecks
from audit.verify.src.pack_samples import SampleChecks
from audit.verify.src.pack_scope import ScopeChecks
from audit.verify.src.pack_timestamps import TimestampChecks
from audit.verify.src.report import Check


class PackVerifier(
    LogChecks,
    TimestampChecks,
    EventChecks,
    PopulationChecks,
    CompletenessChecks,
    ScopeChecks,
    SampleChecks,
):
    """Verifies an evidence pack, from its manifest down to its samples."""

    def verify(self) -> None:
        """Run all checks, continuing after failures."""
        for name, check in (
            ("manifest", self._check_manifest),
            ("manifest signature", self._check_signature),
            ("scope", self._check_scope),
            ("checkpoint", self._check_checkpoint),
            ("openssl files", self._check_openssl_files),
            ("tiles", self._check_tiles),
            ("earlier checkpoint", self._check_earlier),
            ("time stamps", self._check_timestamps),
            ("events", self._check_events),
            ("change requests", self._check_changes),
            ("approvals", self._check_approvals),
            ("deployments", self._check_deployments),
            ("lists", self._check_lists),
            ("statement of completeness", self._check_statement),
            ("whole log", self._check_full_log),
            ("scope list", self._check_scope_list),
            ("samples", self._check_samples),
            ("validation reports", self._check_validation_reports),
        ):
            with Check(self.report, name):
                check()
