"""A pack states which attachments it lacks, and why."""

import io
import json

import pytest
from django.core.files.storage import storages
from django.db import transaction
from django.urls import reverse
from django.utils import timezone

from assurance.packs.omissions import find_omission_reason
from assurance.packs.snapshot import open_snapshot
from audit.verify import gatehouse_verify as verifier
from releases.actions.add_evidence import add_evidence
from releases.evidence.retention import prune_evidence
from releases.evidence.storage import get_storage_path
from releases.models import Evidence
from tests.assurance.packs.pack_builder import (
    extract_pack,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)
from tests.support.api_clients import create_api_client


def lose_file():
    storages["evidence"].delete(get_storage_path(Evidence.objects.get().sha256))


@transaction.atomic
def apply_retention():
    prune_evidence(None, timezone.now(), 10)


@pytest.mark.parametrize(
    ("remove", "reason", "expected", "finding", "notice"),
    [
        (
            lose_file,
            "missing",
            verifier.NOT_CHECKED,
            "unchecked attachments: 1 attachment is missing",
            "Attachments are missing",
        ),
        (
            apply_retention,
            "retention",
            verifier.VERIFIED,
            "limit attachments: 1 attachment is omitted: deleted",
            "end of the retention period",
        ),
    ],
)
def test_omission_is_reported(
    world, pack_builder, client, tmp_path, remove, reason, expected, finding, notice
):
    world.reject(world.request())
    remove()

    pack = pack_builder.pack(world.audrey, project="payments")

    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    [listing] = folder.glob("samples/*/omitted_attachments.json")
    assert json.loads(listing.read_bytes()) == {Evidence.objects.get().sha256: reason}
    status, output = run_verifier(folder)
    assert status == expected, output
    assert finding in output
    response = create_api_client(world.audrey).get(f"/api/v1/audit/packs/{pack.pk}/")
    assert response.json()["omitted_attachments"] == {reason: 1}
    client.force_login(world.audrey)
    assert notice in client.get(reverse("audit:pack", args=[pack.pk])).text


def test_report_that_may_contain_secrets_is_not_called_missing(world):
    diff = io.BytesIO(b"[]")
    evidence = add_evidence(world.version(), kind="manifest_diff", stream=diff, by=world.priya)
    with open_snapshot() as snapshot:
        assert find_omission_reason(snapshot, evidence.sha256) == "not_stored"


def test_only_a_lost_report_is_logged_as_lost(world, pack_builder, caplog):
    version = world.version()
    add_evidence(version, kind="manifest_diff", stream=io.BytesIO(b"[]"), by=world.priya)
    world.reject(world.request(world.release(version)))

    pack = pack_builder.pack(world.audrey, project="payments")

    assert pack.omitted_attachments == {"not_stored": 1}
    assert "evidence_lost" not in caplog.text


def test_pack_from_an_earlier_release_verifies_and_names_the_gap(sample_pack, folder):
    next(folder.glob("samples/*/attachments/*")).unlink()

    status, output = run_verifier(resign_manifest(folder, sample_pack.pack_key))

    assert status == verifier.VERIFIED, output
    assert "1 attachment is omitted: the pack does not say why" in output
