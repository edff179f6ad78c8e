"""Assemble the contents of an evidence pack."""

from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from typing import IO, Any, Final

import orjson
from django.conf import settings

from assurance.packs.control import add_control
from assurance.packs.entries import indexes_in_scope
from assurance.packs.files import EventFiles
from assurance.packs.formats.cyclonedx import declarations
from assurance.packs.formats.oscal import Finding, Results, assessment_results
from assurance.packs.lists import SOURCES
from assurance.packs.models import Pack
from assurance.packs.page import page_of
from assurance.packs.population import PopulationSource
from assurance.packs.progress import Progress
from assurance.packs.readme import readme
from assurance.packs.report import report_of
from assurance.packs.samples import Sample, add_sample, choose, streams_of
from assurance.packs.scope import Mode, Scope
from assurance.packs.sealed import SealedLog, sealed_log
from assurance.packs.signing_key import PackKey
from assurance.packs.snapshot import Snapshot
from assurance.packs.stamps import StampedCheckpoint, add_stamps, stamped_checkpoints
from assurance.packs.statement import Statement
from assurance.packs.zip_file import Archive
from audit.times import in_utc
from audit.tlog.tiles import WIDTH
from audit.verify import gatehouse_verify

_RECEIPT: Final = "SELECT recorded_at FROM audit_event WHERE id = %(event)s"
_SEALED_CHANGES: Final = """
SELECT DISTINCT s.number FROM ({streams}) AS s (number, stream, in_sample)
    JOIN audit_event e ON e.stream = s.stream AND e.stream_seq = 1
    JOIN audit_leaf l ON l.event_id = e.id
WHERE s.stream = 'change-request/' || s.number AND l.idx < %(size)s ORDER BY 1
"""
_CHANGE_MANAGEMENT: Final = "cm-3"
_AUDIT_RECORDS: Final = "au-10"
# Part of the pack format, so it does not follow the package version.
_SYSTEM_VERSION: Final = "1"


@dataclass(frozen=True)
class Built:
    """The hashes and sizes of a finished pack."""

    sha256: str
    size: int
    manifest_sha256: str
    entries: int
    checkpoint_size: int


@dataclass
class Assembly:
    """Assembles one pack, reading from a single snapshot and streaming to disk."""

    pack: Pack
    snapshot: Snapshot
    key: PackKey
    progress: Progress

    def write(self, out: IO[bytes]) -> Built:
        """Write the ZIP file.

        Raises:
            CannotBuild: The log is not sealed or was modified, or the scope is invalid.
        """
        archive = Archive(settings.PACK_SCRATCH)
        try:
            log = sealed_log(self.snapshot, self._request)
            entries = self._fill(archive, log)
            return self._close(archive, out, log, entries)
        finally:
            archive.close()

    @property
    def _request(self) -> int:
        if self.pack.request_event is None:
            raise ValueError("The pack has no request event.")
        return self.pack.request_event

    def _fill(self, archive: Archive, log: SealedLog) -> int:
        scope, sources = self.pack.wanted, SOURCES
        parameters = {**scope.parameters, "size": log.size}
        self.progress.step("Find entries", 1)
        indexes = indexes_in_scope(self.snapshot, scope, sources, log.size)
        log.add_word(archive)
        self.progress.step("Verify Merkle tree", log.size)
        tile_indexes = None if scope.mode == Mode.FULL else {index // WIDTH for index in indexes}
        log.add_tiles(archive, tile_indexes, self.progress.at)
        stamped = stamped_checkpoints(self.snapshot, log, scope, self._request)
        add_stamps(archive, log, stamped)
        statement = Statement()
        self._entries(archive, log, indexes, statement)
        self._lists(archive, sources, parameters, statement, scope)
        samples = self._samples(archive, sources, log, scope)
        self._words(archive, log, scope, statement, samples, stamped)
        return len(indexes)

    def _entries(
        self, archive: Archive, log: SealedLog, indexes: "array[int]", statement: Statement
    ) -> None:
        self.progress.step("Write entries", len(indexes))
        files = EventFiles(self.key, log.checkpoint.origin)
        files.add_to(archive, self.snapshot, indexes, statement, self.progress.at)

    def _lists(
        self,
        archive: Archive,
        sources: Sequence[PopulationSource],
        parameters: dict[str, Any],
        statement: Statement,
        scope: Scope,
    ) -> None:
        populations = [population for source in sources for population in source.populations]
        self.progress.step("Export lists", len(populations))
        for number, population in enumerate(populations, 1):
            statement.draw(archive, self.snapshot, population, parameters)
            self.progress.at(number)
        if scope.control:
            add_control(archive, self.snapshot, statement, scope, parameters)
        self.progress.step("Reconcile counts", 1)
        statement.compare(self.snapshot, sources, parameters)

    def _samples(
        self, archive: Archive, sources: Sequence[PopulationSource], log: SealedLog, scope: Scope
    ) -> list[Sample]:
        numbers = self._sealed_changes(sources, scope, log.size)
        chosen = choose(numbers, scope, log.checkpoint.root)
        self.progress.step("Add samples", len(chosen))
        streams = streams_of(self.snapshot, sources, chosen, scope)
        samples = []
        for at, number in enumerate(chosen, 1):
            samples.append(add_sample(archive, self.snapshot, log, number, streams[number]))
            self.progress.at(at)
        return samples

    def _sealed_changes(
        self, sources: Sequence[PopulationSource], scope: Scope, size: int
    ) -> list[int]:
        parameters = {**scope.parameters, "size": size}
        return [
            row[0]
            for source in sources
            if source.streams
            for row in self.snapshot.rows(
                _SEALED_CHANGES.format(streams=source.streams), parameters
            )
        ]

    def _words(
        self,
        archive: Archive,
        log: SealedLog,
        scope: Scope,
        statement: Statement,
        samples: Sequence[Sample],
        stamped: Sequence[StampedCheckpoint],
    ) -> None:
        self.progress.step("Write report", 3)
        metadata = self._about(log, scope, stamped)
        statement.add_to(archive, metadata, scope)
        archive.add("scope.json", _json(scope.document))
        archive.add("allowed_signers", self.key.allowed_signers(log.checkpoint.origin))
        seed = f"{log.checkpoint.origin} {log.size} {log.checkpoint.root.hex()} {scope.document}"
        self._for_tools(archive, metadata, seed, statement, samples)
        self.progress.at(1)
        archive.add("README.txt", readme(scope, log, self.key, metadata["time_stamps"]).encode())
        archive.add("report.pdf", report_of(metadata, scope, statement, samples))
        self.progress.at(2)
        archive.add("index.html", page_of(metadata, scope, log, statement, samples))
        with open(gatehouse_verify.__file__, "rb") as verifier:  # noqa: PTH123 -- a module's own path
            archive.copy("gatehouse_verify.py", verifier)

    def _about(
        self, log: SealedLog, scope: Scope, stamped: Sequence[StampedCheckpoint]
    ) -> dict[str, Any]:
        """Return the statement's metadata. It does not depend on the current time."""
        at = self.snapshot.one(_RECEIPT, {"event": self.pack.request_event})
        tree = {
            "origin": log.checkpoint.origin,
            "size": log.size,
            "root": log.checkpoint.root.hex(),
        }
        return {
            "pack": self.pack.pk,
            "requested_at": in_utc(at),
            "requested_by": self.pack.requested_by.pseudonym,
            "system": {"name": "Gatehouse", "version": _SYSTEM_VERSION},
            "log": tree,
            "time_stamps": [item.document for item in stamped],
            "scope": scope.document,
        }

    def _for_tools(
        self,
        archive: Archive,
        metadata: dict[str, Any],
        seed: str,
        statement: Statement,
        samples: Sequence[Sample],
    ) -> None:
        at = metadata["requested_at"]
        changes = [sample.change for sample in samples]
        attested = declarations(changes, seed=seed, at=at)
        archive.add("formats/cyclonedx-attestations.json", _json(attested))
        members = archive.hashes
        files = [file.path for file in statement.files]
        results = assessment_results(
            Results(
                seed=seed,
                at=at,
                since=metadata["scope"]["since"] or at,
                title=f"Evidence pack {self.pack.pk}",
                findings=[
                    Finding(item.check, item.expected, item.actual, _control_of(item.check))
                    for item in statement.compared
                ],
                files=[(path, members[path]) for path in sorted(files)],
            )
        )
        archive.add("formats/oscal-assessment-results.json", _json(results))

    def _close(self, archive: Archive, out: IO[bytes], log: SealedLog, entries: int) -> Built:
        self.progress.step("Sign and package", 1)
        manifest = archive.manifest
        archive.add("MANIFEST.sha256", manifest)
        archive.add("MANIFEST.sha256.sig", self.key.sign_file(manifest))
        manifest_sha256 = archive.hashes["MANIFEST.sha256"]
        sha256, size = archive.assemble(out)
        self.progress.end()
        return Built(sha256, size, manifest_sha256, entries, log.size)


def _control_of(check: str) -> str:
    """Map a reconciliation check to a NIST SP 800-53 control by the first word of its name."""
    return _AUDIT_RECORDS if check.startswith(("Events", "Leaves")) else _CHANGE_MANAGEMENT


def _json(document: Any) -> bytes:
    return orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS) + b"\n"
