"""Building evidence packs: contents, verification, reproducibility and failures."""

import io
import json
import zipfile
from datetime import UTC, datetime, timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from assurance.change_facts.models import ChangeFacts
from assurance.packs import build as building
from assurance.packs.assembly import PackAssembler
from assurance.packs.build import build_evidence_pack, claim_pack
from assurance.packs.errors import PackRequestError
from assurance.packs.models import Pack
from assurance.packs.progress import BuildProgress
from assurance.packs.request import request_pack
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import open_snapshot
from audit.models import Event
from audit.recording.record import record
from audit.tlog.keys import SignatureType, SigningKey
from audit.verify import gatehouse_verify as verifier
from catalog.actions.end_membership import end_membership
from catalog.actions.update_environment import update_environment
from catalog.derived.maintenance import refresh_derived_tables
from catalog.models import get_system_user
from common.leases import LeaseLost
from deployments.audit_events import DeploymentEvent
from releases.actions.withdraw import withdraw
from releases.audit_events import ReleaseEvent
from tests import factories
from tests.assurance.change_report.report import run_check
from tests.assurance.packs.pack_builder import (
    add_timestamp,
    extract_pack,
    read_pack_zip,
    run_verifier,
)
from tests.support.audit_log import connected
from tests.support.trigger_bypass import disable_triggers


def read_rows(folder, name):
    return list(verifier.read_csv_rows(verifier.FolderSource(str(folder)), name))


def test_pack_verifies_as_zip_and_as_folder(sample_pack, folder, tmp_path):
    path = tmp_path / "pack.zip"
    path.write_bytes(sample_pack.data)
    for location in (path, folder):
        status, output = run_verifier(location, "--log-key", sample_pack.vkey)
        assert status == verifier.VERIFIED, output
    assert "3 rows match the entries" in output
    assert "The 1 deployments in the entries match the list" in output


def test_full_pack_lets_verifier_rebuild_population(full_pack, tmp_path):
    status, output = run_verifier(
        extract_pack(full_pack.data, tmp_path / "pack"), "--log-key", full_pack.vkey
    )
    assert status == verifier.VERIFIED, output
    assert "has the same 3 changes" in output
    assert "limit whole log" not in output


def test_zip_members_are_sorted_with_fixed_timestamps(sample_pack):
    with zipfile.ZipFile(io.BytesIO(sample_pack.data)) as archive:
        assert archive.testzip() is None
        names = archive.namelist()
        assert names == sorted(names)
        assert {member.date_time for member in archive.infolist()} == {(1980, 1, 1, 0, 0, 0)}


def test_pack_contains_expected_files(folder):
    for name in (
        "README.txt", "report.pdf", "index.html", "MANIFEST.sha256", "MANIFEST.sha256.sig",
        "allowed_signers", "log.vkey", "log.pem", "policy.tlog", "scope.json", "ipe_statement.json",
        "population/change_requests.csv", "population/approvals.csv", "population/deployments.csv",
        "population/releases.csv", "population/evidence.csv", "population/memberships.csv",
        "population/access_reviews.csv", "population/failed_or_denied.csv",
        "population/deployments_without_approval.csv", "population/approvals_without_deployment.csv",
        "population/model_findings.csv", "population/columns.csv", "population/reconciliation.csv",
        "samples/CR-1/timeline.csv",
        "samples/CR-1/events.jsonl", "samples/CR-1/disclosures.json", "samples/CR-1/summary.txt",
        "log/checkpoint", "log/checkpoint.body", "log/checkpoint.sig", "formats/events.jsonl",
        "formats/events.csv", "formats/ocsf.jsonl", "formats/oscal-assessment-results.json",
        "formats/cyclonedx-attestations.json", "formats/approvals.intoto.jsonl",
    ):  # fmt: skip
        assert (folder / name).is_file(), name
    assert list((folder / "samples/CR-1/attachments").iterdir())


def test_every_csv_column_is_documented(folder):
    explained = {}
    for row in read_rows(folder, "population/columns.csv"):
        explained.setdefault(row["file"], []).append(row["column"])
        assert row["meaning"], row
    for path in folder.rglob("*.csv"):
        name = path.relative_to(folder).as_posix()
        header = path.read_text("utf-8-sig").splitlines()[0].split(",")
        if name.startswith("samples/"):
            name = "samples/*/timeline.csv"
        assert explained.get(name) == header, name


def test_undeployed_approved_changes_are_listed_with_their_state(world, pack_builder, tmp_path):
    world.deployed()
    waiting, withdrawn = world.approve(world.request()), world.approve(world.request())
    withdraw(withdrawn.number, comment="Not now.", by=world.priya)
    folder = extract_pack(
        read_pack_zip(pack_builder.pack(world.audrey, project="payments")), tmp_path / "pack"
    )
    listed = read_rows(folder, "population/approvals_without_deployment.csv")
    assert [
        (row["change_request"], row["state"], row["may_still_be_deployed"]) for row in listed
    ] == [(waiting.label, "queued", "Y"), (withdrawn.label, "withdrawn", "N")]
    assert all(row["rules_met_at"] for row in listed)
    assert read_rows(folder, "population/deployments_without_approval.csv") == []
    compared = {row["check"]: row for row in read_rows(folder, "population/reconciliation.csv")}
    [row] = [row for check, row in compared.items() if check.startswith("Approved changes without")]
    assert (row["expected"], row["result"]) == ("2", "equal")


def test_deployment_without_approval_is_listed_and_counted(world, pack_builder, tmp_path):
    change = world.deployed()
    with transaction.atomic():
        record(ReleaseEvent.CHECKING, subject=change, by=get_system_user(), why="a trial")
        duplicate = change.deployments.get()
        duplicate.pk, duplicate.started_at = None, timezone.now()
        duplicate.save(force_insert=True)
        record(
            DeploymentEvent.STARTED, subject=duplicate, by=get_system_user(), worker="celery@two"
        )
    folder = extract_pack(
        read_pack_zip(pack_builder.pack(world.audrey, project="payments")), tmp_path / "pack"
    )
    [row] = read_rows(folder, "population/deployments_without_approval.csv")
    assert (row["deployment"], row["change_request"]) == (str(duplicate.pk), change.label)
    compared = {row["check"]: row for row in read_rows(folder, "population/reconciliation.csv")}
    row = compared["Deployments started before all approval rules were met: none expected"]
    assert (row["actual"], row["result"]) == ("1", "different")
    status, output = run_verifier(folder)
    assert status == verifier.FAILED, output


def test_build_is_reproducible(world, pack_builder, authority, settings, tmp_path):
    settings.PACK_SCRATCH = str(tmp_path)
    world.deployed()
    add_timestamp(pack_builder.seal(), authority)
    pack = claim_pack(pack_builder.request(world.audrey, project="payments").pk, worker="one")
    key = building.load_and_announce_pack_key()
    builds = []
    for _ in range(2):
        out = io.BytesIO()
        with open_snapshot() as snapshot:
            PackAssembler(pack, snapshot, key, BuildProgress(pack)).write(out)
        builds.append(out.getvalue())
        # A timestamp added between the builds must not change the pack.
        add_timestamp(pack_builder.seal(), authority)
    assert builds[0] == builds[1]


def test_build_waits_for_required_witnesses(world, pack_builder, settings, tmp_path):
    witness = SigningKey.generate("witness.example", SignatureType.ED25519_COSIGNATURE)
    policy = tmp_path / "policy"
    policy.write_text(
        f"log {pack_builder.vkey}\nwitness w {witness.verifier} http://127.0.0.1:9\nquorum w\n"
    )
    settings.WITNESS_POLICY_FILE = str(policy)
    pack = pack_builder.request(world.audrey, project="payments")
    waiting = building.build_evidence_pack(pack.pk, worker="celery@one")
    assert (waiting.state, "have not cosigned a checkpoint" in waiting.reason) == ("waiting", True)
    world.request()  # The log grows, and the next checkpoint is cosigned.
    pack_builder.seal(witness, at=1_790_000_000)
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_quorum SELECT max(id) FROM audit_checkpoint")
    built = building.build_evidence_pack(pack.pk, worker="celery@one")
    assert built.state == "ready", built.reason
    status, output = run_verifier(
        extract_pack(read_pack_zip(built), tmp_path / "pack"), "--policy", policy
    )
    assert status == verifier.VERIFIED, output


def test_request_build_and_signing_key_are_audited(world, pack_builder):
    pack = pack_builder.pack(world.audrey, project="payments")
    event_data = {
        event.type: event.facts["data"]
        for event in Event.objects.filter(type__startswith="audit.").order_by("pk")
    }
    assert event_data["audit.pack_requested"]["asked"]["project"] == "payments"
    assert event_data["audit.pack_built"]["sha256"] == pack.sha256
    assert event_data["audit.pack_built"]["manifest_sha256"] == pack.manifest_sha256
    assert event_data["audit.pack_key_announced"]["public_key"].startswith("ssh-ed25519 ")
    pack_builder.pack(world.audrey, project="payments")
    assert Event.objects.filter(type="audit.pack_key_announced").count() == 1


def test_environment_scope_includes_only_its_changes(world, pack_builder, tmp_path):
    done = world.deployed()
    world.request(done.release, world.production)
    pack = pack_builder.pack(world.audrey, project="payments", environment="staging")
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    listed = read_rows(folder, "population/change_requests.csv")
    assert [row["change_request"] for row in listed] == [f"CR-{done.number}"]
    status, output = run_verifier(folder)
    assert status == verifier.VERIFIED, output


def test_change_request_scope_includes_only_those_changes(world, pack_builder, tmp_path):
    first, second, _ = world.request(), world.request(), world.request()
    pack = pack_builder.pack(
        world.audrey,
        project="payments",
        change_requests=(second.number, first.number),
        sampled=(first.number,),
    )
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    listed = [row["change_request"] for row in read_rows(folder, "population/change_requests.csv")]
    assert listed == [f"CR-{first.number}", f"CR-{second.number}"]
    assert [path.name for path in (folder / "samples").iterdir()] == [f"CR-{first.number}"]
    status, output = run_verifier(folder)
    assert status == verifier.VERIFIED, output


@pytest.mark.slow
def test_period_includes_changes_with_activity_in_it(world, pack_builder, tmp_path):
    early = world.request()
    between = timezone.now()
    world.approve(early, "tom")
    later = timezone.now()
    world.request()
    for since, until, expected in (
        (None, between, {"CR-1"}),
        (between, later, {"CR-1"}),
        (later, None, {"CR-2"}),
        (None, None, {"CR-1", "CR-2"}),
    ):
        pack = pack_builder.pack(world.audrey, project="payments", since=since, until=until)
        folder = extract_pack(read_pack_zip(pack), tmp_path / f"pack-{pack.pk}")
        listed = {
            row["change_request"] for row in read_rows(folder, "population/change_requests.csv")
        }
        assert listed == expected
        status, output = run_verifier(folder)
        assert status == verifier.VERIFIED, output


def test_empty_pack_verifies(world, pack_builder, tmp_path):
    long_ago = datetime(2001, 1, 1, tzinfo=UTC)
    pack = pack_builder.pack(
        world.audrey, project="payments", since=long_ago, until=long_ago + timedelta(1)
    )
    status, output = run_verifier(extract_pack(read_pack_zip(pack), tmp_path / "pack"))
    assert status == verifier.VERIFIED, output
    assert "0 rows match the entries" in output


def test_project_pack_contains_no_data_from_other_projects(world, pack_builder, tmp_path):
    factories.staffed_project("lending")
    world.request()
    pack = pack_builder.pack(world.audrey, project="payments")
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    for path in folder.rglob("*"):
        assert not path.is_file() or b"lending" not in path.read_bytes(), path


def test_pack_of_all_projects_verifies(world, pack_builder, tmp_path):
    world.deployed()
    pack = pack_builder.pack(factories.admin())
    status, output = run_verifier(extract_pack(read_pack_zip(pack), tmp_path / "pack"))
    assert status == verifier.VERIFIED, output


def test_events_after_checkpoint_are_reported_as_unverifiable(world, pack_builder, tmp_path):
    change = world.request()
    pack = pack_builder.request(world.audrey, project="payments")
    world.approve(change, "tom")
    build_evidence_pack(pack.pk, worker="one")
    pack.refresh_from_db()
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    [row] = read_rows(folder, "population/change_requests.csv")
    assert int(row["unsealed_events"]) == 1
    status, output = run_verifier(folder)
    assert status == verifier.VERIFIED, output
    assert "limit change requests: 1 change requests changed after the checkpoint" in output


def test_tier_change_after_checkpoint_does_not_invalidate_pack(world, pack_builder, tmp_path):
    world.deployed()
    waiting = pack_builder.request(world.audrey, project="payments")
    update_environment(world.staging, tier="development", by=factories.admin())
    pack = build_evidence_pack(waiting.pk, worker="celery@one")
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    [row] = read_rows(folder, "population/change_requests.csv")
    assert row["tier"] == "staging"
    status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output


def test_samples_disclose_names_but_not_ip_addresses(folder):
    disclosed = json.loads((folder / "samples/CR-1/disclosures.json").read_bytes())
    fields = {field for values in disclosed.values() for field in values}
    assert {"actor", "reason", "comment"} <= fields
    assert "address" not in fields
    assert b"Priya Raman" in (folder / "samples/CR-1/timeline.csv").read_bytes()
    assert b"Priya Raman" not in (folder / "formats/events.jsonl").read_bytes()


# Waiting and failed builds


def test_build_waits_for_checkpoint_covering_request(world, pack_builder):
    pack = request_pack(PackScope(project="payments"), by=world.audrey)
    waiting = build_evidence_pack(pack.pk, worker="one")
    assert waiting.state == "waiting"
    assert "No signed checkpoint covers" in waiting.reason
    pack_builder.seal()
    assert build_evidence_pack(pack.pk, worker="one").state == "ready"


def test_waiting_build_times_out(world, pack_builder):
    pack = request_pack(PackScope(project="payments"), by=world.audrey)
    Pack.objects.filter(pk=pack.pk).update(created_at=timezone.now() - timedelta(minutes=11))
    assert build_evidence_pack(pack.pk, worker="one").state == "failed"
    assert Event.objects.get(type="audit.pack_failed").facts["outcome"] == "failure"


def execute_as_superuser(table, statement, *values):
    """Run SQL as a database superuser with the table's triggers disabled."""
    with connected("postgres") as connection, disable_triggers(connection, table):
        connection.execute(statement, values)


def test_build_fails_when_entry_was_modified(world, pack_builder):
    change = world.request()
    pack = pack_builder.request(world.audrey, project="payments")
    execute_as_superuser(
        "audit_event",
        "UPDATE audit_event SET entry = convert_to(replace(convert_from(entry, 'UTF8'),"
        " 'person', 'nobody'), 'UTF8') WHERE stream = %s AND stream_seq = 1",
        f"change-request/{change.number}",
    )
    failed = build_evidence_pack(pack.pk, worker="one")
    assert failed.state == "failed"
    assert "no longer matches its leaf hash" in failed.reason


def test_build_fails_when_leaves_were_modified(world, pack_builder):
    pack = pack_builder.request(world.audrey, project="payments")
    execute_as_superuser(
        "audit_leaf", "UPDATE audit_leaf SET leaf_hash = sha256('x') WHERE idx = 3"
    )
    failed = build_evidence_pack(pack.pk, worker="one")
    assert failed.state == "failed"
    assert "do not match the root signed" in failed.reason


def test_build_fails_when_requester_lost_permission(world, pack_builder):
    pack = pack_builder.request(world.audrey, project="payments")

    membership = world.audrey.memberships.get(project=world.project)
    end_membership(membership, by=factories.admin())
    failed = build_evidence_pack(pack.pk, worker="one")
    assert failed.state == "failed"
    assert "You do not have permission to read the audit log." in failed.reason


def test_build_fails_when_sample_is_out_of_scope(world, pack_builder):
    pack = pack_builder.request(world.audrey, project="payments", sampled=(99,))
    assert "Cannot sample CR-99" in build_evidence_pack(pack.pk, worker="one").reason


def test_only_one_worker_can_claim_a_pack(world, pack_builder):
    pack = pack_builder.request(world.audrey, project="payments")
    assert claim_pack(pack.pk, worker="one") is not None
    assert claim_pack(pack.pk, worker="two") is None
    assert build_evidence_pack(pack.pk, worker="two") is None


def test_expired_lease_is_taken_over_and_old_worker_stops(world, pack_builder):
    pack = pack_builder.request(world.audrey, project="payments")
    stalled = claim_pack(pack.pk, worker="one")
    Pack.objects.filter(pk=pack.pk).update(lease_until=timezone.now())
    assert build_evidence_pack(pack.pk, worker="two").state == "ready"
    with pytest.raises(LeaseLost):
        BuildProgress(stalled).step("Go on", 1)


def test_build_records_progress_steps(world, pack_builder):
    pack = pack_builder.pack(world.audrey, project="payments")
    titles = [step["title"] for step in pack.steps] or [
        step["title"] for step in Pack.objects.get(pk=pack.pk).steps
    ]
    assert titles[0] == "Find entries"
    assert titles[-1] == "Sign and package"
    assert all(step["done"] == step["total"] for step in Pack.objects.get(pk=pack.pk).steps)


# Packs for a control


def test_control_pack_ignores_stored_outcomes(world, pack_builder):
    world.deployed()
    refresh_derived_tables()
    ChangeFacts.objects.update(outcomes=b"")
    assert run_check("approved-before-deployment").cases == 0, "the page trusts the falsified row"
    pack = pack_builder.pack(world.audrey, project="payments", control="soc2/CC8.1")
    with zipfile.ZipFile(io.BytesIO(read_pack_zip(pack))) as archive:
        checks = json.loads(archive.read("control.json"))["checks"]
    assert {row["name"]: row["cases"] for row in checks}["approved-before-deployment"] == 1


def test_control_pack_lists_cases_of_each_check(world, pack_builder):
    change = world.deployed()
    pack = pack_builder.pack(world.audrey, project="payments", control="soc2/CC8.1")
    with zipfile.ZipFile(io.BytesIO(read_pack_zip(pack))) as archive:
        names = set(archive.namelist())
        control = json.loads(archive.read("control.json"))
        listed = archive.read("population/check-approved-before-deployment.csv").decode()
        statement = json.loads(archive.read("ipe_statement.json"))
    assert (control["control"], control["framework"]) == ("soc2/CC8.1", "SOC 2")
    assert control["checks"][1]["cases"] == 1
    assert f"CR-{change.number}" in listed
    # Global checks are listed only for users who can read the whole log.
    assert "population/check-log-verified.csv" not in names
    assert "log-verified" in {item["name"] for item in control["checks"]}
    assert any("CHECK" in item["path"].upper() and item["sql"] for item in statement["files"])


def test_pack_for_unknown_control_is_rejected(world):
    with pytest.raises(PackRequestError, match="control does not exist"):
        request_pack(PackScope(project="payments", control="soc2/CC99"), by=world.audrey)
