"""The client as a file: where it is served, what it needs, what it makes of odd answers."""

import ast
import hashlib
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from integrations.cli import gatehouse

SOURCE = Path(gatehouse.__file__).read_bytes()


def test_the_portal_serves_it_with_its_hash(client):
    served = client.get("/cli/gatehouse")
    assert served.content == SOURCE
    told = client.get("/cli/gatehouse.sha256").content.decode()
    assert told == f"{hashlib.sha256(SOURCE).hexdigest()}  gatehouse\n"


def test_it_needs_python_3_9_and_nothing_else():
    tree = ast.parse(SOURCE, feature_version=(3, 9))
    named = {
        name.partition(".")[0]
        for node in ast.walk(tree)
        for name in (
            [alias.name for alias in node.names]
            if isinstance(node, ast.Import)
            else [node.module or ""]
            if isinstance(node, ast.ImportFrom)
            else []
        )
    }
    assert named <= {*sys.stdlib_module_names, "__future__"}


def test_its_start_loads_neither_the_portal_nor_what_is_slow():
    script = (
        "import sys; sys.argv = ['gatehouse', 'withdraw', 'no-number']\n"
        "from devkit.command import main; status = main()\n"
        "slow = {'django', 'httpx', 'urllib.request', 'ssl', 'subprocess', 'portal'} & set(sys.modules)\n"
        "assert status == 2 and not slow, (status, slow)"
    )
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=False,
        env={"GATEHOUSE_URL": "http://127.0.0.1:9", "PATH": "/usr/bin:/bin"},
        cwd=Path(__file__).parents[3],
    )  # fmt: skip
    assert done.returncode == 0, done.stderr


class Odd(BaseHTTPRequestHandler):
    """A server that is no portal, or an old one."""

    answers = {
        "/page/": (200, b"<html>Sign in</html>"),
        "/moved/": (302, b""),
        "/list/": (200, b"[1, 2]"),
        "/old/api/v1/projects/p/check/": (404, b'{"status": 404, "detail": "No such thing."}'),
        "/old/api/v1/projects/p/": (200, b'{"slug": "p"}'),
    }

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = next(
            (answer for path, answer in self.answers.items() if self.path.startswith(path)),
            (500, b""),
        )
        self.send_response(status)
        self.send_header("Location", "https://elsewhere.example.com/")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET  # noqa: N815 -- the name that http.server calls

    def log_message(self, *_):
        """Say nothing."""


@pytest.fixture(scope="module")
def odd():
    server = ThreadingHTTPServer(("127.0.0.1", 0), Odd)
    Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize(
    ("words", "path", "status", "sentence"),
    [
        (["status", "staging"], "/page", 3, "not as Gatehouse does"),
        (["status", "staging"], "/moved", 2, "leads on to https://elsewhere.example.com/"),
        (["status", "staging"], "/list", 3, "Could not tell"),
        (["status", "staging"], "/broken", 3, "no answer in"),
        (["check", "staging", "--version", "1"], "/old", 3, "too old"),
    ],
)
def test_what_is_no_answer_of_a_portal_is_never_a_yes(
    odd, words, path, status, sentence, monkeypatch, capsys
):
    monkeypatch.setattr(gatehouse.time, "sleep", lambda _: None)
    monkeypatch.setenv("GATEHOUSE_TOKEN", "gh_test")
    for name in ("http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"):
        monkeypatch.delenv(name, raising=False)
    assert gatehouse.main([*words, "--url", f"{odd}{path}", "--project", "p"]) == status
    assert sentence in capsys.readouterr().err


@pytest.mark.parametrize(
    "text", ["::add-path::/tmp", "a\n::stop-commands::x", "##vso[task.setvariable]x", "##[error]x"]
)
def test_no_ci_takes_what_somebody_wrote_for_a_command(text):
    said = gatehouse.sanitize_log_line(text)
    assert "\n" not in said
    assert not said.startswith("::")
    assert "##" not in said


def test_an_unset_variable_is_wrong_use(capsys):
    with pytest.raises(SystemExit) as ended:
        gatehouse.main(["register", ""])
    assert ended.value.code == 2
    assert "is the variable set?" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("variables", "version"),
    [
        ({"GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/tags/v1.2", "GITHUB_SHA": "a" * 40}, "v1.2"),
        ({"GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/heads/x", "GITHUB_SHA": "a" * 40}, "a" * 12),
        ({"GITLAB_CI": "true", "CI_COMMIT_TAG": "api/1.2", "CI_COMMIT_SHA": "a" * 40}, "api-1.2"),
        ({"CIRCLECI": "true", "CIRCLE_SHA1": "b" * 40}, "b" * 12),
        ({"JENKINS_URL": "http://j", "TAG_NAME": "1.2"}, "1.2"),
        ({"TF_BUILD": "True", "BUILD_SOURCEBRANCH": "refs/tags/7"}, "7"),
    ],
)  # fmt: skip
def test_the_version_is_the_tag_that_is_built_else_the_commit(variables, version, monkeypatch):
    for ci in gatehouse.CI_SYSTEMS:
        monkeypatch.delenv(ci.marker, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert gatehouse.resolve_version(gatehouse.argparse.Namespace(version="")) == version
