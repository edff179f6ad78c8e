"""A Compose installation behind nginx, set up with the commands of the manual."""

import json
import os
import re
import shutil
import subprocess
from importlib.util import find_spec
from pathlib import Path

from tests.support.manual_reader import PASSWORD, Reader
from tests.support.programs import find_program
from tests.support.wait import wait_for

HOST = "gatehouse.example.com"
MAIL_PASSWORD = "a mail password"
MAIL_SERVICE = """
services:
  mail:
    image: gatehouse:local
    pull_policy: never
    command: [python, /mail/mail_server.py]
    volumes: ["./mail:/mail:ro"]
    restart: always
    healthcheck: {disable: true}
"""
CURL = "curl --fail --silent --show-error --retry 90 --retry-delay 2 --retry-all-errors"
PROJECT = "gatehouse-test"
"""Not the Compose file's name, so that the tests never delete the volumes of a real installation."""
USE_PREBUILT_IMAGES = """
for image in gatehouse gatehouse-mlflow; do
  docker tag "$image:$(git branch --show-current)" $image:local
done
"""


def get_docker_environment() -> dict[str, str]:
    """Return the variables with which the `docker` command finds its engine and plugins."""
    names = (name for name in os.environ if name in {"PATH", "HOME"} or name.startswith("DOCKER_"))
    return {name: os.environ[name] for name in names}


class TlsReader(Reader):
    def open(self, url: str) -> None:
        super().open(url.replace("http://", "https://"))


class Installation:
    def __init__(self, checkout: Path, port: int) -> None:
        self.checkout, self.port, self.url = checkout, port, f"https://localhost:{port}"
        self.ca = checkout / "company-ca.pem"

    def read_page(self, page: str) -> str:
        """Return a page of the manual, in the version that is checked out."""
        return (self.checkout / "docs/administration" / page).read_text()

    def read_blocks(self, page: str, heading: str, language: str = "sh") -> list[str]:
        """Return the code blocks between the heading and the next one."""
        section = self.read_page(page).partition(f"# {heading}\n")[2].partition("\n##")[0]
        return re.findall(rf"^```{language}\n(.*?)^```", section, re.DOTALL | re.MULTILINE)

    def run(self, commands: str, stdin: str = "") -> str:
        """Run shell commands in the checkout, with this installation's addresses.

        Other users cannot read the files that they create, as on a hardened host.
        """
        commands = commands.replace(f"https://{HOST}", self.url).replace(f"={HOST}", "=localhost")
        commands = commands.replace("USERNAME --email ADDRESS", "alice --email alice@example.com")
        if os.environ.get("IMAGES_ARE_PREBUILT"):
            commands = commands.replace("compose up --build", "compose build\ndocker compose up")
            commands = commands.replace("docker compose build", USE_PREBUILT_IMAGES)
        prelude = 'sudo() { "$@"; }\n' if os.getuid() == 0 else ""
        environment = get_docker_environment() | {"COMPOSE_PROJECT_NAME": PROJECT}
        result = subprocess.run(
            ["sh", "-ec", prelude + commands], cwd=self.checkout, env=environment, input=stdin,
            umask=0o027, capture_output=True, text=True, check=False, timeout=1800,
        )  # fmt: skip
        assert not result.returncode, f"{commands}\n{result.stdout[-3000:]}{result.stderr[-3000:]}"
        return result.stdout

    def install(self, branch: str) -> None:
        self.run(f"git clone --shared --branch {branch} {os.environ['IMAGE_REPOSITORY']} .")
        self._create_certificates()
        self._add_mail_server()
        configure, start = self.read_blocks("installation.md", "Docker Compose")[:2]
        self.run(configure.replace("smtp.example.com", "mail").replace("=587", "=2587"))
        self.run(
            f"echo '{MAIL_PASSWORD}' >secrets/shared/mail\n"
            "cp company-ca.pem secrets/shared/\n"
            "echo EXTRA_CA_FILE=/etc/gatehouse/shared/company-ca.pem >>.env\n"
        )
        self.run(start, stdin=f"{PASSWORD}\n")

    def _create_certificates(self) -> None:
        self.run("""
            request="openssl req -x509 -newkey rsa:2048 -nodes -days 30"
            $request -subj /CN=Company -keyout ca.key -out company-ca.pem -addext keyUsage=keyCertSign
            mkdir mail
            $request -subj /CN=server -keyout mail/server.key -out mail/server.crt -CA company-ca.pem \\
              -CAkey ca.key -addext subjectAltName=DNS:localhost,DNS:mail -addext basicConstraints=CA:FALSE
        """)

    def _add_mail_server(self) -> None:
        directory = self.checkout / "mail"
        shutil.copy(Path(__file__).with_name("mail_server.py"), directory)
        for package in ("aiosmtpd", "public"):
            shutil.copytree(Path(find_spec(package).origin).parent, directory / package)
        (directory / "password").write_text(MAIL_PASSWORD)
        (self.checkout / "docker-compose.override.yml").write_text(MAIL_SERVICE)
        self.run("chmod -R a+rX mail")

    def start_proxy(self) -> subprocess.Popen:
        """Start nginx with the manual's server block."""
        [server] = self.read_blocks("configuration.md", "Reverse proxy", "nginx")
        server = server.replace("listen 443", f"listen 127.0.0.1:{self.port}")
        server = server.replace("/etc/ssl/gatehouse", str(self.checkout / "mail/server"))
        paths = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        temporary = "".join(f"{name}_temp_path nginx-{name};" for name in paths)
        (self.checkout / "nginx.conf").write_text(
            "daemon off; master_process off; pid nginx.pid; events {}\n"
            f"http {{ access_log off; {temporary}\n{server} }}"
        )
        options = ["-p", self.checkout, "-c", "nginx.conf", "-e", "stderr"]
        return subprocess.Popen([find_program("nginx"), *options])

    def inspect_services(self) -> dict[str, dict]:
        """Return Docker's description of the container of each service that keeps running."""
        containers = json.loads(self.run("docker inspect $(docker compose ps --all --quiet)"))
        by_name = {row["Config"]["Labels"]["com.docker.compose.service"]: row for row in containers}
        names = set(self.run("docker compose config --services").split()) - {"migrate", "mail"}
        return {name: by_name[name] for name in names}

    def wait_until_ready(self) -> None:
        self.run(f"{CURL} --cacert {self.ca} {self.url}/readyz")

    def wait_until_healthy(self) -> None:
        """Wait until the health check of every service passes. Some first run after a minute."""

        def list_unhealthy() -> dict[str, dict]:
            states = {name: row["State"] for name, row in self.inspect_services().items()}
            return {
                name: state
                for name, state in states.items()
                if (state["Status"], state.get("Health", {}).get("Status"))
                != ("running", "healthy")
            }

        try:
            wait_for(lambda: not list_unhealthy(), 300, every=3)
        except AssertionError as error:
            error.add_note(json.dumps(list_unhealthy(), indent=2))
            raise

    def read_log(self, service: str) -> list[str]:
        return self.run(f"docker compose logs --no-log-prefix {service} 2>&1").splitlines()

    def find_mail(self, name: str, text: str) -> dict[str, str] | None:
        mails = [json.loads(line) for line in self.read_log("mail") if line.startswith("{")]
        own = (mail for mail in mails if mail["to"] == f"{name}@example.com")
        return next((mail for mail in own if text in mail["subject"] + mail["text"]), None)
