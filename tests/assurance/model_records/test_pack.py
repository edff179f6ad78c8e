"""An evidence pack with the record of one model."""

import json
from pathlib import Path

import pytest

from assurance.packs.erasure import find_packs_mentioning
from assurance.packs.errors import PackPermissionDenied, PackRequestError
from assurance.packs.models import Pack
from assurance.packs.request import request_pack
from assurance.packs.scope import PackMode, PackScope
from assurance.packs.signing_key import load_or_create_pack_key
from audit.verify import gatehouse_verify as verifier
from catalog.actions.deactivate_user import deactivate_user
from models_registry.actions.vouch import vouch_for_version
from models_registry.models import EarlierMetrics
from releases.actions.validator_findings import raise_finding
from releases.models import ValidationDocument
from tests import factories
from tests.assurance.model_records.scenario import (
    NAME,
    sign_in,
)
from tests.assurance.packs.pack_builder import (
    assert_released_verifier_accepts,
    extract_pack,
    join_references,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)
from tests.assurance.packs.test_validations import read_list
from tests.deployments.executors.gitops.scenario import turn, use_repository
from tests.factories import person
from tests.models_registry.inventory.helpers import save
from tests.releases.validation.helpers import REPORT, validate
from tests.support.fake_forge import FakeForge
from tests.support.plots import store_plot


def export(pack_builder, folder, name=NAME):
    pack = pack_builder.pack(person("audrey"), project="payments", model=name)
    return pack, extract_pack(read_pack_zip(pack), folder / "pack")


def read_all(folder):
    return b"".join(path.read_bytes() for path in folder.rglob("*") if path.is_file())


@pytest.mark.django_db(transaction=True)
def test_record_is_complete_isolated_and_verifiable(bank, pack_builder, tmp_path, settings):
    factories.version(
        factories.project("hidden-project"), bank.record.artifact.name, "hidden-1", kind="model"
    )
    validate(save(bank.project, "hidden-model", risk_tier="low"), by=person("viktor"))
    bank.deploy_governed()
    bank.upload("metrics", {"accuracy": 0.91, "environment": "production"})
    earlier = [{"key": "accuracy", "value": 0.476, "step": 0, "at": 1, "dataset": "holdout"}]
    EarlierMetrics.objects.create(
        version=bank.model_project.version(NAME), metrics=earlier, parameters={"max_depth": "3"}
    )
    store_plot(bank.model_project.version(NAME))
    bank.move(2)
    bank.poll()
    vouch_for_version(bank.model_project.version(NAME), by=person("tom"))

    pack, folder = export(pack_builder, tmp_path)
    first = json.loads((folder / "model/versions.jsonl").read_bytes().splitlines()[-1])
    assert first["trainer_name"] == "client-reported"
    assert (first["validation"], first["card_reviewed"]) == ("validated", True)
    assert person("tom").pseudonym in str(first["trained_or_registered_by"])
    deployed = json.loads((folder / "model/deployments.jsonl").read_bytes().splitlines()[0])
    assert (deployed["validation"], deployed["card_reviewed"]) == ("validated", True)
    assert [row["pseudonym"] for row in first["vouched_for_by"]] == [person("tom").pseudonym]
    assert [path.name for path in folder.glob("model/*.jsonl") if not path.read_bytes()] == []
    assert json.loads((folder / "model/replaced_metrics.jsonl").read_bytes())["value"] == 0.476
    [finding] = read_list(tmp_path, "model_findings")
    assert (finding["model"], finding["model_version"], finding["severity"]) == (
        NAME,
        "2",
        "critical",
    )
    unwatched = {row["environment"] for row in read_list(tmp_path, "unwatched_periods")}
    assert "staging" in unwatched
    assert (folder / "change_report.csv").read_text().count("not_watched") == len(unwatched)
    assert not any(text in read_all(folder) for text in (b"hidden-p", b"hidden-1", b"hidden-m"))
    assert b'"anna"' not in read_all(folder / "model")
    assert find_packs_mentioning(person("tom").pseudonym) == [pack.pk]
    status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output

    assert_released_verifier_accepts(folder)
    assert "validations.validated_by" in join_references(folder)
    assert "A change of the model that was omitted with all its entries cannot be" in output
    scope = json.loads((folder / "scope.json").read_bytes())
    number = scope["change_requests"].pop()
    (folder / "scope.json").write_text(json.dumps(scope))
    assert f"CR-{number} belongs to the model but is missing" in run_verifier(folder)[1]

    [report] = folder.glob("model/validation_reports/*.pdf")
    assert report.read_bytes() == REPORT
    report.write_bytes(b"Another report")
    resign_manifest(folder, load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
    assert "belongs to no validation" in run_verifier(folder, "--log-key", pack_builder.vkey)[1]


@pytest.mark.slow
@pytest.mark.django_db(transaction=True)
def test_full_mode_proves_the_list_of_changes(bank, pack_builder, tmp_path, settings):
    own = bank.submit().number
    other = bank.scenario.submit(factories.version(bank.project, "other")).number
    copy = factories.version(bank.project, "copy", kind="model", digest=bank.version(2).digest)
    bank.scenario.submit(copy)
    pack = pack_builder.pack(factories.admin(), project="payments", model=NAME, mode=PackMode.FULL)
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    status, output = run_verifier(folder)
    assert status == verifier.VERIFIED, output
    assert "The 1 listed changes include every change in the log whose release has" in output
    assert "For 1 entries, the log does not show whether they concern the model" in output
    assert_released_verifier_accepts(folder)

    # As a pack about the other artifact, it lacks a change and all its entries.
    for name in ("scope.json", "ipe_statement.json"):
        document = json.loads((folder / name).read_bytes())
        (document if name == "scope.json" else document["scope"])["artifact"] = "other"
        (folder / name).write_text(json.dumps(document))
    resign_manifest(folder, load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
    assert [line for line in run_verifier(folder)[1].split("\n") if line.startswith("wrong")] == [
        f"wrong scope list: The log shows no version of the model in CR-{own}.",
        f"wrong scope list: CR-{other} belongs to the model but is missing from scope.json.",
    ]


@pytest.mark.django_db(transaction=True)
def test_vendor_model_with_a_lost_report(bank, pack_builder, tmp_path):
    name = "#信用 *score* 🙂"
    symbols = "".join(map(chr, (*range(0xA0, 0x500), *range(0x1E00, 0x2300))))
    validate(save(bank.project, name, risk_tier="low"), by=person("viktor"), summary=symbols)
    ValidationDocument.objects.update(sha256="0" * 64)
    pack, folder = export(pack_builder, tmp_path, name)
    assert pack.omitted_attachments == {"missing": 1}
    assert json.loads((folder / "scope.json").read_bytes())["change_requests"] == []
    assert "1 attachment is missing" in run_verifier(folder, "--log-key", pack_builder.vkey)[1]


def test_page_form_and_api_request_the_record(bank):
    client, scope = sign_in(), {"project": "payments", "model": NAME}
    assert "Export record" in client.get(bank.record.get_absolute_url()).text
    assert f'value="{NAME}"' in client.get("/audit/packs/", scope).text
    client.post("/audit/packs/", {**scope, "samples": 25})
    headers = {"Authorization": f"Bearer {factories.token(person('audrey'))}"}
    client.post("/api/v1/audit/packs/", scope, content_type="application/json", headers=headers)
    assert [pack.scope["inventory_model"] for pack in Pack.objects.all()] == [bank.record.pk] * 2


def test_invalid_scopes_are_rejected(bank):
    scope = {"project": "payments", "model": NAME}
    invalid = {"project": None, "model": "unknown", "environment": "staging"}
    for name, value in invalid.items():
        with pytest.raises(PackRequestError) as error:
            request_pack(PackScope(**{**scope, name: value}), by=factories.admin())
        assert error.value.field == name
    with pytest.raises(PackPermissionDenied):
        request_pack(PackScope(**scope), by=person("olga"))


@pytest.mark.django_db(transaction=True)
def test_erasure_removes_the_pack_and_the_next_one_has_no_name(
    bank, pack_builder, erased, tmp_path
):
    rashid, texts = person("rashid"), (b"Rashid", b"In my opinion")
    validate(bank.record, by=rashid, summary="In my opinion, it is sound.")
    raise_finding(bank.record, description="In my opinion, slow.", severity="low", by=rashid)
    pack, before = export(pack_builder, tmp_path / "before")
    assert all(text in read_all(before) for text in texts)
    erased(deactivate_user(rashid, by=factories.admin()))
    assert Pack.objects.get(pk=pack.pk).removed_at
    _, after = export(pack_builder, tmp_path / "after")
    assert not any(text in read_all(after) for text in texts)
    assert run_verifier(after, "--log-key", pack_builder.vkey)[0] == verifier.VERIFIED


@pytest.mark.django_db(transaction=True)
def test_version_that_the_target_left_out_is_not_applied(bank, pack_builder, tmp_path):
    with FakeForge(tmp_path) as forge:
        use_repository(bank.scenario, forge.url)
        assert (
            turn(bank.scenario.request(bank.scenario.version(), bank.version(1))).state
            == "succeeded"
        )

    _, folder = export(pack_builder, tmp_path)

    for name in ("change_requests", "deployments"):
        assert json.loads((folder / f"model/{name}.jsonl").read_bytes())["state"] == "not applied"
    assert [row["not_applied"] for row in read_list(tmp_path, "deployments")] == [f"{NAME} 1"]
    assert f"Not applied: {NAME} 1." in (folder / "change_report.csv").read_text()
