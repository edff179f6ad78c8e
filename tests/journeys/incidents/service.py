"""A project that the wizard sets up, with its repository and its generated pipeline."""

import os
import re
import signal
import subprocess
import tempfile
from abc import ABC, abstractmethod
from contextlib import suppress
from pathlib import Path

from tests.journeys.incidents.people import People
from tests.journeys.team import copy, format_addresses
from tests.support.wait import wait_for

JUNIT = '<testsuite name="unit" tests="1"><testcase classname="orders" name="total"/></testsuite>'


class Service(ABC):
    """The file `code` holds the version that last changed it, which the destination then shows."""

    scripts: dict[str, str]
    build_output: str

    def __init__(self, people: People, slug: str) -> None:
        self.people, self.reader, self.slug = people, people.reader, slug
        self.home = self.reader.directory / slug
        self.checkout = self.home / "checkout"
        self.checkout.mkdir(parents=True)
        self.jobs: dict[str, subprocess.Popen] = {}
        self.variables = self.reader.environment | {
            "HOME": str(self.home),
            "GATEHOUSE_URL": people.url,
            "GATEHOUSE_PROJECT": slug,
        }

    @abstractmethod
    def choose_target(self) -> None:
        """Fill in the wizard's fields for the target."""

    @abstractmethod
    def finish_setup(self) -> None:
        """Change the settings that follow the wizard."""

    @abstractmethod
    def read_version(self, environment: str = "production") -> str:
        """Ask the destination, not Gatehouse."""

    @abstractmethod
    def failing_deployments(self):
        """Return a context in which even a good version fails to deploy."""

    @abstractmethod
    def fix_manually(self, version: str) -> str:
        """Deploy without Gatehouse, and return the options for `record-fix`."""

    def set_up(self, environments: str = "production", preset: str = "") -> None:
        people, reader = self.people, self.reader
        people.open("alice", "/projects/")
        reader.follow(f"""
            Select **New project**, enter `{self.slug.title()}` in **Name**, and select **Create project**.
        """)
        self.choose_target()
        people.tap("Save environments", names=environments)
        if preset:
            people.page.get_by_role("combobox", name="production").select_option(f"preset:{preset}")
        reader.follow(f"""
            Select **Save policies**. Enter `{format_addresses("carol", "dan")}` in **Team members**,
            and enter `{format_addresses("bob")}` in **Reviewer**.
        """)
        if preset:
            reader.follow("Enter `alice` in **Security**.")
        reader.follow(f"""
            Select **Preview team**, and select **Add team**. Choose `Shell script` in **CI system**,
            enter `{self.build_output}` in **Build output**, and select **Create pipeline**.
        """)
        people.tokens["ci"] = copy(reader, "New token for your pipeline")
        self.variables["GATEHOUSE_TOKEN"] = people.tokens["ci"]
        self.run("""
            curl -fsS "$GATEHOUSE_URL/cli/gatehouse" -o ~/gatehouse
            git init --quiet --initial-branch main
            git config user.name Carol
            git config user.email carol@example.com
        """)
        for name, text in self.scripts.items():
            (self.checkout / name).write_text(text)
            (self.checkout / name).chmod(0o755)
        (self.checkout / "results").mkdir()
        (self.checkout / "results/tests.xml").write_text(JUNIT)
        self.finish_setup()
        people.accept_invitations()
        people.approve_settings()
        people.open("alice", f"/projects/{self.slug}/pipeline/")
        (self.home / "release.sh").write_text(copy(reader, "Your pipeline"))

    def run(self, script: str, by: str = "dan") -> str:
        """Run commands in the checkout, with that person's token."""
        result = subprocess.run(
            ["sh", "-ec", f'gatehouse() {{ python3 ~/gatehouse "$@"; }}\n{script}'],
            cwd=self.checkout, env=self.variables | {"GATEHOUSE_TOKEN": self.people.tokens.get(by, "")},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False,
        )  # fmt: skip
        assert result.returncode == 0, result.stdout
        return result.stdout

    def start_job(self, ref: str, request: str = "") -> None:
        """Run the generated pipeline in a new clone."""
        script = f"git clone -q -b {ref} {self.checkout} . && exec sh ~/release.sh {request}"
        with (self.home / f"{request or ref}.log").open("w") as log:
            self.jobs[request or ref] = subprocess.Popen(
                ["sh", "-c", script], cwd=tempfile.mkdtemp(dir=self.home), env=self.variables,
                stdout=log, stderr=log, start_new_session=True,
            )  # fmt: skip

    def finish_job(self, name: str) -> str:
        status, log = self.jobs[name].wait(90), Path(self.home, f"{name}.log").read_text()
        assert status == 0, log
        return log

    def kill_job(self, name: str) -> None:
        if self.jobs[name].poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self.jobs[name].pid, signal.SIGKILL)
            self.jobs[name].wait()

    def close(self) -> None:
        for name in self.jobs:
            self.kill_job(name)

    def push(self, version: str, **files: str) -> None:
        """Carol commits and tags, which starts the pipeline."""
        for name, text in ({"code": version, "fault": "", "settings": "good"} | files).items():
            (self.checkout / name).write_text(text)
        self.run(f"git add --all; git commit -m 'Prepare {version}'; git tag {version}")
        self.start_job(version)

    def list_requests(self, query: str = "") -> list[dict]:
        """The newest comes first."""
        path = f"projects/{self.slug}/change-requests/?page_size=100&{query}"
        return self.people.call("carol", path)["results"]

    def get_latest(self, environment: str = "production") -> str:
        return self.list_requests(f"environment={environment}")[0]["label"]

    def find_request(self, version: str, environment: str = "production") -> str:
        query = f"environment={environment}&release={version}"
        return wait_for(lambda: self.list_requests(query), 60, every=0.5)[0]["label"]

    def read_request(self, request: str) -> dict:
        return self.people.call("bob", f"change-requests/{request.removeprefix('CR-')}/")

    def wait(self, request: str, state: str) -> None:
        try:
            wait_for(lambda: self.read_request(request)["state"] == state, 60, every=0.5)
        except AssertionError as error:
            error.add_note(self.open_request("bob", request))
            raise

    def open_request(self, name: str, request: str) -> str:
        return self.people.open(name, f"/change-requests/{request}/")

    def open_environment(self, name: str, environment: str = "production") -> str:
        return self.people.open(name, f"/projects/{self.slug}/environments/{environment}/")

    def approve(self, request: str, *, by="bob", button="Approve", risk="") -> None:
        """The request must be waiting for a second person, who is shown the risk."""
        self.wait(request, "awaiting_approval")
        page = self.open_request(by, request)
        assert risk in page, page
        self.people.tap(button)

    def start_release(self, version: str, **files: str) -> str:
        self.push(version, **files)
        request = self.find_request(version)
        self.approve(request)
        return request

    def release(self, version: str, **files: str) -> None:
        self.expect(self.start_release(version, **files), files.get("code", version))

    def expect(self, request: str, version: str, environment: str = "production") -> None:
        """Wait until the request is deployed, and check the destination."""
        self.wait(request, "deployed")
        found = self.read_version(environment)
        assert found == version, f"{request} left {found} in {environment}, not {version}"

    def open_rollback_dialog(self, environment: str = "production") -> str:
        self.open_environment("dan", environment)
        self.people.tap("Roll back")
        self.people.page.locator("#rollback-risks").wait_for(state="attached")
        return self.people.page.inner_text("dialog[open]")

    def confirm_rollback(self) -> str:
        self.people.tap("Roll back", reason="Checkout fails")
        return re.search(r"CR-\d+", self.people.page.url)[0]

    def roll_back(self) -> str:
        with self.people.within_three_taps():
            self.open_rollback_dialog()
            return self.confirm_rollback()

    def roll_back_from_mail(self, failed: str) -> str:
        with self.people.within_three_taps():
            self.people.open("dan", self.people.read_mail("dan", failed, "(?i)failed")["url"])
            if not self.people.page.locator("dialog[open]").count():
                self.people.tap("Roll back again")
            return self.confirm_rollback()
