"""A pack for a tier opens with the change report, joins, and proves its list of change requests."""

import csv
import json
from codecs import BOM_UTF8
from pathlib import Path

import pytest
from django.db import transaction

from assurance.packs.erasure import find_packs_mentioning
from assurance.packs.models import Pack
from assurance.packs.scope import PackMode
from assurance.packs.signing_key import load_or_create_pack_key
from catalog.actions.update_environment import update_environment
from deployments.findings.kinds.drift import KIND
from deployments.findings.transitions import open_finding
from tests import factories
from tests.assurance.packs.pack_builder import (
    assert_released_verifier_accepts,
    extract_pack,
    join_references,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)
from tests.portal.pages.sample_project import FAILED
from tests.releases.team import Team
from tests.support.api_clients import create_api_client


def read_rows(path):
    with path.open(encoding="utf-8-sig", newline="") as stream:
        return list(csv.DictReader(stream))


@pytest.mark.slow
def test_production_pack_across_projects(world, pack_builder, tmp_path):
    world.deployed()
    team, outsider = Team(roles=[("ann", "security")]), factories.person("zoe")
    tested = team.build("zoe")
    relabeled = team.build("zoe", digest=tested.digest, report=None)
    clean = team.ship(team.request(relabeled))
    unknown = team.ship(team.request(team.build("stranger@elsewhere.example")))
    waived = team.request(team.build("ben", report=FAILED))
    team.waive(waived, by=team.ann)
    team.ship(team.refresh(waived))
    pending = world.request(environment=world.production)
    with transaction.atomic():
        open_finding(
            team.production,
            KIND.name,
            place="api",
            sentence="The image was replaced.",
            severity="high",
            facts={},
        )
    changes = [clean, unknown, waived, pending]

    pack = pack_builder.pack(
        team.admin, tier="production", control="soc2/CC8.1", mode=PackMode.FULL
    )
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    scope = json.loads((folder / "scope.json").read_bytes())
    assert scope["change_requests"] == [row.number for row in changes]
    assert {path.name for path in folder.glob("samples/*")} == {row.label for row in changes}
    marked = [path.name for path in folder.rglob("*.csv") if path.read_bytes().startswith(BOM_UTF8)]
    assert marked == ["change_report.csv"]
    report = read_rows(folder / "change_report.csv")
    assert [(row["change_request"], row["exceptions"]) for row in report[:4]] == [
        ("", "outside_change"),
        (waived.label, "waiver"),
        (unknown.label, ""),
        (clean.label, ""),
    ]
    assert [row["kind"] for row in report[4:]] == ["not_watched"] * 2
    assert "stranger" not in str(report)
    assert find_packs_mentioning(outsider.pseudonym) == [pack.pk]
    for change, line in ((unknown, "Independent    yes"), (pending, "Tests          passed")):
        assert line in (folder / f"samples/{change.label}/summary.txt").read_text()
    checked = read_rows(folder / "population/check-tried-before-production.csv")
    assert {(row["holds"], bool(row["why"])) for row in checked} == {("N", True)}
    [used] = read_rows(folder / "population/check-exceptions-used.csv")
    assert (used["holds"], used["why"], "was waived" in used["details"]) == ("Y", "", True)
    assert join_references(folder) >= {
        "change_report.finding",
        "change_requests.approved_by",
        "check-tests-passed.change_request",
        "evidence.about",
        "gate_results.evidence",
        "gate_results.waiver",
        "release_items.artifact_version_id",
    }
    status, output = run_verifier(folder)
    assert status == 0, output
    assert "The 4 listed changes include every change in the log" in output
    assert_released_verifier_accepts(folder)


def test_full_mode_detects_changes_left_out_with_all_their_entries(
    world, pack_builder, tmp_path, settings
):
    admin = factories.admin()
    before = world.deployed()
    update_environment(world.staging, tier="development", by=admin)
    after = world.request()
    pack = pack_builder.pack(admin, tier="testing", mode=PackMode.FULL)
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    assert run_verifier(folder)[0] == 0
    assert_released_verifier_accepts(folder)

    originals = {name: (folder / name).read_text() for name in ("scope.json", "ipe_statement.json")}
    for tier, omitted in (("staging", [before]), ("development", [before, after])):
        for name, text in originals.items():
            (folder / name).write_text(text.replace('"testing"', f'"{tier}"'))
        resign_manifest(folder, load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
        assert [
            line for line in run_verifier(folder)[1].split("\n") if line.startswith("wrong")
        ] == [
            f"wrong scope list: {row.label} belongs to the tier but is missing from scope.json."
            for row in omitted
        ]


@pytest.mark.django_db
def test_form_includes_the_last_day_and_the_api_excludes_it(client):
    admin, query = factories.admin(), {"tier": "production", "since": "2026-03-01"}
    client.force_login(admin)
    form = client.get("/audit/packs/", {**query, "until": "2026-03-31", "project": ""}).context[
        "form"
    ]
    client.post("/audit/packs/", {field.name: field.value() or "" for field in form})
    api, url = create_api_client(admin), "/api/v1/audit/packs/"
    api.post(url, {**query, "until": "2026-04-01"}, format="json")
    first, second = Pack.objects.all()
    assert first.scope == second.scope
    assert (first.scope["tier"], first.scope["until"][:16]) == ("production", "2026-04-01T00:00")
    for invalid in ({"tier": "prod"}, {"change_requests": [1]}):
        assert api.post(url, query | invalid, format="json").status_code == 400
