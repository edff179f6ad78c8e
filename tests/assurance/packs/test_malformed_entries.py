"""Packs include malformed entries written outside Gatehouse without failing the build."""

import base64
import json
import zipfile

import pytest
from django.db import connection

from assurance.packs.models import PackState
from audit.entries.sealed_entry import SealedEntry
from audit.streaming.ocsf import build_ocsf_event
from audit.verify import gatehouse_verify as verifier
from tests import factories
from tests.assurance.packs.pack_builder import read_pack_zip, run_verifier

EVENT_TYPES = (
    "deployments.started", "releases.all_rules_met", "releases.approvals_voided", "releases.approved",
    "releases.evidence_added", "releases.rejected", "releases.sealed", "releases.submitted",
)  # fmt: skip
FIELD_NAMES = (
    "after", "approval", "approvals", "content_digest", "counted", "release", "roles", "sha256",
    "statement_digest",
)  # fmt: skip
MALFORMED_BODIES = [
    {},
    *(
        {"data": dict.fromkeys(FIELD_NAMES, value), "object": {"label": value}}
        for value in ("../odd", -5, True, [[1], "odd", None], {"a": [1]})
    ),
]


def insert_malformed_entries(stream):
    actor = {"id": "usr_1", "kind": {"a": 1}}
    bodies = [
        json.dumps(
            {"actor": actor, **parts, "project": "payments", "type": kind},
            sort_keys=True,
            separators=(",", ":"),
        )
        for kind in EVENT_TYPES
        for parts in MALFORMED_BODIES
    ]
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_event (stream, body) SELECT %s, unnest(%s::text[])", [stream, bodies]
        )


def test_pack_is_built_despite_malformed_entries(world, pack_builder, tmp_path):
    change = world.deployed()
    insert_malformed_entries(change.audit_stream)
    pack = pack_builder.pack(factories.admin(), project="payments", mode="full")
    assert pack.state == PackState.READY, pack.reason
    path = tmp_path / "pack.zip"
    path.write_bytes(read_pack_zip(pack))
    status, output = run_verifier(path, "--log-key", pack_builder.vkey)
    assert status == verifier.FAILED
    assert ") has an unexpected structure" in output
    with zipfile.ZipFile(path) as archive:
        [first, *_] = archive.read("formats/approvals.intoto.jsonl").splitlines()
        assert len(archive.read("formats/ocsf.jsonl").splitlines()) == pack.entries
        sample = {name for name in archive.namelist() if "/attachments/" in name}
        summary = archive.read(f"samples/{change.label}/summary.txt").decode()
    assert change.release.content_digest in summary, "the summary must use the first submission"
    assert not any("odd" in name for name in sample)
    subject = json.loads(base64.b64decode(json.loads(first)["payload"]))["subject"]
    sha256 = change.release.content_digest.removeprefix("sha256:")
    assert subject == [{"name": f"payments {change.release.version}", "digest": {"sha256": sha256}}]


@pytest.mark.parametrize("kind", [None, 5, [], {}], ids=repr)
def test_invalid_actor_kind_maps_to_unknown_ocsf_user(kind):
    body = {"actor": {"id": "usr_1", "kind": kind}, "type": "releases.approved"}
    entry = {"at": "2026-11-20T12:00:00.123456Z", "body": body, "s": "change-request/1", "seq": 1}
    assert (
        build_ocsf_event(SealedEntry(0, 1, "uid", b"", "00", entry))["actor"]["user"]["type_id"]
        == 0
    )
