"""An erasure needs two users, leaves no readable personal data, and keeps all proofs valid."""

import io
import json
import subprocess
import zipfile
from datetime import timedelta
from pathlib import Path

import pytest
from django.conf import settings as django_settings
from django.core.files.storage import storages
from django.db import IntegrityError, connection, transaction
from django.utils import timezone

from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.pause import pause_destination
from assurance.packs import build as building
from assurance.packs.build import build_evidence_pack
from assurance.packs.download import download_pack
from assurance.packs.errors import PackNotReady
from assurance.packs.models import Pack
from assurance.packs.signing_key import load_or_create_pack_key
from assurance.privacy import erasure_receipts as receipts
from assurance.privacy.erasure_receipts import issue_erasure_receipt
from assurance.reconciliation import reconcile
from audit.integrity.verification import verify_log
from audit.models import Disclosure, Event, SubjectKey
from audit.privacy.disclosures import get_disclosed_values
from audit.privacy.models import Erasure
from audit.reading.descriptions import attach_descriptions
from audit.streaming.models import Destination
from audit.streaming.spec import DestinationSpec
from catalog.actions.add_identity import add_identity
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.erase_user import erase_user, repeat_erasures_after_restore
from catalog.actions.issue_token import issue_token
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.record_sign_in import record_failed_sign_in
from catalog.actions.request_erasure import request_erasure
from catalog.errors import InvalidState
from catalog.models import ApiToken, ArtifactVersion, Identity, User
from releases.models import Approval, ChangeRequest
from tests import factories
from tests.assurance.packs.pack_builder import (
    extract_pack,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)

pytestmark = pytest.mark.django_db(transaction=True)


def in_30_days():
    return timezone.now() + timedelta(days=30)


def descriptions():
    return [event.sentence for event in attach_descriptions(Event.objects.order_by("pk"))]


def dump_all_rows():
    """Return every row in the database as text, with its table name."""
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT table_name FROM information_schema.tables"
            " WHERE table_schema = 'public' AND table_type = 'BASE TABLE'"
        )
        tables = [name for (name,) in cursor.fetchall()]
        rows = []
        for table in tables:
            cursor.execute(f'SELECT t::text FROM "{table}" t')  # noqa: S608 -- names of tables
            rows += [(table, row) for (row,) in cursor.fetchall()]
    return rows


class TestErasedData:
    def test_name_is_removed_from_every_table(self, world, erased):
        tom = world.tom
        User.objects.filter(pk=tom.pk).update(
            full_name="Tomasz Beckerle", email="tomasz@example.org"
        )
        tom.refresh_from_db()
        add_identity(tom, kind="scm_login", value="tbeckerle", by=factories.admin())
        world.version("model", authors=[{"name": "Tomasz Beckerle", "email": "tomasz@example.org"}])
        world.request()
        world.deployed()
        issue_token(tom, name="laptop of Tomasz", scopes=["read"], expires_at=in_30_days(), by=tom)
        erased(tom)
        matches = [
            (table, row)
            for table, row in dump_all_rows()
            if any(word in row for word in ("Beckerle", "tbeckerle", "tomasz@", "Tomasz"))
        ]
        assert matches == []

    def test_account_is_pseudonymized_and_disabled(self, world, erased):
        pseudonym = world.tom.pseudonym
        issue_token(world.tom, name="x", scopes=["read"], expires_at=in_30_days(), by=world.tom)
        erased(world.tom)
        tom = User.objects.get(pseudonym=pseudonym)
        assert (tom.username, tom.display_name, tom.email) == (pseudonym, pseudonym, "")
        assert not tom.is_active
        assert not tom.has_usable_password()
        assert not ApiToken.objects.filter(user=tom, revoked_at=None).exists()
        with pytest.raises(InvalidState, match="was erased"):
            reactivate_user(tom, by=factories.admin())

    def test_session_is_ended(self, world, client, erased):
        client.force_login(world.tom)
        assert client.get("/").status_code == 200
        erased(world.tom)
        assert client.get("/").status_code == 302

    def test_decisions_are_retained_and_free_text_is_erased(self, world, erased):
        deployed = world.deployed()
        rejected = world.reject(world.request(world.release()))
        erased(world.sofia)
        approvals = Approval.objects.filter(person__erased_at__isnull=False)
        assert {approval.change_request_id for approval in approvals} == {deployed.pk, rejected.pk}
        assert {approval.person_name for approval in approvals} == {"(erased)"}
        assert {approval.comment for approval in approvals} <= {"", "(erased)"}
        assert approvals.get(change_request=rejected).decision == "rejected"
        priya = ChangeRequest.objects.get(pk=deployed.pk)
        assert priya.reason == "The spring release."
        erased(world.priya)
        assert ChangeRequest.objects.get(pk=deployed.pk).reason == "(erased)"

    def test_descriptions_show_erased_and_key_is_destroyed(self, world, erased):
        world.deployed()
        sofia = world.sofia.pseudonym
        before = Disclosure.objects.count()
        erasure = erased(world.sofia)
        assert any(description.startswith("(erased) approved") for description in descriptions())
        assert not any("Sofia" in description for description in descriptions())
        assert SubjectKey.objects.get(pk=sofia).wrapped is None
        assert Disclosure.objects.count() >= before
        assert not any(sofia in str(row.sealed) for row in Disclosure.objects.all())
        assert any(
            f"The personal data of {sofia} was erased" in description
            for description in descriptions()
        )
        assert erasure.counts["names under signatures"] == 1

    def test_authorship_is_retained_under_pseudonym(self, world, erased):
        tom = world.tom
        User.objects.filter(pk=tom.pk).update(email="tom@example.com")
        authors = [{"name": "Tom", "email": "Tom@Example.com"}]
        commits = [
            {"id": "a" * 40, "title": "Fix", "authors": authors, "committers": authors},
            {"id": "b" * 40, "title": "Add"},
        ]
        version = world.version("model", authors=authors, commits=commits)
        erased(User.objects.get(pk=tom.pk))
        version = ArtifactVersion.objects.get(pk=version.pk)
        assert version.authors == [{"login": tom.pseudonym}]
        assert version.commit_list.commits == [
            {**commits[0], "authors": version.authors, "committers": version.authors},
            commits[1],
        ]
        assert Identity.objects.get(user=tom).value == tom.pseudonym
        event = Event.objects.get(
            stream=version.audit_stream, type="catalog.artifact_version_registered"
        )
        assert "authors" not in get_disclosed_values([event.pk])[event.pk]
        assert "authors" in event.facts["private"]

    def test_log_and_tables_verify_after_erasure(self, world, erased):
        world.deployed()
        erased(world.sofia)
        erased(world.priya)
        assert verify_log().findings == []
        assert [item.sentence for item in reconcile() if not item.ok] == []

    def test_only_erased_users_pause_reason_is_removed(self, world, erased):
        admin = factories.admin()
        mine, theirs = (
            create_destination(
                DestinationSpec(name=name, kind="file", file_name=f"{name}.jsonl"), by=admin
            )
            for name in ("mine", "theirs")
        )
        User.objects.filter(pk=world.tom.pk).update(is_superuser=True)
        tom = User.objects.get(pk=world.tom.pk)
        pause_destination(mine.pk, why="Tomasz moves house.", by=tom)
        pause_destination(theirs.pk, why="A new cable.", by=admin)
        User.objects.filter(pk=tom.pk).update(is_superuser=False)
        erased(User.objects.get(pk=tom.pk))
        output = Destination.objects.order_by("name").values_list("paused_because", flat=True)
        assert list(output) == ["(erased)", "A new cable."]
        assert Destination.objects.filter(is_paused=True).count() == 2

    def test_new_events_disclose_nothing_about_erased_user(self, world, erased):
        erased(world.tom)
        tom = User.objects.get(erased_at__isnull=False)
        record_failed_sign_in(tom.username)
        event = Event.objects.latest("pk")
        assert "tried" not in get_disclosed_values([event.pk])[event.pk]


class TestReceipts:
    def test_receipt_lists_erased_commitments_and_verifies(
        self, world, erased, tmp_path, pack_builder
    ):
        world.deployed()
        sofia = world.sofia.pseudonym
        erasure = erased(world.sofia)
        path = tmp_path / erasure.file_name
        path.write_bytes(bytes(erasure.receipt))
        status, output = run_verifier(path, "--log-key", pack_builder.vkey)
        assert status == 0, output
        assert "can no longer be opened" in output
        with zipfile.ZipFile(path) as archive:
            receipt = json.loads(archive.read("receipt.json"))
            lines = [json.loads(line) for line in archive.read("commitments.jsonl").splitlines()]
        assert receipt["subject"] == sofia
        assert receipt["commitments"] == len(lines) > 3
        for line in lines:
            event = Event.objects.get(uid=line["event"])
            assert event.facts["private"][line["field"]] == line["commitment"]
            assert line["field"] not in get_disclosed_values([event.pk]).get(event.pk, {})
        assert {line["field"] for line in lines} >= {"actor", "comment", "person"}

    def test_receipt_manifest_verifies_with_openssh(self, world, erased, tmp_path):
        erasure = erased(world.tom)
        with zipfile.ZipFile(io.BytesIO(bytes(erasure.receipt))) as archive:
            archive.extractall(tmp_path)
        verify = (
            "ssh-keygen -Y verify -f allowed_signers -I log.example/gatehouse -n gatehouse-pack"
        )
        for command, stdin in (
            ("sha256sum --check --quiet MANIFEST.sha256", b""),
            (f"{verify} -s MANIFEST.sha256.sig", (tmp_path / "MANIFEST.sha256").read_bytes()),
        ):
            result = subprocess.run(
                command.split(), check=False, cwd=tmp_path, capture_output=True, input=stdin
            )
            assert result.returncode == 0, result.stderr

    @pytest.mark.parametrize(
        ("member", "old", "new"),
        [
            ("receipt.json", b'"basis": "withdrawn"', b'"basis": "objected"'),
            ("commitments.jsonl", b'"field":"person"', b'"field":"nobody"'),
            ("entry.json", b'"basis":"withdrawn"', b'"basis":"objection"'),
        ],
        ids=["receipt", "commitments", "entry"],
    )
    def test_edited_receipt_fails_verification(
        self, world, erased, tmp_path, pack_builder, member, old, new, settings
    ):

        erasure = erased(world.tom)
        folder = extract_pack(bytes(erasure.receipt), tmp_path / "receipt")
        content = (folder / member).read_bytes()
        assert old in content
        (folder / member).write_bytes(content.replace(old, new))
        status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
        assert status == 1, output
        # Signing the edited receipt with the real pack key does not help.
        resign_manifest(folder, load_or_create_pack_key(Path(django_settings.PACK_KEY_FILE)))
        status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
        assert status == 1, output


class TestPacks:
    @pytest.mark.slow
    def test_packs_from_before_and_after_erasure_verify(
        self, world, pack_builder, erased, tmp_path
    ):
        world.deployed()
        world.reject(world.request(world.release()))
        before = tmp_path / "before.zip"
        before.write_bytes(
            read_pack_zip(pack_builder.pack(world.audrey, project="payments", samples=5))
        )
        assert b"Sofia" in b"".join(members(before))
        erased(world.sofia)
        erased(world.priya)
        after = tmp_path / "after.zip"
        after.write_bytes(
            read_pack_zip(pack_builder.pack(world.audrey, project="payments", samples=5))
        )
        for pack in (before, after):
            status, output = run_verifier(pack, "--log-key", pack_builder.vkey)
            assert status == 0, output
        assert "names and texts were erased or withheld" in output
        assert not any(name in b"".join(members(after)) for name in (b"Sofia", b"Priya Raman"))

    def test_stored_packs_naming_user_are_removed_and_listed_in_receipt(
        self, world, pack_builder, erased
    ):
        world.deployed()
        pack = pack_builder.pack(world.audrey, project="payments", samples=5)
        download_pack(pack, by=world.audrey).close()
        erasure = erased(world.sofia)
        assert erasure.packs == [pack.pk]
        assert not storages["packs"].exists(pack.stored_name)
        with pytest.raises(PackNotReady, match="was removed"):
            download_pack(Pack.objects.get(pk=pack.pk), by=world.audrey)
        with zipfile.ZipFile(io.BytesIO(bytes(erasure.receipt))) as archive:
            receipt = json.loads(archive.read("receipt.json"))
        assert receipt["packs_removed"] == [pack.pk]
        assert [item["by"] for item in receipt["packs_taken_away_before"]] == [
            world.audrey.pseudonym
        ]

    def test_pack_is_rebuilt_when_erasure_runs_during_build(
        self, world, pack_builder, officers, monkeypatch
    ):
        world.deployed()
        vera, dora = officers
        erasure = request_erasure(world.sofia, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)
        pack = pack_builder.request(world.audrey, project="payments", samples=5)

        def keep_late(out, name, keep=building._store_file):
            keep(out, name)
            if Erasure.objects.get().state == "confirmed":
                erase_user(erasure.pk)

        monkeypatch.setattr(building, "_store_file", keep_late)
        waiting = build_evidence_pack(pack.pk, worker="one")
        assert waiting.state == "waiting"
        assert "will be rebuilt" in waiting.reason
        result = build_evidence_pack(pack.pk, worker="one")
        assert result.state == "ready"
        with (
            storages["packs"].open(result.stored_name) as stream,
            zipfile.ZipFile(stream) as archive,
        ):
            assert not any(b"Sofia" in archive.read(name) for name in archive.namelist())


def members(path):
    with zipfile.ZipFile(path) as archive:
        return [archive.read(name) for name in archive.namelist()]


class TestFaults:
    def test_holds_and_erasures_cannot_change_without_event(self, world, officers):
        vera, _ = officers
        hold = place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
        erasure = request_erasure(factories.person("zoe"), basis="withdrawn", by=vera)
        for change in (
            hold.delete,
            lambda: Erasure.objects.filter(pk=erasure.pk).update(state="withdrawn"),
        ):
            with pytest.raises(IntegrityError, match="left no audit event"), transaction.atomic():
                change()

    def test_worker_crash_during_erasure_changes_nothing(self, world, officers, monkeypatch):
        vera, dora = officers
        erasure = request_erasure(world.tom, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)

        def killed(*_, **__):
            raise KeyboardInterrupt

        with monkeypatch.context() as broken:
            broken.setattr("catalog.actions.erase_user.record", killed)
            with pytest.raises(KeyboardInterrupt):
                erase_user(erasure.pk)
        assert User.objects.get(username="tom").is_active
        assert SubjectKey.objects.get(pk=world.tom.pseudonym).wrapped is not None
        assert erase_user(erasure.pk).state == "erased"

    def test_receipt_is_issued_once_after_worker_crashes(
        self, world, officers, pack_builder, monkeypatch
    ):
        vera, dora = officers
        world.deployed()
        pack = pack_builder.pack(world.audrey, project="payments", samples=5)
        erasure = request_erasure(world.sofia, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)
        erase_user(erasure.pk)
        assert not issue_erasure_receipt(erasure.pk)  # the erasure event is not sealed yet
        pack_builder.seal()

        def killed(*_, **__):
            raise KeyboardInterrupt

        for step in ("remove_files_of_removed_packs", "_save_receipt", "_build_zip", "record"):
            with monkeypatch.context() as broken:
                broken.setattr(receipts, step, killed)
                with pytest.raises(KeyboardInterrupt):
                    issue_erasure_receipt(erasure.pk)
        assert receipts.find_erasures_without_receipt() == [erasure.pk]
        assert issue_erasure_receipt(erasure.pk)
        assert issue_erasure_receipt(erasure.pk)
        erase_user(erasure.pk)
        assert Event.objects.filter(type="audit.erased").count() == 1
        assert Event.objects.filter(type="audit.erasure_proven").count() == 1
        assert Erasure.objects.get().packs == [pack.pk]

    def test_restored_personal_data_is_erased_again(
        self, world, erased, pack_builder, restore_account
    ):
        tom = world.tom
        snapshot = restore_account.remember(tom)
        erased(tom)
        restore_account.restore(snapshot)
        assert User.objects.get(pk=tom.pk).display_name == tom.display_name
        assert repeat_erasures_after_restore() == 1
        assert repeat_erasures_after_restore() == 0
        assert User.objects.get(pk=tom.pk).display_name == tom.pseudonym
        renewed = Erasure.objects.get(renewed=True)
        pack_builder.seal()
        assert issue_erasure_receipt(renewed.pk)
        assert any("A restore brought back" in description for description in descriptions())
        assert [item.sentence for item in reconcile() if not item.ok] == []
