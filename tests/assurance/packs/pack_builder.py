"""Helpers that seal the test database's audit log and build evidence packs from it."""

# ruff: noqa: S608 -- table and column names come from our own packs

import csv
import gzip
import hashlib
import io
import sqlite3
import subprocess
import sys
import zipfile
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from django.conf import settings
from django.core.files.storage import storages

from assurance.packs.build import build_evidence_pack
from assurance.packs.models import Pack
from assurance.packs.request import request_pack
from assurance.packs.scope import PackMode, PackScope
from assurance.packs.signing_key import load_or_create_pack_key
from audit.anchors.tokens import build_timestamp_request
from audit.models import Tree
from audit.publishing.paths import VERIFIER_KEYS_FILE
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.keys import SigningKey
from audit.tlog.notes import Note, sign_checkpoint
from audit.verify import gatehouse_verify as verifier
from tests import factories
from tests.support.audit_log import ORIGIN, connected, sequence
from tests.upgrades.released import HERE, VERIFIER, WITH_VERIFIER


@dataclass
class PackBuilder:
    """Acts as the sequencer and signer (``seal()``), and requests and builds packs (``pack()``)."""

    root: Path
    key: SigningKey = field(default_factory=lambda: SigningKey.generate(ORIGIN))

    def __post_init__(self):
        self.root.mkdir(parents=True, exist_ok=True)
        (self.root / VERIFIER_KEYS_FILE).write_text(f"{self.vkey}\n")

    @property
    def vkey(self):
        return str(self.key.verifier)

    def seal(self, *more_keys, at=0):
        sequence()
        tree = Tree.objects.get()
        checkpoint = Checkpoint(tree.origin, tree.size, bytes(tree.root))
        note = bytes(sign_checkpoint(checkpoint, [self.key, *more_keys], at=at)).decode()
        with connected("signer") as connection:
            connection.execute(
                "INSERT INTO audit_checkpoint (origin, size, root, note) VALUES (%s, %s, %s, %s)"
                " ON CONFLICT DO NOTHING",
                [tree.origin, tree.size, bytes(tree.root), note],
            )
        return note

    def request(self, by, **scope):
        """Request a pack and sign a checkpoint that covers the request."""
        pack = request_pack(PackScope(**scope), by=by)
        self.seal()
        return pack

    def pack(self, by, **scope):
        pack = build_evidence_pack(self.request(by, **scope).pk, worker="celery@one")
        assert pack.state == "ready", pack.reason
        return pack


def add_timestamp(note, authority):
    """Timestamp the checkpoint as the courier does, and return the token."""
    text = Note.parse(note.encode()).text
    token = authority.stamp(build_timestamp_request(text.encode()).as_bytes())
    with connected("signer") as connection:
        connection.execute(
            "INSERT INTO audit_anchor (checkpoint_id, kind, authority, token)"
            " SELECT id, 'rfc3161', 'Stamps', %s FROM audit_checkpoint WHERE note = %s",
            [token, note],
        )
    return token


def read_pack_zip(pack: Pack) -> bytes:
    with storages["packs"].open(pack.stored_name) as stream:
        return stream.read()


def extract_pack(data: bytes, folder: Path) -> Path:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        archive.extractall(folder)
    return folder


def run_verifier(path, *options):
    """Run the verifier and return its exit status and findings."""
    arguments = verifier._parse_arguments([str(path), "--jobs", "1", *map(str, options)])
    report = verifier.verify(str(path), verifier._load_trust_roots(arguments), jobs=1)
    output = "\n".join(f"{kind} {check}: {text}" for kind, check, text in report.all_findings())
    return report.status(strict=False), output


def assert_released_verifier_accepts(folder: Path, *options: str):
    script = folder.with_name("released.py")
    for version in WITH_VERIFIER:
        script.write_bytes(gzip.decompress((HERE / version / VERIFIER).read_bytes()))
        result = subprocess.run(
            [sys.executable, script, folder, *options], capture_output=True, text=True, check=False
        )
        assert result.returncode == 0, result.stdout


def join_references(folder: Path) -> set[str]:
    """Load the lists into SQLite, join every reference, and return the columns that had a value."""
    joined = set()
    with closing(sqlite3.connect(":memory:")) as database:
        for path in [folder / "change_report.csv", *folder.glob("population/*.csv")]:
            with path.open(encoding="utf-8-sig", newline="") as stream:
                header, *rows = csv.reader(stream)
            database.execute(f"CREATE TABLE [{path.stem}] {tuple(header)}")
            database.executemany(
                f"INSERT INTO [{path.stem}] VALUES ({','.join('?' * len(header))})", rows
            )
        references = "SELECT file, [column], [references] FROM columns WHERE [references] <> ''"
        for file, column, targets in database.execute(references).fetchall():
            table = Path(file).stem
            keys = " UNION ALL ".join(
                f"SELECT {key} AS key FROM {key.split('.')[0]}" for key in targets.split()
            )
            for value, matches in database.execute(f"""
                SELECT value, (SELECT count(*) FROM ({keys}) target WHERE target.key = value)
                FROM [{table}] source, json_each('["' || replace(source.[{column}], ' ', '","') || '"]')
                WHERE value <> ''"""):
                assert matches == 1, (table, column, value)
                joined.add(f"{table}.{column}")
    return joined


@dataclass
class CachedPack:
    """A pack's bytes and the keys that signed them, which tests use to forge packs."""

    data: bytes
    vkey: str
    key: SigningKey
    pack_key: object
    tokens: list


def build_sample_pack(world, pack_builder, mode, authority=None):
    """Build a pack with one deployed, one rejected and one partly approved change.

    If an authority is given, the log is timestamped twice.
    """
    world.deployed()
    tokens = [add_timestamp(pack_builder.seal(), authority)] if authority else []
    world.reject(world.request())
    tokens += [add_timestamp(pack_builder.seal(), authority)] if authority else []
    world.approve(world.request(), "tom")
    by = factories.admin() if mode == "full" else world.audrey
    pack = pack_builder.pack(
        by, project="payments", mode=PackMode(mode), purpose="the yearly audit"
    )
    key = load_or_create_pack_key(Path(settings.PACK_KEY_FILE))
    return CachedPack(read_pack_zip(pack), pack_builder.vkey, pack_builder.key, key, tokens)


def resign_manifest(folder, key):
    """Rewrite and sign the folder's manifest, as an attacker with the pack key would."""
    lines = []
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder).as_posix()
        if path.is_file() and not name.startswith("MANIFEST.sha256"):
            lines.append(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {name}\n")
    manifest = "".join(lines).encode()
    (folder / "MANIFEST.sha256").write_bytes(manifest)
    (folder / "MANIFEST.sha256.sig").write_bytes(key.sign_file(manifest))
    return folder
