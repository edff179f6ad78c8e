"""Verifying an evidence pack."""

from __future__ import annotations

from audit.verify.src.pack_completeness import CompletenessChecks
from audit.verify.src.pack_events import EventChecks
from audit.verify.src.pack_log import LogChecks
from audit.verify.src.pack_populations import PopulationChecks
from audit.verify.src.pack_samples import SampleChecks
from audit.verify.src.pack_timestamps import TimestampChecks
from audit.verify.src.report import Check


class Pack(
    LogChecks, TimestampChecks, EventChecks, PopulationChecks, CompletenessChecks, SampleChecks
):
    """Verifies an evidence pack, from its manifest down to its samples."""

    def verify(self) -> None:
        """Run all checks, continuing after failures."""
        for name, check in (
            ("manifest", self._manifest),
            ("manifest signature", self._signature),
            ("scope", self._scope),
            ("checkpoint", self._checkpoint),
            ("openssl files", self._openssl_files),
            ("tiles", self._tiles),
            ("earlier checkpoint", self._earlier),
            ("time stamps", self._stamps),
            ("events", self._events),
            ("change requests", self._changes),
            ("approvals", self._approvals),
            ("deployments", self._deployments),
            ("lists", self._lists),
            ("statement of completeness", self._statement),
            ("whole log", self._whole_log),
            ("samples", self._samples),
        ):
            with Check(self.report, name):
                check()
