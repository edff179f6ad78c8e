"""Key rotation: a new key is announced in the log, cosigns for a while, then replaces the old key."""

import json
from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from audit.errors import InvalidAuditEvent
from audit.models import Checkpoint, Event
from audit.signer.errors import CheckpointSigningError
from audit.signer.state import SignerState
from audit.signer.tree_extension import parse_announced_key
from audit.tlog.errors import InvalidSignature
from audit.tlog.keys import SigningKey, VerifierKey
from audit.tlog.notes import Note, open_checkpoint
from tests import factories as make
from tests.support.audit_log import ORIGIN, connected, sequence, write


def run_command(command, /, *arguments, **options):
    out = StringIO()
    call_command(command, *arguments, stdout=out, **options)
    return out.getvalue().strip()


def grow(signing):
    write()
    sequence()
    signing.sign()
    return open_checkpoint(signing.files.checkpoint(), [signing.key.verifier])


def signers(signing, *keys):
    signatures = Note.parse(signing.files.checkpoint()).signatures
    return [next(key for key in keys if signature.is_by(key.verifier)) for signature in signatures]


def announce(key):
    make.person("kim")
    run_command("announce_signer_key", str(key.verifier), by="kim")


def test_key_rotation_keeps_every_checkpoint_verifiable(signing):
    old, new = signing.key, SigningKey.parse(run_command("signer_key", name=ORIGIN))
    grow(signing)
    # The new key does not sign until it is announced.
    signing.use(old, new)
    grow(signing)
    assert signers(signing, old, new) == [old]
    announce(new)
    write()
    sequence()
    signing.sign()
    event = Event.objects.get(type="audit.key_rotated")
    assert parse_announced_key(bytes(event.entry)) == str(new.verifier)
    # Both keys now sign, so verifiers that know one key can learn the other.
    grow(signing)
    assert signers(signing, old, new) == [old, new]
    # Remove the old key.
    signing.use(new)
    signing.key = new
    signing.again()
    grow(signing)
    assert signers(signing, old, new) == [new]
    keys = (signing.root / "log.vkey").read_text().split()
    assert keys == [str(new.verifier), str(old.verifier)]
    history = json.loads((signing.root / "log.keys.json").read_text())
    assert [(use["vkey"], use["until"] is None) for use in history] == [
        (str(old.verifier), False),
        (str(new.verifier), True),
    ]
    # Every checkpoint verifies with a key that was active at its size.
    for checkpoint in Checkpoint.objects.all():
        active_keys = [
            VerifierKey.parse(use["vkey"])
            for use in history
            if use["since"] <= checkpoint.size
            and (use["until"] is None or checkpoint.size <= use["until"])
        ]
        assert open_checkpoint(checkpoint.note.encode(), active_keys)


def test_unannounced_key_cannot_sign(signing):
    grow(signing)
    unannounced = SigningKey.generate(ORIGIN)
    signing.use(unannounced)
    write()
    sequence()
    signing.again()
    with pytest.raises(CheckpointSigningError, match="was announced in the log"):
        signing.sign()
    with pytest.raises(InvalidSignature):
        open_checkpoint(signing.files.checkpoint(), [unannounced.verifier])


def test_lookalike_announcement_is_ignored(signing):
    other = SigningKey.generate(ORIGIN)
    assert parse_announced_key(b'{"body":{"type":"a","x":"audit.key_rotated"}}') is None
    grow(signing)
    signing.use(other)
    signing.again()
    with pytest.raises(CheckpointSigningError):
        grow(signing)


@pytest.mark.parametrize(
    "data", [None, "{}", '{"vkey":null}', '{"vkey":["x"]}', '{"vkey":"x"}', '{"vkey":"a+b+c"}']
)
def test_malformed_announcement_does_not_block_signing(signing, data):
    data_field = f'"data":{data},' if data else ""
    body = f'{{"actor":{{"id":"usr_1"}},{data_field}"type":"audit.key_rotated"}}'
    with connected("app") as app:
        app.execute("INSERT INTO audit_event (stream, body) VALUES ('audit-log/1', %s)", [body])
    sequence()
    assert signing.sign()
    assert SignerState.load(signing.state_file).announced == ()


def test_repeated_announcement_is_stored_once(signing):
    new = SigningKey.generate(ORIGIN)
    announce(new)
    run_command("announce_signer_key", str(new.verifier), by="kim")
    sequence()
    signing.sign()
    assert SignerState.load(signing.state_file).announced == (str(new.verifier),)


@pytest.mark.django_db
def test_announcement_rejects_invalid_key_or_user():
    make.person("kim")
    with pytest.raises(CommandError, match="Invalid verifier key"):
        run_command("announce_signer_key", "x+y+z", by="kim")
    with pytest.raises(CommandError, match="User nobody does not exist"):
        run_command("announce_signer_key", "x+y+z", by="nobody")
    assert not Event.objects.filter(type="audit.key_rotated").exists()
    assert issubclass(InvalidAuditEvent, ValueError)


def test_signer_key_command_generates_key_and_prints_public_key(monkeypatch):
    monkeypatch.setenv("PUBLIC_URL", "https://gatehouse.example.com:8443")
    key = run_command("signer_key")
    assert key.startswith("PRIVATE+KEY+gatehouse.example.com/gatehouse+")
    monkeypatch.setattr("sys.stdin", StringIO(f"{key}\n"))
    assert run_command("signer_key", public=True) == str(SigningKey.parse(key).verifier)
    assert SigningKey.parse(run_command("signer_key", ml_dsa=True, name="cosigner")).type == 6
    with pytest.raises(CommandError, match="Invalid log or key name"):
        run_command("signer_key", name="a b")
