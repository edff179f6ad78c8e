"""The witness process: its HTTP interface, crash recovery, and running without Django."""

import os
import random
import socket
import stat
import subprocess
import sys
import threading
import time

import httpx
import pytest

from audit.tlog.keys import SigningKey, VerifierKey
from audit.tlog.notes import Note
from audit.witness.command import read_key_file, run
from audit.witness.submission import SIZE_CONTENT_TYPE
from tests.audit.witness.process import CHECKOUT, WitnessProcess


@pytest.fixture
def process(log, tmp_path):
    running = WitnessProcess(tmp_path, str(log.key.verifier))
    yield running
    running.stop()


def test_witness_cosigns_over_http(process, log):
    response = process.add_checkpoint(log.submission())
    assert response.status_code == 200
    keys = [VerifierKey.parse(vkey) for vkey in process.vkeys]
    verified = Note.parse(f"{log.note().text}\n{response.text}".encode()).verify(keys)
    assert len(verified) == len(keys) == 2
    assert abs(verified[0].time - time.time()) < 30


def test_conflict_response_has_size_content_type(process, log):
    process.add_checkpoint(log.submission())
    response = process.add_checkpoint(log.submission(0))
    assert (response.status_code, response.text) == (409, "5\n")
    assert response.headers["content-type"] == SIZE_CONTENT_TYPE


def test_index_page_lists_keys_and_checkpoints(process, log):
    process.add_checkpoint(log.submission())
    index = httpx.get(process.url).text
    assert all(vkey in index for vkey in process.vkeys)
    assert log.note().text in index
    assert httpx.get(f"{process.url}/livez").status_code == 200
    assert httpx.get(f"{process.url}/etc/passwd").status_code == 404
    assert httpx.post(f"{process.url}/other", content=b"x").status_code == 404


def test_connection_is_kept_alive(process, log):
    with httpx.Client(base_url=process.url) as client:
        for size, old in ((3, 0), (5, 3)):
            body = log.submission(old, size)
            assert client.post("/add-checkpoint", content=body).status_code == 200


def test_missing_or_excessive_content_length_is_rejected(process):
    response = httpx.post(f"{process.url}/add-checkpoint", content=iter([b"x"]))
    assert response.status_code == 411
    host, port = process.url.removeprefix("http://").split(":")
    with socket.create_connection((host, int(port)), timeout=5) as connection:
        connection.sendall(
            b"POST /add-checkpoint HTTP/1.1\r\nHost: w\r\nContent-Length: 999999999\r\n\r\n"
        )
        assert b" 413 " in connection.recv(100)


def test_only_one_concurrent_conflicting_request_succeeds(process, log):
    process.add_checkpoint(log.submission())
    bodies = [log.forked(at=5, to=9, prefix=f"world {n}").submission(5) for n in range(8)]
    responses = []
    threads = [
        threading.Thread(target=lambda body=body: responses.append(process.add_checkpoint(body)))
        for body in bodies
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(response.status_code for response in responses) == [200, *[409] * 7]


@pytest.mark.slow
def test_killed_witness_never_cosigns_fork(log, tmp_path):
    """Every checkpoint cosigned after a crash is consistent with those cosigned before it."""
    process = WitnessProcess(tmp_path, str(log.key.verifier))
    chance = random.Random(7)
    log.grow(2000)
    process.add_checkpoint(log.submission(0, 1))
    cosigned = submitted = 1
    for _ in range(8):
        timer = threading.Timer(chance.uniform(0.02, 0.3), process.process.kill)
        timer.start()
        try:
            while True:
                submitted += 1
                if process.add_checkpoint(log.submission(cosigned, submitted)).status_code == 200:
                    cosigned = submitted
        except httpx.HTTPError:
            pass
        timer.join()
        process.kill()
        process.start()
        stored = int(process.add_checkpoint(log.submission(0)).text)
        assert cosigned <= stored <= submitted
        fork = log.forked(at=stored - 1, to=stored + 5)
        assert process.add_checkpoint(fork.submission(stored)).status_code == 422
        cosigned = submitted = stored
    process.stop()


def test_witness_does_not_import_django():
    code = "import sys, audit.witness.command; print([m for m in sys.modules if 'django' in m])"
    response = subprocess.run(
        [sys.executable, "-c", code],
        cwd=CHECKOUT,
        env={},
        capture_output=True,
        text=True,
        check=True,
    )
    assert response.stdout.strip() == "[]"


def test_manage_py_runs_witness_without_settings(log, tmp_path):
    bare = {"PATH": os.environ["PATH"], "GATEHOUSE_HOME": str(tmp_path / "nothing")}
    process = WitnessProcess(
        tmp_path, str(log.key.verifier), command=("manage.py", "witness"), environment=bare
    )
    assert process.add_checkpoint(log.submission()).status_code == 200
    process.stop()


def test_key_file_is_created_once_with_mode_600(process, tmp_path):
    key = tmp_path / "key"
    assert stat.S_IMODE(key.stat().st_mode) == 0o600
    vkeys = process.vkeys
    process.stop()
    process.start()
    assert process.vkeys == vkeys
    assert [str(signing_key.verifier) for signing_key in read_key_file(key)] == vkeys


@pytest.mark.parametrize(
    ("prepare", "sentence"),
    [
        (lambda home: (home / "key").chmod(0o644), "chmod 600"),
        (lambda home: (home / "key").write_text("no key"), "PRIVATE+KEY"),
        (lambda home: (home / "key").unlink(), "No such file"),
        (
            lambda home: (home / "key").write_text(SigningKey.generate("l").encoded),
            "must be cosignature keys",
        ),
    ],
    ids=["readable", "no key", "missing", "a log's key"],
)
def test_witness_does_not_start_with_bad_key(tmp_path, capsys, prepare, sentence):
    (tmp_path / "key").touch(mode=0o600)
    prepare(tmp_path)
    log = str(SigningKey.generate("example.com/log").verifier)
    arguments = ["--state", str(tmp_path / "s"), "--key", str(tmp_path / "key"), "--log", log]
    assert run(arguments) == 1
    assert sentence in capsys.readouterr().err


def test_witness_does_not_start_without_log(tmp_path, capsys):
    arguments = ["--state", str(tmp_path / "s"), "--key", str(tmp_path / "key"), "--new-key", "w"]
    assert run(arguments) == 1
    assert "No logs are configured" in capsys.readouterr().err


def test_witness_reads_log_keys_from_policy(tmp_path, log):
    policy = tmp_path / "policy"
    policy.write_text(f"log {log.key.verifier}\nquorum none\n")
    process = WitnessProcess(tmp_path, more=["--policy", str(policy)])
    assert process.add_checkpoint(log.submission()).status_code == 200
    process.stop()
