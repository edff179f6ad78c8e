"""The CLI file: download, dependencies, and handling of unexpected responses."""

import ast
import hashlib
import json
import socket
import subprocess
import sys
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from integrations.cli import gatehouse
from tests.support.closed_port import CLOSED_URL

SOURCE = Path(gatehouse.__file__).read_bytes()


def test_cli_is_served_with_checksum(client):
    served = client.get("/cli/gatehouse")
    assert served.content == SOURCE
    checksum = client.get("/cli/gatehouse.sha256").content.decode()
    assert checksum == f"{hashlib.sha256(SOURCE).hexdigest()}  gatehouse\n"


def test_cli_needs_only_python_3_9_standard_library():
    tree = ast.parse(SOURCE, feature_version=(3, 9))
    imported = {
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
    assert imported <= {*sys.stdlib_module_names, "__future__"}


def test_cli_startup_imports_no_slow_modules():
    script = (
        "import sys; sys.argv = ['gatehouse', 'withdraw', 'no-number']\n"
        "from devkit.command import main; status = main()\n"
        "slow = {'django', 'httpx', 'urllib.request', 'ssl', 'subprocess', 'portal'} & set(sys.modules)\n"
        "assert status == 2 and not slow, (status, slow)"
    )
    result = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=False,
        env={"GATEHOUSE_URL": CLOSED_URL, "PATH": "/usr/bin:/bin"},
        cwd=Path(__file__).parents[3],
    )  # fmt: skip
    assert result.returncode == 0, result.stderr


def test_installed_help_lists_commands_and_directories(tmp_path):
    output = subprocess.check_output(
        [sys.executable, "-c", "from devkit.command import main; main()", "--help"],
        env={"GATEHOUSE_HOME": str(tmp_path)}, cwd=Path(__file__).parents[3], text=True,
    )  # fmt: skip
    words = set(output.replace(",", " ").split())
    assert {"run", "manage", *(name.split()[0] for name in gatehouse.COMMANDS)} <= words
    assert {"GATEHOUSE_HOME", str(tmp_path / "clusters")} <= words


class OtherServer(BaseHTTPRequestHandler):
    """A server that is not Gatehouse, or is an old version."""

    responses = {
        "/page/": (200, b"<html>Sign in</html>"),
        "/polish/": (200, '{"content": "Łódź 😀"}'.encode()),
        "/moved/": (302, b""),
        "/list/": (200, b"[1, 2]"),
        "/old/api/v1/projects/p/check/": (404, b'{"status": 404, "detail": "No such thing."}'),
        "/old/api/v1/projects/p/": (200, b'{"slug": "p"}'),
        "/hidden/": (404, b'{"status": 404, "detail": "No such thing."}'),
    }

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = next(
            (response for path, response in self.responses.items() if self.path.startswith(path)),
            (500, b""),
        )
        self.send_response(status)
        self.send_header("Location", f"{CLOSED_URL}/")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET  # noqa: N815 -- http.server's name

    def log_message(self, *_):
        """Suppress request logging."""


@pytest.fixture(scope="module")
def other_server():
    server = ThreadingHTTPServer(("127.0.0.1", 0), OtherServer)
    Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize(
    ("args", "path", "status", "message"),
    [
        (["status", "staging"], "/page", 3, "is not from the Gatehouse API"),
        pytest.param(
            ["status", "staging"], "/moved", 2, f"redirects to {CLOSED_URL}/", id="redirect"
        ),
        (["status", "staging"], "/list", 3, "Unexpected error"),
        (["status", "staging"], "/broken", 3, "attempts. Last error"),
        (["check", "staging", "--version", "v1"], "/old", 3, "does not support the check command"),
        (["status", "staging"], "/hidden", 4, "No such thing.\n"),
    ],
)
def test_unexpected_response_never_exits_with_0(
    other_server, args, path, status, message, monkeypatch, capsys
):
    monkeypatch.setattr(gatehouse.time, "sleep", lambda _: None)
    monkeypatch.setenv("GATEHOUSE_TOKEN", "gh_test")
    for name in ("http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"):
        monkeypatch.delenv(name, raising=False)
    assert gatehouse.main([*args, "--url", f"{other_server}{path}", "--project", "p"]) == status
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("status", [200, 409])
def test_response_that_is_cut_off_anywhere_is_a_connection_error(status):
    head = f"HTTP/1.1 {status} X\r\nServer: x\r\nContent-Type: application/json\r\n"
    for whole in (f'{head}Content-Length: 8\r\n\r\n{{"a": 1}}', f'{head}\r\n{{"a": 1}}'):
        for length in range(len(whole)):
            with pytest.raises(HTTPException):
                receive(whole[:length])
        assert receive(whole).json() == {"a": 1}


def receive(raw_response):
    def respond():
        with listener.accept()[0] as connection, connection.makefile("rb") as request:
            while request.readline().strip():
                pass
            connection.sendall(raw_response.encode())

    with socket.create_server(("127.0.0.1", 0)) as listener:
        Thread(target=respond, daemon=True).start()
        return gatehouse.send_http_request("GET", f"http://127.0.0.1:{listener.getsockname()[1]}")


@pytest.mark.parametrize("encoding", ["ascii", "cp1252", "utf-8"])
def test_output_works_in_any_encoding(encoding, other_server):
    def run(*args):
        variables = {"PYTHONIOENCODING": encoding, "GATEHOUSE_TOKEN": "gh_test"}
        command = [sys.executable, gatehouse.__file__, *args]
        return subprocess.run(command, env=variables, capture_output=True, check=False)

    assert run("--help").returncode == 0
    export = ("config", "export", "--url", f"{other_server}/polish", "--output", "json")
    assert json.loads(run(*export).stdout) == {"content": "Łódź 😀", "exit_status": 0}


@pytest.mark.parametrize(
    "text", ["::add-path::/tmp", "a\n::stop-commands::x", "##vso[task.setvariable]x", "##[error]x"]
)
def test_log_output_cannot_inject_ci_commands(text):
    sanitized = gatehouse.sanitize_log_line(text)
    assert "\n" not in sanitized
    assert not sanitized.startswith("::")
    assert "##" not in sanitized


def test_empty_argument_is_a_usage_error(capsys):
    with pytest.raises(SystemExit) as error:
        gatehouse.main(["register", ""])
    assert error.value.code == 2
    assert "check that the variable is set" in capsys.readouterr().err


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
def test_version_defaults_to_tag_then_commit(variables, version, monkeypatch):
    for ci in gatehouse.CI_SYSTEMS:
        monkeypatch.delenv(ci.marker, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert gatehouse.resolve_version(gatehouse.argparse.Namespace(version="")) == version
