"""Parser for SLSA provenance and plain signatures.

Certificate claims take precedence over the pipeline's own statements. Build parameters and
environment variables are not stored as facts because they can contain secrets.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import Kind, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_VALUE_LENGTH: Final = 500
_SLSA_PREFIX: Final = "https://slsa.dev/provenance/"
_FACT_BY_CLAIM: Final = {
    "repository": "source", "commit": "commit", "ref": "ref", "run": "run", "runner": "runner",
    "visibility": "source_visibility",
}  # fmt: skip
"""Fact name by certificate claim."""


class Provenance(Kind):
    """The `provenance` evidence kind: where and how an artifact was built."""

    kind = "provenance"
    version = "1"
    title = "Provenance"
    report = "signed provenance"
    hint = "Provenance: SLSA, GitHub attestations or cosign signatures"
    facts = {
        "verified": "whether it is signed by a trusted signer",
        "source": "the source repository",
        "commit": "the source commit",
        "ref": "the branch or tag",
        "run": "the pipeline run",
        "runner": "github-hosted or self-hosted",
        "source_visibility": "repository visibility: public or private",
        "builder": "the builder ID",
        "build_type": "the SLSA build type",
        "started_at": "build start time",
        "finished_at": "build end time",
        "materials": "number of build inputs",
        "predicate_type": "the in-toto predicate type",
        "subjects": "number of subjects in the statement",
    }
    presets = (
        Preset(
            "built-by-us",
            "Built from {repository} by a trusted pipeline",
            "evidence.verified && evidence.source == {repository}",
            {"repository": "https://github.com/acme/api"},
        ),
    )
    first_facts = ("verified", "source", "ref", "commit", "builder")
    predicate_types = (
        _SLSA_PREFIX,
        "https://sigstore.dev/cosign/sign/",
        "https://in-toto.io/attestation/release/",
    )
    reads_statements = True
    describes_one_build = True

    def looks_like(self, look: ReportPreview) -> bool:
        """Match an in-toto statement. Signed envelopes are unwrapped before this is called."""
        return {"_type", "predicateType"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse the statement. It stays inconclusive until its signature is verified."""
        statement = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        predicate_type = get_text(statement, "predicateType")
        if not predicate_type:
            raise EvidenceRejected(
                "The file is not an in-toto statement because it has no predicateType."
            )
        predicate = as_mapping(statement.get("predicate"))
        read = _read_slsa_v0_2 if predicate_type.startswith(f"{_SLSA_PREFIX}v0") else _read_slsa_v1
        facts: dict[str, Json] = {
            "verified": False,
            "predicate_type": truncate_line(predicate_type, _MAX_VALUE_LENGTH),
            "subjects": len(as_list(statement.get("subject"))),
            **{
                name: truncate_line(value, _MAX_VALUE_LENGTH)
                for name, value in read(predicate)
                if value
            },
        }
        if predicate_type.startswith(_SLSA_PREFIX):
            facts["materials"] = len(
                as_list(predicate.get("materials"))
                or as_list(as_mapping(predicate.get("buildDefinition")).get("resolvedDependencies"))
            )
        return Parsed(
            EvidenceOutcome.INCONCLUSIVE,
            facts,
            "Not signed by a trusted signer.",
            _get_report_name(facts),
        )

    def as_signed(self, parsed: Parsed, claims: Sequence[Mapping[str, str]]) -> Parsed:
        """Mark the provenance as verified and add the certificate's claims to its facts."""
        if not claims:
            return parsed
        certified_facts = {
            fact: truncate_line(value, _MAX_VALUE_LENGTH)
            for signer_claims in claims
            for claim, fact in _FACT_BY_CLAIM.items()
            if (value := signer_claims.get(claim))
        }
        facts = {**parsed.facts, **certified_facts, "verified": True}
        source = f" from {facts['source']}" if "source" in facts else ""
        return replace(
            parsed, outcome=EvidenceOutcome.PASS, facts=facts, summary=f"Signed{source}."
        )


def _get_report_name(facts: Facts) -> str:
    """Name the report after its predicate type, so that a signature does not replace provenance."""
    return str(facts["predicate_type"]).rpartition("/v")[0].rpartition("/")[2]


def _read_slsa_v0_2(predicate: Facts) -> Iterator[tuple[str, str]]:
    invocation = as_mapping(predicate.get("invocation"))
    metadata = as_mapping(predicate.get("metadata"))
    source = as_mapping(invocation.get("configSource"))
    if not source:
        source = next(iter_objects(predicate.get("materials")), {})
    yield "builder", get_text(predicate, "builder", "id")
    yield "build_type", get_text(predicate, "buildType")
    yield "source", _parse_repository_url(get_text(source, "uri"))
    yield (
        "ref",
        get_text(source, "uri").rpartition("@")[2] if "@refs/" in get_text(source, "uri") else "",
    )
    yield "commit", get_text(source, "digest", "sha1")
    yield "run", get_text(metadata, "buildInvocationID") or get_text(metadata, "buildInvocationId")
    yield "started_at", get_text(metadata, "buildStartedOn")
    yield "finished_at", get_text(metadata, "buildFinishedOn")


def _read_slsa_v1(predicate: Facts) -> Iterator[tuple[str, str]]:
    definition = as_mapping(predicate.get("buildDefinition"))
    details = as_mapping(predicate.get("runDetails"))
    workflow = as_mapping(as_mapping(definition.get("externalParameters")).get("workflow"))
    sources = iter_objects(definition.get("resolvedDependencies"))
    source = next((source for source in sources if get_text(source, "uri").startswith("git+")), {})
    yield "builder", get_text(details, "builder", "id")
    yield "build_type", get_text(definition, "buildType")
    yield (
        "source",
        get_text(workflow, "repository") or _parse_repository_url(get_text(source, "uri")),
    )
    yield "ref", get_text(workflow, "ref")
    yield "commit", get_text(source, "digest", "gitCommit") or get_text(source, "digest", "sha1")
    yield "run", get_text(details, "metadata", "invocationId")
    yield "started_at", get_text(details, "metadata", "startedOn")
    yield "finished_at", get_text(details, "metadata", "finishedOn")


def _parse_repository_url(uri: str) -> str:
    """Convert `git+https://github.com/acme/api@refs/heads/main` to `https://github.com/acme/api`."""
    return uri.removeprefix("git+").partition("@")[0].removesuffix(".git")
