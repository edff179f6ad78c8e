"""The commands that the manual gives for verifying and operating the audit log."""

import re
import subprocess
from pathlib import Path

import pytest

from audit.models import Leaf
from tests.support.audit_log import sequence, write

DOCS = Path(__file__).resolve().parents[3] / "docs"
PAGES = ("guides/audit-log.md", "administration/log-signing.md", "administration/backup.md")
TEXT = "\n".join((DOCS / page).read_text() for page in PAGES)
VERIFY_SCRIPT = next(
    block for block in re.findall(r"```sh\n(.*?)```", TEXT, re.DOTALL) if "vkey" in block
)


def verify_manually(directory):
    process = subprocess.run(
        ["sh", "-c", VERIFY_SCRIPT], cwd=directory, capture_output=True, text=True, check=False
    )
    return process.stdout.split("\n")


@pytest.mark.parametrize("more", [0, 300])
def test_checkpoint_and_first_entry_verify_with_openssl_and_sha256sum(signed, more):
    if more:
        write(times=more)
        sequence()
        signed.sign()
    verdict, computed, in_the_tile, _ = verify_manually(signed.root)
    assert verdict == "Signature Verified Successfully"
    assert computed == in_the_tile == bytes(Leaf.objects.get(idx=0).leaf_hash).hex()
    tampered = signed.files.checkpoint().replace(b"gatehouse\n", b"gatehous3\n", 1)
    (signed.root / "checkpoint").write_bytes(tampered)
    assert verify_manually(signed.root)[0] != verdict


def test_documented_commands_and_modules_exist():
    for command in set(re.findall(r"manage\.py (\w+)", TEXT)):
        assert list(Path().glob(f"*/management/commands/{command}.py")), command
    for module in set(re.findall(r"python -m (audit\.\w+)", TEXT)):
        assert Path(module.replace(".", "/"), "__main__.py").exists(), module
