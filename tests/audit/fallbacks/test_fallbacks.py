"""Checkpoint copies by email, in a Git repository and in an append-only directory."""

import subprocess
from smtplib import SMTPRecipientsRefused

import pytest

from audit.fallbacks.directory import AppendOnlyDirectory
from audit.fallbacks.distribution import distribute_checkpoint, email_latest_checkpoint
from audit.fallbacks.git import commit_checkpoint
from audit.fallbacks.port import NotKept
from audit.models import Event
from audit.tlog.notes import open_checkpoint
from tests.audit.sealed_log import SealedLog

pytestmark = pytest.mark.integration


def git(directory, *arguments):
    process = subprocess.run(
        ["git", "-C", str(directory), *arguments], capture_output=True, text=True, check=True
    )
    return process.stdout


@pytest.fixture
def repository(tmp_path):
    remote, copy = tmp_path / "remote.git", tmp_path / "copy"
    git(tmp_path, "init", "--quiet", "--bare", str(remote))
    git(tmp_path, "clone", "--quiet", str(remote), str(copy))
    return copy


def test_directory_store_never_overwrites_checkpoint(tmp_path):
    store = AppendOnlyDirectory(str(tmp_path))
    store.put("log/00000000000000000005", b"five")
    store.put("log/00000000000000000005", b"five")
    with pytest.raises(NotKept, match="different checkpoint of the same size"):
        store.put("log/00000000000000000005", b"other five")
    [file] = (tmp_path / "log").iterdir()
    assert file.read_bytes() == b"five"
    assert file.stat().st_mode & 0o222 == 0


def test_directory_store_fails_when_path_is_unusable(tmp_path):
    with pytest.raises(NotKept, match="does not exist"):
        AppendOnlyDirectory(str(tmp_path / "nothing")).put("a", b"a")
    (tmp_path / "file").write_text("")
    with pytest.raises(NotKept):
        AppendOnlyDirectory(str(tmp_path)).put("file/a", b"a")


def test_each_checkpoint_is_committed_and_pushed(repository):
    assert commit_checkpoint(repository, "o.example/log", 1, b"one\n")
    assert not commit_checkpoint(repository, "o.example/log", 1, b"one\n")
    assert commit_checkpoint(repository, "o.example/log", 2, b"two\n")
    remote = git(repository, "remote", "get-url", "origin").strip()
    history = git(remote, "log", "--format=%s%n%an", "--all")
    assert history.split("\n")[:3] == [
        "o.example/log: 2 entries",
        "Gatehouse",
        "o.example/log: 1 entries",
    ]


def test_git_failure_is_reported(tmp_path, repository):
    (tmp_path / "plain").mkdir()
    with pytest.raises(NotKept, match="git add"):
        commit_checkpoint(tmp_path / "plain", "o.example/log", 1, b"one\n")
    git(repository, "remote", "set-url", "origin", str(tmp_path / "gone"))
    with pytest.raises(NotKept, match="git push"):
        commit_checkpoint(repository, "o.example/log", 1, b"one\n")


@pytest.mark.django_db(transaction=True)
def test_latest_checkpoint_goes_to_every_destination(tmp_path, settings, repository, mailoutbox):
    log = SealedLog(tmp_path / "log", settings)
    (tmp_path / "store").mkdir()
    settings.CHECKPOINT_STORE_PLACE = str(tmp_path / "store")
    settings.CHECKPOINT_GIT_DIRECTORY = str(repository)
    settings.CHECKPOINT_MAIL_TO = ["auditor@example.org"]
    assert distribute_checkpoint() == email_latest_checkpoint() == []
    assert mailoutbox == []  # nothing is signed yet

    note = log.grow(3)
    assert distribute_checkpoint() == email_latest_checkpoint() == []
    [stored] = (tmp_path / "store").glob("*/*")
    [committed] = (repository / "checkpoints").iterdir()
    [mail] = mailoutbox
    assert stored.read_bytes() == committed.read_bytes() == bytes(note)
    assert mail.to == ["auditor@example.org"]
    assert bytes(note).decode() in mail.body
    [(name, content, _)] = mail.attachments
    checkpoint, _, _ = open_checkpoint(content, [log.key.verifier])
    assert (name, checkpoint.size) == ("checkpoint-3.txt", 3)


@pytest.mark.django_db(transaction=True)
def test_failing_destination_does_not_block_others(tmp_path, settings, repository):
    log = SealedLog(tmp_path / "log", settings)
    log.grow(3)
    settings.CHECKPOINT_STORE_PLACE = str(tmp_path / "missing")
    settings.CHECKPOINT_GIT_DIRECTORY = str(repository)
    [error] = distribute_checkpoint()
    assert "does not exist" in error
    assert (repository / "checkpoints").is_dir()


@pytest.mark.django_db(transaction=True)
def test_recipient_address_from_smtp_error_is_not_logged(tmp_path, settings, monkeypatch):
    SealedLog(tmp_path / "log", settings).grow(1)
    settings.CHECKPOINT_MAIL_TO = ["auditor@example.org"]

    def refuses(*args):
        raise SMTPRecipientsRefused({"auditor@example.org": (550, b"unknown")})

    monkeypatch.setattr("django.core.mail.EmailMessage.send", refuses)
    [error] = email_latest_checkpoint()
    assert "auditor@example.org" in error
    event = Event.objects.get(type="audit.alarm_raised")
    assert (event.facts["data"]["kind"], event.facts["data"]["about"]) == ("unkept", "mail")
    assert b"auditor@example.org" not in bytes(event.entry)


@pytest.mark.django_db(transaction=True)
def test_nothing_is_distributed_without_destinations(tmp_path, settings):
    SealedLog(tmp_path / "log", settings).grow(3)
    settings.CHECKPOINT_STORE_PLACE = settings.CHECKPOINT_GIT_DIRECTORY = ""
    settings.CHECKPOINT_MAIL_TO = []
    assert distribute_checkpoint() == email_latest_checkpoint() == []
