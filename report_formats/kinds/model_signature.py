"""Parser for OpenSSF model signatures (`sigstore/model-transparency`, _signing/signing.py).

The statement's subject is a hash of the file digests without their names, which is not a version's
digest. The signature is therefore bound to a version by comparing both file lists.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.facts.model_files import NO_FILE_LIST, format_paths
from report_formats.gate_presets import Preset
from report_formats.kind import Kind, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.json_values import get_text
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Parsed

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_PREDICATE_TYPE: Final = "https://model_signing/signature/v1.0"
_SHA256: Final = re.compile(r"[0-9a-f]{64}")
_MAY_BE_UNSIGNED: Final = frozenset({"model.sig", ".gitattributes", ".gitignore"})
"""Left out by model_signing by default. A statement's own `ignore_paths` could name the weights."""
_ADDED_ON_DOWNLOAD: Final = frozenset({"registered_model_meta"})
"""MLflow writes this file into the folder of a model that it downloads from its registry."""


class ModelSignature(Kind):
    """The `model_signature` evidence kind: a signature over every file of a model."""

    kind = "model_signature"
    version = "1"
    title = "Model signature"
    report = "model signature"
    hint = "Model signature: OpenSSF Model Signing (model.sig)"
    facts = {
        "verified": "whether a trusted signer signed all of the version's files",
        "files": "number of signed files",
        "files_match": "whether the signature lists all of the version's files",
    }
    presets = (
        Preset("model-signed", "The model is signed by a trusted signer", "evidence.verified"),
        Preset(
            "model-signed-by",
            "The model is signed by {signer}",
            "evidence.verified && evidence.signed_by.exists(each, each.trust == {signer})",
            {"signer": "training pipeline"},
        ),
    )
    first_facts = ("verified", "files", "files_match")
    predicate_types = ("https://model_signing/",)
    reads_statements = True
    describes_one_build = True
    compares_files = True

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse the statement. It stays inconclusive until its files and signature are verified."""
        statement = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        predicate = as_mapping(statement.get("predicate"))
        resources = as_list(predicate.get("resources"))
        if get_text(statement, "predicateType") != _PREDICATE_TYPE or not resources:
            raise EvidenceRejected(
                "The file is not an OpenSSF model signature. Upload the model.sig file that "
                "model_signing 1.0 or later writes."
            )
        files = {get_text(entry, "name"): get_text(entry, "digest") for entry in resources}
        if (
            get_text(predicate, "serialization", "method") != "files"
            or get_text(predicate, "serialization", "hash_type") != "sha256"
            or len(files) != len(resources)
            or not all(map(_SHA256.fullmatch, files.values()))
        ):
            raise EvidenceRejected(
                "The signature does not list one SHA-256 digest for each file. Sign the model's "
                "folder with the default hashing, without shards or BLAKE."
            )
        facts: dict[str, Json] = {"verified": False, "files": len(files), "files_match": False}
        return Parsed(EvidenceOutcome.INCONCLUSIVE, facts, "", model_files=files)

    def compare_files(self, parsed: Parsed, files: Mapping[str, str]) -> Parsed:
        """Refuse a signature of other content. One that leaves out files stays inconclusive."""
        if not files:
            return replace(parsed, summary=NO_FILE_LIST)
        signed = parsed.model_files
        changed = [path for path in signed.keys() & files.keys() if signed[path] != files[path]]
        foreign = signed.keys() - files.keys() - _ADDED_ON_DOWNLOAD
        if changed or foreign:
            problem = "have different content" if changed else "are not in this version"
            raise EvidenceRefused.for_field(
                "file",
                f"The signature is for another model. These files {problem}: "
                f"{format_paths(changed or foreign)}. Sign the folder of this version.",
            )
        if unsigned := files.keys() - signed.keys() - _MAY_BE_UNSIGNED:
            summary = f"The signature does not cover {format_paths(unsigned)}. Sign all files."
            return replace(parsed, summary=summary)
        return replace(parsed, facts={**parsed.facts, "files_match": True})

    def as_signed(self, parsed: Parsed, claims: Sequence[Mapping[str, str]]) -> Parsed:
        """Pass if the files match and a trusted signer signed them."""
        if not parsed.facts["files_match"]:
            return parsed
        if not claims:
            return replace(parsed, summary="Not signed by a trusted signer.")
        return replace(
            parsed,
            outcome=EvidenceOutcome.PASS,
            facts={**parsed.facts, "verified": True},
            summary="A trusted signer signed the version's files.",
        )
