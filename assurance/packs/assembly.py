"""Assemble the contents of an evidence pack."""

from array import array
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import IO, Any, Final

import orjson
from django.conf import settings

from assurance.change_report.row import Person
from assurance.packs.change_report import add_change_report, load_sample_rows
from assurance.packs.checkpointed_log import CheckpointedLog, load_checkpointed_log
from assurance.packs.completeness import CompletenessStatement
from assurance.packs.control import add_control_to_pack
from assurance.packs.entries import find_indexes_in_scope
from assurance.packs.event_files import EventFileWriter
from assurance.packs.formats.cyclonedx import build_cyclonedx_declarations
from assurance.packs.formats.oscal import OscalFinding, OscalInputs, build_assessment_results
from assurance.packs.html_viewer import render_pack_viewer
from assurance.packs.lists import SOURCES
from assurance.packs.lists.people import PEOPLE_POPULATION
from assurance.packs.manifest_diffs import add_manifest_diffs
from assurance.packs.model_record.files import ModelRecord, add_model_record
from assurance.packs.model_record.opening import load_opening_models
from assurance.packs.model_record.opening_layout import ReportOpening
from assurance.packs.models import Pack
from assurance.packs.omissions import OmissionReason
from assurance.packs.population import PopulationSource
from assurance.packs.printable_text import replace_unprintable_names
from assurance.packs.progress import BuildProgress
from assurance.packs.readme import render_pack_readme
from assurance.packs.report import render_pack_report
from assurance.packs.sample_models import load_model_facts
from assurance.packs.samples import SampledChange, add_sample, get_sample_streams, select_samples
from assurance.packs.scope import PackMode, PackScope
from assurance.packs.scope_changes import list_scope_changes
from assurance.packs.signing_key import PackSigningKey
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.timestamps import (
    TimestampedCheckpoint,
    add_timestamps,
    find_timestamped_checkpoints,
)
from assurance.packs.zip_file import PackZipArchive
from audit.entries.timestamps import format_utc
from audit.tlog.tiles import TILE_WIDTH
from audit.verify import gatehouse_verify
from models_registry.models import ModelPlot

_REQUEST_TIME_SQL: Final = "SELECT recorded_at FROM audit_event WHERE id = %(event)s"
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
class BuildResult:
    """The hashes and sizes of a finished pack."""

    sha256: str
    size: int
    manifest_sha256: str
    entries: int
    checkpoint_size: int
    omitted_attachments: dict[str, int]


@dataclass
class PackAssembler:
    """Assembles one pack, reading from a single snapshot and streaming to disk."""

    pack: Pack
    snapshot: DatabaseSnapshot
    key: PackSigningKey
    progress: BuildProgress
    model: ModelRecord | None = field(default=None, init=False)
    opening: ReportOpening = field(init=False)

    def write(self, out: IO[bytes]) -> BuildResult:
        """Write the ZIP file.

        Raises:
            PackBuildError: The log is not sealed or was modified, or the scope is invalid.
        """
        archive = PackZipArchive(settings.PACK_SCRATCH)
        try:
            log = load_checkpointed_log(self.snapshot, self._request)
            entries, samples = self._fill(archive, log)
            return self._close(archive, out, log, entries, samples)
        finally:
            archive.close()

    @property
    def _request(self) -> int:
        if self.pack.request_event is None:
            raise ValueError("The pack has no request event.")
        return self.pack.request_event

    def _fill(
        self, archive: PackZipArchive, log: CheckpointedLog
    ) -> tuple[int, list[SampledChange]]:
        scope, sources = list_scope_changes(self.pack.parsed_scope, self.snapshot), SOURCES
        at = self.snapshot.one(_REQUEST_TIME_SQL, {"event": self._request})
        parameters = {**scope.parameters, "size": log.size, "at": at}
        self.progress.step("Find entries", 1)
        indexes = find_indexes_in_scope(self.snapshot, scope, sources, log.size)
        log.add_checkpoint(archive)
        self.progress.step("Verify Merkle tree", log.size)
        tile_indexes = (
            None if scope.mode == PackMode.FULL else {index // TILE_WIDTH for index in indexes}
        )
        log.add_tiles(archive, tile_indexes, self.progress.at)
        stamped = find_timestamped_checkpoints(self.snapshot, log, scope, self._request)
        add_timestamps(archive, log, stamped)
        statement = CompletenessStatement()
        self._add_entries(archive, log, indexes, statement)
        self._add_lists(archive, sources, parameters, statement, scope)
        samples = self._add_samples(archive, sources, log, scope, statement)
        statement.add_population(
            archive, self.snapshot, PEOPLE_POPULATION, {"people": list(statement.people)}
        )
        if scope.model:
            self.progress.step("Export model record", 1)
            self.model = add_model_record(archive, self.snapshot, parameters)
        self._add_opening(archive, scope, at)
        self._add_reports(archive, log, scope, statement, samples, stamped)
        return len(indexes), samples

    def _add_opening(self, archive: PackZipArchive, scope: PackScope, at: datetime) -> None:
        self.opening = ReportOpening(archive)
        for model in load_opening_models(scope, self.model, at):
            self.opening.add_model(model)
        if self.model:
            for plot in ModelPlot.objects.filter(
                version__model__artifact__project__slug=scope.project,
                version__model__artifact__name=scope.artifact,
                version__artifact_version__version__in=self.model.versions,
                imported_at__lte=at,
            ):
                self.opening.add_file(plot)
                self.progress.at(0)

    def _add_entries(
        self,
        archive: PackZipArchive,
        log: CheckpointedLog,
        indexes: array[int],
        statement: CompletenessStatement,
    ) -> None:
        self.progress.step("Write entries", len(indexes))
        files = EventFileWriter(self.key, log.checkpoint.origin)
        files.add_to(archive, self.snapshot, indexes, statement, self.progress.at)

    def _add_lists(
        self,
        archive: PackZipArchive,
        sources: Sequence[PopulationSource],
        parameters: dict[str, Any],
        statement: CompletenessStatement,
        scope: PackScope,
    ) -> None:
        populations = [population for source in sources for population in source.populations]
        self.progress.step("Export lists", len(populations))
        add_change_report(
            archive, self.snapshot, statement, scope, parameters["at"], lambda: self.progress.at(0)
        )
        for number, population in enumerate(populations, 1):
            statement.add_population(archive, self.snapshot, population, parameters)
            self.progress.at(number)
        if scope.control:
            add_control_to_pack(archive, self.snapshot, statement, scope, parameters)
        self.progress.step("Reconcile counts", 1)
        statement.compare(self.snapshot, sources, parameters)

    def _add_samples(
        self,
        archive: PackZipArchive,
        sources: Sequence[PopulationSource],
        log: CheckpointedLog,
        scope: PackScope,
        statement: CompletenessStatement,
    ) -> list[SampledChange]:
        numbers = self._find_sealed_changes(sources, scope, log.size)
        chosen = select_samples(numbers, scope, log.checkpoint.root)
        self.progress.step("Add samples", len(chosen))
        streams = get_sample_streams(self.snapshot, sources, chosen, scope)
        diffs = add_manifest_diffs(archive, self.snapshot, chosen, log.size)
        rows = load_sample_rows(self.snapshot, statement, chosen)
        model_facts = load_model_facts(self.snapshot, chosen, statement.people)
        samples = []
        for at, number in enumerate(chosen, 1):
            samples.append(
                add_sample(
                    archive,
                    self.snapshot,
                    log,
                    rows[number],
                    streams[number],
                    diffs=diffs.get(number, {}),
                    model_facts=model_facts.get(number, ()),
                )
            )
            self.progress.at(at)
        return samples

    def _find_sealed_changes(
        self, sources: Sequence[PopulationSource], scope: PackScope, size: int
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

    def _add_reports(
        self,
        archive: PackZipArchive,
        log: CheckpointedLog,
        scope: PackScope,
        statement: CompletenessStatement,
        samples: Sequence[SampledChange],
        stamped: Sequence[TimestampedCheckpoint],
    ) -> None:
        self.progress.step("Write report", 3)
        metadata = self._build_metadata(log, scope, stamped)
        statement.add_to(archive, metadata, scope)
        archive.add("scope.json", _dump_json(scope.document))
        archive.add("allowed_signers", self.key.allowed_signers(log.checkpoint.origin))
        seed = f"{log.checkpoint.origin} {log.size} {log.checkpoint.root.hex()} {scope.document}"
        self._add_standard_formats(archive, metadata, seed, statement, samples)
        self.progress.at(1)
        archive.add(
            "README.txt",
            render_pack_readme(
                scope, log, self.key, statement.changes, metadata["time_stamps"]
            ).encode(),
        )
        accounts = self.snapshot.all("SELECT pseudonym, username FROM catalog_user", {})
        usernames = {row[0]: row[1] for row in accounts}
        user = self.pack.requested_by
        requester = Person(user.display_name, user.username, user.pseudonym)
        printed = metadata | {"requested_by": replace_unprintable_names(requester, usernames).name}
        archive.add(
            "report.pdf",
            render_pack_report(
                printed, scope, statement, samples, self.model, usernames, opening=self.opening
            ),
        )
        self.progress.at(2)
        shown = metadata | {"requested_by": requester.name}
        archive.add("index.html", render_pack_viewer(shown, scope, log, statement, samples))
        with open(gatehouse_verify.__file__, "rb") as verifier:  # noqa: PTH123 -- a module's own path
            archive.copy("gatehouse_verify.py", verifier)

    def _build_metadata(
        self, log: CheckpointedLog, scope: PackScope, stamped: Sequence[TimestampedCheckpoint]
    ) -> dict[str, Any]:
        """Return the statement's metadata. It does not depend on the current time."""
        at = self.snapshot.one(_REQUEST_TIME_SQL, {"event": self.pack.request_event})
        tree = {
            "origin": log.checkpoint.origin,
            "size": log.size,
            "root": log.checkpoint.root.hex(),
        }
        return {
            "pack": self.pack.pk,
            "requested_at": format_utc(at),
            "requested_by": self.pack.requested_by.pseudonym,
            "system": {"name": "Gatehouse", "version": _SYSTEM_VERSION},
            "log": tree,
            "time_stamps": [item.document for item in stamped],
            "scope": scope.document,
        }

    def _add_standard_formats(
        self,
        archive: PackZipArchive,
        metadata: dict[str, Any],
        seed: str,
        statement: CompletenessStatement,
        samples: Sequence[SampledChange],
    ) -> None:
        at = metadata["requested_at"]
        changes = [sample.change for sample in samples]
        attested = build_cyclonedx_declarations(changes, seed=seed, at=at)
        archive.add("formats/cyclonedx-attestations.json", _dump_json(attested))
        members = archive.hashes
        files = [file.path for file in statement.files]
        results = build_assessment_results(
            OscalInputs(
                seed=seed,
                at=at,
                since=metadata["scope"]["since"] or at,
                title=f"Evidence pack {self.pack.pk}",
                findings=[
                    OscalFinding(
                        item.check, item.expected, item.actual, _get_nist_control(item.check)
                    )
                    for item in statement.compared
                ],
                files=[(path, members[path]) for path in sorted(files)],
            )
        )
        archive.add("formats/oscal-assessment-results.json", _dump_json(results))

    def _close(
        self,
        archive: PackZipArchive,
        out: IO[bytes],
        log: CheckpointedLog,
        entries: int,
        samples: Sequence[SampledChange],
    ) -> BuildResult:
        self.progress.step("Sign and package", 1)
        manifest = archive.manifest
        archive.add("MANIFEST.sha256", manifest)
        archive.add("MANIFEST.sha256.sig", self.key.sign_file(manifest))
        manifest_sha256 = archive.hashes["MANIFEST.sha256"]
        sha256, size = archive.assemble(out)
        self.progress.end()
        omitted = {digest: str(why) for sample in samples for digest, why in sample.omitted.items()}
        reports = self.model.report_paths if self.model else {}
        omitted |= {
            digest: str(OmissionReason.MISSING) for digest in reports if not reports[digest]
        }
        counts = dict(Counter((omitted | self.opening.omitted).values()))
        return BuildResult(sha256, size, manifest_sha256, entries, log.size, counts)


def _get_nist_control(check: str) -> str:
    """Map a reconciliation check to a NIST SP 800-53 control by the first word of its name."""
    return _AUDIT_RECORDS if check.startswith(("Events", "Leaves")) else _CHANGE_MANAGEMENT


def _dump_json(document: Any) -> bytes:
    return orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS) + b"\n"
