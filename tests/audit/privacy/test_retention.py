"""Pruning removes expired data and records an event. Data under legal hold and the log itself stay."""

import ast
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.core.files.storage import storages
from django.db import connection
from django.utils import timezone

from assurance.packs.download import download_pack
from assurance.packs.errors import PackNotReady
from assurance.packs.models import Pack
from assurance.privacy import pruning
from assurance.privacy.pruning import prune_expired_data, prune_retention_class
from audit.integrity.verification import verify_log
from audit.models import Disclosure, Event, Leaf
from audit.privacy.disclosures import get_disclosed_values
from audit.privacy.models import Pruning
from audit.privacy.retention import get_default_retention_classes, get_retention_classes
from audit.reading.descriptions import attach_descriptions
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.recording.record import record
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.release_legal_hold import release_legal_hold
from catalog.actions.set_retention import set_retention
from catalog.errors import InvalidInput, NotFound, NotPermitted
from releases.errors import EvidenceLost
from releases.evidence.attachments import open_report
from releases.evidence.retention import remove_pruned_files
from releases.evidence.storage import get_storage_path
from releases.models import Evidence
from tests.assurance.packs.pack_builder import read_pack_zip, run_verifier
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject

pytestmark = pytest.mark.django_db

LONG_AGO = timedelta(days=5000)
CHECKOUT = Path(__file__).resolve().parents[3]


def write(number=1, **private):
    with use_request_origin(RequestOrigin("page", "req", "203.0.113.7")):
        return record(
            SampleEvent.PLAIN, subject=SampleSubject(number), by=SampleActor(), private=private
        ).event_id


def retention_class(name):
    return next(item for item in get_retention_classes() if item.name == name)


@pytest.fixture
def years_later(monkeypatch):
    """Move the pruning clock far into the future."""
    later = SimpleNamespace(now=lambda: timezone.now() + LONG_AGO)
    monkeypatch.setattr(pruning, "timezone", later)


def descriptions():
    return [event.sentence for event in attach_descriptions(Event.objects.order_by("pk"))]


def test_every_retention_class_has_unique_name_and_description():
    names = [item.name for item in get_default_retention_classes()]
    assert len(set(names)) == len(names) >= 6
    assert all(item.title and item.what.endswith(".") for item in get_default_retention_classes())


APPS = (
    "assurance", "audit", "catalog", "models_registry", "releases", "deployments", "integrations", "portal",
)  # fmt: skip
NAMES = {"private", "private_name", "_get_authors"}
"""Names of the variables and functions that provide an event's private values."""


def find_private_fields():
    """Return the name of every private field that the source passes to ``record``."""
    files = [file for app in APPS for file in (CHECKOUT / app).rglob("*.py")]
    sources = [file.read_text("utf-8") for file in files]
    relevant = [source for source in sources if any(name in source for name in {"private", *NAMES})]
    nodes = (node for source in relevant for node in ast.walk(ast.parse(source)))
    return {"actor", "address"}.union(*map(fields_in, nodes))


def fields_in(node):
    if isinstance(node, ast.keyword) and node.arg == "private":
        return keys_in(node.value)
    if isinstance(node, ast.Subscript):
        key = getattr(node.slice, "value", None)
        is_key = getattr(node.value, "id", "") in NAMES and isinstance(key, str)
        return {key} if is_key else set()
    if isinstance(node, ast.Assign | ast.AnnAssign | ast.FunctionDef):
        targets = getattr(node, "targets", [getattr(node, "target", node)])
        names = {getattr(target, "id", getattr(target, "name", "")) for target in targets}
        return keys_in(node) if names & NAMES else set()
    return set()


def keys_in(node):
    dicts = [item for item in ast.walk(node) if isinstance(item, ast.Dict)]
    keys = [key for item in dicts for key in item.keys if isinstance(key, ast.Constant)]
    return {key.value for key in keys if isinstance(key.value, str)}


@pytest.mark.slow
def test_every_private_field_belongs_to_one_retention_class():
    classified = [field for item in get_default_retention_classes() for field in item.fields]
    assert len(classified) == len(set(classified))
    written = find_private_fields()
    assert {"comment", "member", "words", "trained_by", "override"} <= written
    assert written - set(classified) == set()


class TestPeriods:
    def test_setting_period_requires_permission_and_records_event(self, world, officers):
        vera, _ = officers
        with pytest.raises(NotPermitted, match="permission to manage erasures"):
            set_retention("addresses", days=90, by=world.tom)
        with pytest.raises(NotFound, match=r"memories.* does not exist"):
            set_retention("memories", days=90, by=vera)
        for days in (0, 29, 36_501):
            with pytest.raises(InvalidInput, match="30 to 36500"):
                set_retention("addresses", days=days, by=vera)
        assert set_retention("addresses", days=90, by=vera).days == 90
        assert set_retention("addresses", days=90, by=vera).days == 90
        assert set_retention("addresses", days=None, by=vera).period == "indefinite"
        name = vera.display_name
        assert [sentence for sentence in descriptions() if "IP addresses" in sentence] == [
            f"{name} changed the retention period for IP addresses from 400 days to 90 days.",
            f"{name} changed the retention period for IP addresses from 90 days to indefinite.",
        ]


class TestPrivateValues:
    def test_expired_value_is_removed_and_rest_of_event_is_retained(self, world, years_later):
        event = write(comment="He asked for it.")
        before = bytes(Event.objects.get(pk=event).entry)
        assert prune_retention_class(retention_class("addresses")) > 0
        assert get_disclosed_values([event])[event] == {
            "actor": "Priya Raman",
            "comment": "He asked for it.",
        }
        assert bytes(Event.objects.get(pk=event).entry) == before
        assert "address" in Event.objects.get(pk=event).facts["private"]

    def test_pruning_records_fields_and_count(self, world, years_later):
        write()
        number = prune_retention_class(retention_class("addresses"))
        result = Event.objects.get(type="audit.pruned")
        assert result.facts["data"]["number"] == number
        assert result.facts["data"]["fields"] == ["address"]
        assert result.facts["actor"]["kind"] == "system"
        assert Pruning.objects.get().event == result.pk
        assert prune_retention_class(retention_class("addresses")) == 0
        assert Event.objects.filter(type="audit.pruned").count() == 1

    def test_unexpired_value_is_retained(self, world):
        event = write()
        assert prune_expired_data() == 0
        assert "address" in get_disclosed_values([event])[event]

    def test_value_with_indefinite_retention_is_retained(self, world, years_later):
        event = write(comment="He asked for it.")
        prune_expired_data()
        assert get_disclosed_values([event])[event]["comment"] == "He asked for it."

    def test_value_is_retained_until_legal_hold_is_released(self, world, officers, years_later):
        vera, _ = officers
        event = write()
        hold = place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
        prune_retention_class(retention_class("addresses"))
        assert "address" in get_disclosed_values([event])[event]
        release_legal_hold(hold.pk, by=vera)
        prune_retention_class(retention_class("addresses"))
        assert "address" not in get_disclosed_values([event])[event]

    def test_pruning_runs_in_bounded_batches(self, world, years_later, monkeypatch):
        monkeypatch.setattr(pruning, "BATCH_SIZE", 2)
        events = [write(number) for number in range(5)]
        assert prune_retention_class(retention_class("addresses")) >= 5
        assert not any("address" in values for values in get_disclosed_values(events).values())
        counts = [item.counts["number"] for item in Pruning.objects.all()]
        assert max(counts) <= 2

    def test_failed_batch_removes_nothing(self, world, years_later, monkeypatch):
        event = write()

        def killed(*_, **__):
            raise KeyboardInterrupt

        with monkeypatch.context() as broken:
            broken.setattr(pruning, "record", killed)
            with pytest.raises(KeyboardInterrupt):
                prune_retention_class(retention_class("addresses"))
        assert "address" in get_disclosed_values([event])[event]


class TestReports:
    def test_one_run_prunes_more_reports_than_one_event_can_list(
        self, world, years_later, monkeypatch
    ):
        monkeypatch.setattr("releases.evidence.retention._MAX_HASHES_PER_EVENT", 1)
        for accuracy in (0.7, 0.8, 0.9):
            world.evidence(world.version(), {"accuracy": accuracy})
        assert prune_retention_class(retention_class("evidence")) == 3

    def test_file_is_deleted_and_parsed_results_are_retained(
        self, world, years_later, django_capture_on_commit_callbacks
    ):
        version = world.version()
        evidence = world.evidence(version)
        name = get_storage_path(evidence.sha256)
        with django_capture_on_commit_callbacks(execute=True):
            assert prune_retention_class(retention_class("evidence")) == 1
        assert not storages["evidence"].exists(name)
        pruned = Evidence.objects.get(pk=evidence.pk)
        assert pruned.outcome == "pass"
        with pytest.raises(EvidenceLost, match="at the end of its retention period"):
            open_report(pruned)
        event = Event.objects.get(type="audit.pruned")
        assert event.facts["data"]["sha256"] == [evidence.sha256]

    def test_leftover_file_is_deleted_by_next_run(self, world, years_later):
        evidence = world.evidence(world.version())
        prune_retention_class(
            retention_class("evidence")
        )  # nothing commits in this test, so the file is not deleted
        assert storages["evidence"].exists(get_storage_path(evidence.sha256))
        remove_pruned_files()
        assert not storages["evidence"].exists(get_storage_path(evidence.sha256))

    def test_evidence_of_open_request_or_under_legal_hold_is_retained(
        self, world, officers, years_later
    ):
        vera, _ = officers
        world.request()
        assert prune_retention_class(retention_class("evidence")) == 0
        other = world.evidence(world.version("other"))
        hold = place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
        assert prune_retention_class(retention_class("evidence")) == 0
        release_legal_hold(hold.pk, by=vera)
        assert prune_retention_class(retention_class("evidence")) == 1
        assert Evidence.objects.get(pk=other.pk).pruned_at


@pytest.mark.django_db(transaction=True)
class TestLogAndPacks:
    def test_log_and_new_packs_verify_after_pruning(
        self, world, pack_builder, years_later, tmp_path
    ):
        world.deployed()
        pack = pack_builder.pack(world.audrey, project="payments", samples=5)
        leaves = Leaf.objects.count()
        rows = Disclosure.objects.count()
        prune_expired_data()
        assert Disclosure.objects.count() >= rows
        assert Leaf.objects.count() == leaves
        pack_builder.seal()
        assert verify_log().findings == []
        with pytest.raises(PackNotReady, match="was removed"):
            download_pack(Pack.objects.get(pk=pack.pk), by=world.audrey)
        assert not storages["packs"].exists(pack.stored_name)
        path = tmp_path / "after.zip"
        path.write_bytes(
            read_pack_zip(pack_builder.pack(world.audrey, project="payments", samples=5))
        )
        status, result = run_verifier(path, "--log-key", pack_builder.vkey)
        assert status == 0, result

    def test_application_role_cannot_delete_log_rows(self):
        with connection.cursor() as cursor:
            for table in ("audit_event", "audit_leaf"):
                cursor.execute("SELECT has_table_privilege(%s, 'DELETE')", [table])
                assert cursor.fetchone() == (False,)
