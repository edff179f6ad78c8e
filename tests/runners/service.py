"""A service whose builds are not reproducible. Alice writes it, and Bob approves."""

import json
from contextlib import contextmanager

from playwright.sync_api import expect

from tests.journeys.repository import Repository
from tests.journeys.scans import COPY_SCAN
from tests.journeys.team import (
    accept_invitation,
    copy,
    create_first_account,
    create_project_and_team,
    read_emailed_link,
)
from tests.runners.providers import REPOSITORY
from tests.support.wait import wait_for

BUILD = """\
#!/bin/sh -e
while [ -e "$HOLD" ]; do sleep 0.2; done
mkdir -p dist reports
{ cat VERSION; head -c 16 /dev/urandom | base64; } > dist/orders.tar.gz
echo "<testsuite name='unit'><testcase name='total'>${FLAKY:+<failure/>}</testcase></testsuite>" \\
  > reports/tests.xml
"""
BUILD += COPY_SCAN
DEPLOY = """\
#!/bin/sh -e
[ -z "$GITLAB_CI" ] || [ "$CI_ENVIRONMENT_NAME" = "$1" ] || [ -n "$NAMES_NO_ENVIRONMENT" ]
echo "$1 ${GATEHOUSE_CHANGE_REQUEST:-none} $GATEHOUSE_RELEASE $(cat VERSION)" \\
  "sha256:$(sha256sum dist/orders.tar.gz | cut -c1-64)" >> LOG
"""


class Service:
    def __init__(self, reader, provider_class) -> None:
        self.reader, self.url = reader, f"http://localhost:{reader.port}"
        self.log = reader.directory / "deployments.log"
        self.log.touch()
        self.repository = Repository(reader, "orders", author="alice")
        self.provider = provider_class(self.repository.path, self.url)

    def close(self) -> None:
        self.provider.close()

    def set_up(self, *, trigger: bool, report_only=False, file_name="") -> None:
        """Follow the wizard, and commit its pipeline unedited. Without a trigger, it uses a token."""
        reader, provider = self.reader, self.provider
        create_first_account(reader)
        create_project_and_team(reader, report_only=report_only)
        reader.choose(f"`{provider.title}` in **CI system")
        for label, value in {
            **dict.fromkeys(provider.id_labels, "7"),
            "Issuer URL": provider.issuer.url,
            "Build output": "dist/orders.tar.gz",
            "Where builds are kept": reader.directory / "builds",
        }.items():
            reader.enter(f"`{value}` in **{label}")
        if file_name:
            reader.enter(f"`{file_name}` in **Pipeline file")
            provider.use_file(file_name)
        if trigger:
            reader.follow(f"""
                Select **Create pipeline**, and select **Add a trigger**.
                Enter `{provider.api.url}/{REPOSITORY}` in **URL**,
                enter `{provider.api.secret}` in **Token**, and select **Save trigger**.
                **The trigger was saved**
            """)
        else:
            reader.follow("Check **Use a token instead of OIDC**, and select **Create pipeline**.")
            provider.variables["GATEHOUSE_TOKEN"] = copy(reader, "New token for your pipeline")
            provider.variables["GATEHOUSE_DEPLOY_TOKEN"] = copy(
                reader, "New token for the deployment job"
            )
        files = {
            provider.file_name: copy(reader, "Your pipeline"),
            **{name: copy(reader, name) for name in provider.other_files},
            "build.sh": BUILD,
            "deploy.sh": DEPLOY.replace("LOG", str(self.log)),
        }
        self.repository.commit("alice", "Add the pipeline", files)
        accept_invitation(reader, "bob", read_emailed_link(reader, "bob"))

    def push(self, version: str, **variables):
        """Tag a new commit. The default branch then moves on, as it does in a real team."""
        self.repository.commit("alice", f"Release {version}", {"VERSION": f"{version}\n"})
        self.reader.run(f"git tag {version}\n")
        self.repository.commit("alice", "Start the next version", {"VERSION": "unreleased\n"})
        return self.rerun(version, **variables)

    def rerun(self, version: str, **variables):
        return self.provider.push(
            f"refs/tags/{version}", f"9{version.replace('.', '0')}", **variables
        )

    def get(self, path: str):
        return self.reader.page.request.get(f"{self.url}/api/v1/{path}").json()

    def find(self, version: str, state: str, environment="production") -> str:
        """Wait until the environment's newest request for the version or a rebuild has the state."""

        def find_label():
            self.reader.page.wait_for_timeout(400)
            rows = self.get(f"projects/orders/change-requests/?environment={environment}")[
                "results"
            ]
            own = [row for row in rows if row["release"]["version"].partition("+")[0] == version]
            return own and own[0]["state"] == state and own[0]["label"]

        return wait_for(find_label, 180)

    def open_request(self, version: str, state: str) -> None:
        self.reader.open(f"{self.url}/change-requests/{self.find(version, state)}/")

    def approve(self, version: str, then="deployed") -> str:
        self.open_request(version, "awaiting_approval")
        self.reader.follow("Select **Approve**. **You approved**")
        return self.find(version, then)

    def release(self, *versions: str) -> None:
        """Each approval comes after the run has ended."""
        for version in versions:
            check(self.push(version))
            self.approve(version)

    @contextmanager
    def as_alice(self, path: str):
        self.reader.sign_in("alice")
        self.reader.open(f"{self.url}/{path}")
        yield
        self.reader.open(self.url)
        self.reader.sign_in("bob")

    def roll_back(self, environment="production") -> None:
        with self.as_alice(f"projects/orders/environments/{environment}/"):
            self.reader.follow(
                "Select **Roll back**, enter `Errors` in **Reason**, and select **Roll back**."
            )

    def list_deployed(self, environment="production") -> list[str]:
        """Return the versions that the deploy script saw in its checkout."""
        rows = map(str.split, self.log.read_text().splitlines())
        return [row[3] for row in rows if row[0] == environment]

    def check_records(self) -> None:
        """Each deployment ran once, with the commit and the bytes that Gatehouse has on record."""
        for _, run in self.provider.dispatched:
            check(run)
        rows = list(map(str.split, self.log.read_text().splitlines()))
        assert len({row[1] for row in rows}) == len(rows)
        for environment, label, release, checkout, digest in rows:
            request = self.get(f"change-requests/{label.removeprefix('CR-')}/")
            [item] = self.get(f"releases/{request['release']['id']}/")["items"]
            assert (request["environment"], item["version"], item["digest"]) == (
                environment,
                release,
                digest,
            )
            assert request["deployed_at"] and checkout == release.partition("+")[0]
        for environment, digest in {row[0]: row[4] for row in rows}.items():
            [item] = self.get(f"projects/orders/environments/{environment}/")["should_run"]
            assert item["digest"] == digest

    def check_inboxes_are_empty(self) -> None:
        self.reader.select("Inbox")
        for name in ("alice", "bob"):
            self.reader.sign_in(name)
            expect(self.reader.page.locator("main")).to_contain_text(
                "No pending tasks", timeout=30_000
            )

    def read_mail(self, name: str) -> list[dict]:
        mails = (
            json.loads(path.read_text())
            for path in self.reader.layout.home.glob("**/mailbox/*.json")
        )
        return [
            message
            for mail in mails
            if mail["place"] == f"{name}@example.com"
            for message in mail["messages"]
        ]


def check(run, *, passes=True) -> str:
    """Wait for a run, and return its log."""
    result = run.result()
    assert (result.returncode == 0) == passes, result.stdout
    return result.stdout
