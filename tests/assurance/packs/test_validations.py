"""Evidence packs list model validations and conditions."""

import csv
import hashlib
from pathlib import Path

from assurance.packs.signing_key import load_or_create_pack_key
from audit.verify import gatehouse_verify as verifier
from releases.actions.approve import approve
from releases.actions.close_condition import close_condition
from tests import factories
from tests.assurance.packs.pack_builder import resign_manifest, run_verifier
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.releases.validation.helpers import REPORT, condition, create_record, in_days, validate


def read_list(folder, name):
    with (folder / f"pack/population/{name}.csv").open(encoding="utf-8") as file:
        return list(csv.DictReader(file))


def test_validations_and_conditions_are_listed_and_verified(
    world, pack_builder, tmp_path, settings
):
    tom = factories.person("tom")
    version = factories.version(world.project, "scorer", "1", kind="model")
    record = create_record(world.project, "scorer")
    validation = validate(record, by=tom, version="1", conditions=[condition("priya")])
    close_condition(validation.conditions.get(), comment="Checked.", by=tom)
    vendor = create_record(world.project, "=vendor")
    validate(vendor, by=tom, outcome="rejected", documents=[], summary="Biased.")
    request = world.request(world.release(version))
    owed = [condition("priya", text="Add an alert.")]
    approve(request.number, statement_digest=request.statement.digest, conditions=owed, by=tom)

    whole, part = tmp_path / "whole", tmp_path / "part"
    assert_verified(pack_builder, whole, project="payments")
    assert [row["outcome"] for row in read_list(whole, "validations")] == [
        "conditional",
        "rejected",
    ]
    assert_verified(pack_builder, part, change_requests=(request.number,))
    [row] = read_list(part, "validations")
    digest = hashlib.sha256(REPORT).hexdigest()
    assert (row["documents"], row["digest"]) == (f"sha256:{digest}", version.digest)
    assert (row["validated_by"], row["expires_on"]) == (tom.pseudonym, str(in_days(30)))
    assert [
        (row["text"], row["change_request"], row["comment"])
        for row in read_list(part, "conditions")
    ] == [
        ("Add drift monitoring.", "", "Checked."),
        ("Add an alert.", request.label, ""),
    ]

    path = part / "pack/population/validations.csv"
    path.write_bytes(path.read_bytes().replace(b",conditional,", b",approved,"))
    resign_manifest(part / "pack", load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
    status, output = run_verifier(part / "pack", "--log-key", pack_builder.vkey)
    assert status != verifier.VERIFIED
    assert "validations, row 1: outcome is 'approved'" in output
