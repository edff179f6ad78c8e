"""Checkpoints, tiles and proofs from the REST API, verified with an independent implementation."""

import base64

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from tlog_scales import signing as scales
from tlog_scales.tlog import Checkpoint, ConsistencyProof, InclusionProof

from audit.models import Event, Leaf
from audit.status.event_status import EventSealStatus, SealStatus, get_sealing_by_event
from audit.tlog.keys import SignatureType, SigningKey
from audit.tlog.merkle import leaf_hash
from audit.tlog.notes import Note, Signature
from audit.tlog.proofs import InclusionProof as Proof
from audit.tlog.tiles import decode_bundle
from tests.support.audit_log import SignerFixture, connected, sequence, write

pytestmark = pytest.mark.django_db(transaction=True)

LOG = "/api/v1/audit/log"


@pytest.fixture
def log(world, tmp_path, settings):
    signing = SignerFixture(tmp_path)
    settings.LOG_ROOT = signing.root
    assert world.version()
    sequence()
    signing.sign()
    return signing


def event_of(project):
    return Event.objects.filter(project=project, leaf__isnull=False).latest("pk")


def test_third_party_verifies_event_with_proof_and_log_key(world, log):
    event = event_of("payments")
    response = world.as_("audrey").get(f"/api/v1/audit/events/{event.uid}/proof")
    assert response.status_code == 200
    assert response["Content-Type"].startswith("text/plain")
    entry = world.as_("audrey").get(f"/api/v1/audit/events/{event.pk}/").json()["entry"].encode()
    proof = Proof.parse(response.content)
    checkpoint, _ = proof.verify(entry, [log.key.verifier])
    assert proof.index == event.leaf.idx
    parsed = Checkpoint.from_text(proof.checkpoint.decode())
    parsed.verify(scales.Vkey.from_string(str(log.key.verifier)))
    path = InclusionProof(proof.index, parsed.size, list(proof.path))
    path.check(leaf_hash(entry), parsed.root_hash)
    assert checkpoint.size == parsed.size


def test_every_event_has_a_proof(world, log):
    write(times=300)
    sequence()
    log.sign()
    client = world.as_("admin")
    for event in Event.objects.order_by("?")[:30]:
        response = client.get(f"/api/v1/audit/events/{event.uid}/proof")
        Proof.parse(response.content).verify(bytes(event.entry), [log.key.verifier])


def test_proof_of_unsealed_event_returns_409_with_retry_after(world, log):
    world.version()
    waiting = Event.objects.latest("pk")
    for prepare in (lambda: None, sequence):
        prepare()
        response = world.as_("audrey").get(f"/api/v1/audit/events/{waiting.uid}/proof")
        assert response.status_code == 409
        assert "not yet covered by a signed checkpoint" in response.json()["detail"]
        assert response["Retry-After"] == "1"
    log.sign()
    assert world.as_("audrey").get(f"/api/v1/audit/events/{waiting.uid}/proof").status_code == 200


def test_proof_requires_access_to_event(world, log):
    path = f"/api/v1/audit/events/{event_of('payments').uid}/proof"
    assert world.as_("vera").get(path).status_code == 403
    assert world.as_("audrey").get(path.replace("payments", "x")).status_code == 200
    unknown_uid = "00000000-0000-4000-8000-000000000000"
    assert world.as_("audrey").get(f"/api/v1/audit/events/{unknown_uid}/proof").status_code == 404


def test_checkpoint_and_tiles_match_published_files(world, log, anonymous_client):
    client = world.as_("audrey")
    response = client.get(f"{LOG}/checkpoint")
    assert response.content == log.files.checkpoint()
    assert response["Cache-Control"] == "no-cache"
    size = log.checkpoint.size
    tile = client.get(f"{LOG}/tile/0/000.p/{size}")
    assert tile.content == b"".join(bytes(item.leaf_hash) for item in Leaf.objects.order_by("idx"))
    assert "immutable" in tile["Cache-Control"]
    for missing in (
        "0/001",
        "0/000",
        "0/000.p/200",
        "1/000",
        "nonsense",
        "../checkpoint",
        "entries/x",
    ):
        assert client.get(f"{LOG}/tile/{missing}").status_code == 404, missing
    assert anonymous_client.get(f"{LOG}/checkpoint").status_code == 401
    accepts_text = client.get(f"{LOG}/checkpoint", headers={"Accept": "text/plain"})
    assert accepts_text.status_code == 200


def test_entry_tiles_require_global_audit_access(world, log):
    path = f"{LOG}/tile/entries/000.p/{log.checkpoint.size}"
    denied = world.as_("audrey").get(path)
    assert (denied.status_code, denied.json()["code"]) == (403, "not_permitted")
    entries = decode_bundle(world.as_("admin").get(path).content)
    assert entries == [
        bytes(event.entry)
        for event in Event.objects.filter(leaf__isnull=False).order_by("leaf__idx")
    ]


def test_consistency_proof_links_two_tree_sizes(world, log):
    first = log.checkpoint
    write(times=290)
    sequence()
    log.sign()
    last = log.checkpoint
    client = world.as_("audrey")
    proof = client.get(f"{LOG}/consistency?from={first.size}").json()
    assert Note.parse(proof["earlier"]["checkpoint"].encode()).text == first.text
    assert Note.parse(proof["later"]["checkpoint"].encode()).text == last.text
    hashes = [base64.b64decode(item) for item in proof["hashes"]]
    ConsistencyProof(first.size, last.size, hashes).check(first.root, last.root)
    between = client.get(f"{LOG}/consistency?from={first.size}&to=200").json()
    assert between["later"] == {"size": 200, "checkpoint": None}
    same = client.get(f"{LOG}/consistency?from={last.size}&to={last.size}").json()
    assert same["hashes"] == []
    for query in (
        "",
        "?from=0",
        "?from=x",
        "?from=2&to=1",
        f"?from=1&to={last.size + 1}",
        "?from=01",
    ):
        assert client.get(f"{LOG}/consistency{query}").status_code == 400, query


def test_log_endpoints_return_404_before_first_checkpoint(world, tmp_path, settings):
    settings.LOG_ROOT = tmp_path
    client = world.as_("admin")
    for path in (f"{LOG}/checkpoint", f"{LOG}/consistency?from=1", f"{LOG}/tile/0/000"):
        assert client.get(path).status_code == 404


def test_unreadable_tiles_return_503(world, log, settings, tmp_path):
    settings.LOG_ROOT = tmp_path / "elsewhere"
    event = event_of("payments")
    response = world.as_("audrey").get(f"/api/v1/audit/events/{event.uid}/proof")
    assert (response.status_code, response.json()["code"]) == (503, "unavailable")


# Badges


def test_an_event_is_recorded_then_sealed_then_witnessed(world, log):
    old = event_of("payments")
    world.version()
    new = Event.objects.latest("pk")
    size = log.checkpoint.size
    assert get_sealing_by_event([old.pk, new.pk]) == {
        old.pk: EventSealStatus(SealStatus.SEALED, old.leaf.idx, size),
        new.pk: EventSealStatus(SealStatus.RECORDED),
    }
    sequence()
    assert get_sealing_by_event([new.pk])[new.pk] == EventSealStatus(
        SealStatus.RECORDED, new.leaf.idx
    )
    log.sign()
    assert get_sealing_by_event([new.pk])[new.pk].seal is SealStatus.SEALED
    with connected("signer") as signer:
        signer.execute(
            "INSERT INTO audit_quorum (checkpoint_id) SELECT id FROM audit_checkpoint WHERE size = %s",
            [size],
        )
    assert [item.seal for item in get_sealing_by_event([old.pk, new.pk]).values()] == [
        SealStatus.WITNESSED,
        SealStatus.SEALED,
    ]
    with CaptureQueriesContext(connection) as queries:
        get_sealing_by_event(range(1, 200))
    assert len(queries) == 1


def test_proof_includes_later_cosignatures(world, log):
    witness = SigningKey.generate("w.example", SignatureType.ED25519_COSIGNATURE)
    note = Note.parse(log.files.checkpoint())
    line = Signature(witness.name, witness.verifier.key_id, witness.sign(note.text, at=77))
    with connected("signer") as signer:
        signer.execute(
            "INSERT INTO audit_cosignature (checkpoint_id, name, key_id, line, stated_at)"
            " SELECT id, %s, %s, %s, to_timestamp(77) FROM audit_checkpoint",
            [witness.name, witness.verifier.key_id.hex(), str(line)],
        )
    event = event_of("payments")
    response = world.as_("audrey").get(f"/api/v1/audit/events/{event.uid}/proof")
    keys = [log.key.verifier, witness.verifier]
    _, verified = Proof.parse(response.content).verify(bytes(event.entry), keys)
    assert [item.time for item in verified] == [None, 77]
