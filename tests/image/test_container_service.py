"""A journey: a service runs in a container, is rolled back, and is replaced manually.

Gatehouse runs outside Docker here, because a snapshot lists every container on the host.
"""

import subprocess

import pytest

from devkit.launcher.ports import free_port
from tests.image.installation import get_docker_environment
from tests.journeys.conftest import reader
from tests.journeys.repository import Repository
from tests.journeys.snapshots import add_snapshot_job, wait_for_findings
from tests.journeys.team import (
    accept_invitation,
    create_first_account,
    open_from_inbox,
    read_emailed_link,
    set_up_project,
    start_pipeline,
)
from tests.support.manual_reader import DOCS
from tests.support.oci_registry import get_registry, requires_registry
from tests.support.programs import find_program

__all__ = ["reader"]

BUSYBOX = find_program("busybox")
CONTAINER = "gatehouse-test-orders"
PRODUCTION = "http://localhost:8123/projects/orders/environments/production/"
DOCKERFILE = """\
FROM scratch
COPY busybox /
COPY VERSION /www/version
CMD ["/busybox", "httpd", "-f", "-p", "8080", "-h", "/www"]
"""
BUILD = f"""\
#!/bin/sh -e
mkdir -p ~/context reports
cp {BUSYBOX} Dockerfile VERSION ~/context
image=$REPOSITORY:$(cat VERSION)
docker build --quiet --tag "$image" ~/context
docker push --quiet "$image"
digest=$(docker image inspect -f '{{{{index .RepoDigests 0}}}}' "$image" | cut -d @ -f 2)
printf '{{"image.name": "%s", "containerimage.digest": "%s"}}' "$image" "$digest" > image.json
echo "<testsuite name='unit'><testcase name='total'/></testsuite>" > reports/tests.xml
docker rmi "$image"  # so that the deployment pulls it, as on another host
"""
DEPLOY = f"""\
#!/bin/sh -e
[ "$1" = production ] || exit 0  # staging is another host
docker rm --force {CONTAINER}
docker run --detach --name {CONTAINER} --publish "127.0.0.1:$SERVICE_PORT:8080" "$GATEHOUSE_IMAGE"
"""

pytestmark = [
    requires_registry,
    pytest.mark.requires(BUSYBOX, reason="busybox-static is not installed"),
]


@pytest.fixture
def repository(reader):
    """The service's repository, in a terminal that can use Docker and a registry."""
    variables = get_docker_environment() | {
        "HOME": reader.directory,
        "REPOSITORY": f"{get_registry().host}/orders",
        "SERVICE_PORT": free_port(),
    }
    reader.run("".join(f"export {name}='{value}'\n" for name, value in variables.items()))
    assert not subprocess.check_output(["docker", "ps", "--quiet"]), "Stop your other containers."
    repository = Repository(reader, "orders", author="alice")
    files = {"Dockerfile": DOCKERFILE, "build.sh": BUILD, "deploy.sh": DEPLOY}
    repository.commit("alice", "Run in a container", files)
    yield repository
    subprocess.run(["docker", "rm", "--force", CONTAINER], check=True, capture_output=True)


def release(reader, repository, version: str) -> None:
    repository.commit("alice", f"Release {version}", {"VERSION": f"{version}\n"})
    start_pipeline(reader, version)
    reader.sign_in("bob")
    open_from_inbox(reader, f"Orders {version} → production")
    reader.follow(f"Select **Approve**. The page shows **{version} is deployed to production**.")
    reader.run("wait $!\n")
    reader.sign_in("alice")


def roll_back(reader) -> None:
    reader.follow(f"""
        Open <{PRODUCTION}>, select **Roll back**, enter `Checkout fails` in **Reason**,
        and select **Roll back**.
    """)
    reader.page.wait_for_url("**/change-requests/CR-*/")
    reader.run(f"sh ~/release.sh {reader.page.url.split('/')[-2]}\n")


def read_served_version(reader) -> str:
    reader.run('curl -fs --retry 10 --retry-all-errors "localhost:$SERVICE_PORT/version"\n')
    return reader.output.split()[0]


def send_snapshots(reader) -> None:
    """Run the manual's recipe twice, because one difference may be a rollout."""
    page = (DOCS / "guides/drift.md").read_text()
    recipe = page.partition("For Docker containers:\n\n```sh\n")[2].partition("```")[0]
    (reader.directory / "recipe.sh").write_text(
        f"export GATEHOUSE_URL=http://localhost:{reader.port} GATEHOUSE_PROJECT=orders\n"
        "export GATEHOUSE_TOKEN_FILE=~/snapshot-token\n"
        f'gatehouse() {{ python3 ./gatehouse "$@"; }}\n{recipe}'
    )
    reader.run("env -u GATEHOUSE_TOKEN sh ~/recipe.sh\n" * 2)


def check_in_sync(reader) -> None:
    send_snapshots(reader)
    wait_for_findings(reader, 0)
    reader.follow(f"Open <{PRODUCTION}>. It shows **In sync** and **reported by**.")


def check_drift(reader, digest: str) -> None:
    send_snapshots(reader)
    finding = wait_for_findings(reader, 1)
    assert "Drift detected" in finding.inner_text()
    finding.click()
    reader.page.wait_for_url("**/findings/*/")
    assert digest.removeprefix("sha256:")[:12] in reader.page.inner_text("main")


def replace_container(reader, image: str) -> None:
    reader.run(f"GATEHOUSE_IMAGE={image} ./deploy.sh production\n")


def inspect(reader, name: str, field: str) -> str:
    reader.run(f"docker inspect -f '{{{{{field}}}}}' {name}\n")
    return reader.output.split()[0]


@pytest.mark.timeout(900)
def test_container_is_deployed_rolled_back_and_found_replaced(reader, repository):
    create_first_account(reader)
    set_up_project(reader, copies_links=False)
    accept_invitation(reader, "bob", read_emailed_link(reader, "bob"))
    images = {}
    for version in ("v1.0.0", "v1.1.0"):
        release(reader, repository, version)
        assert read_served_version(reader) == version
        images[version] = inspect(reader, CONTAINER, ".Config.Image")
    add_snapshot_job(reader)
    check_in_sync(reader)

    roll_back(reader)
    assert read_served_version(reader) == "v1.0.0"
    check_in_sync(reader)

    # An image that was built on the host has no registry digest, so the recipe reports its ID.
    reader.run("echo hotfix > ~/context/VERSION\ndocker build --tag orders:hotfix ~/context\n")
    image_id = inspect(reader, "orders:hotfix", ".Id")
    with_containerd_store = f"[orders@{image_id}]"
    assert inspect(reader, "orders:hotfix", ".RepoDigests") in {"[]", with_containerd_store}
    replace_container(reader, "orders:hotfix")
    assert read_served_version(reader) == "hotfix"
    check_drift(reader, image_id)

    replace_container(reader, images["v1.0.0"])
    check_in_sync(reader)

    replace_container(reader, images["v1.1.0"])
    check_drift(reader, images["v1.1.0"].partition("@")[2])
