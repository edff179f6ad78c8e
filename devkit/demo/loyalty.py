"""The loyalty service: deployed through a local Git repository, with a diff that awaits approval."""

import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Final

from django.conf import settings
from django.db.models import F

from catalog.actions.protect_production import protect_production
from catalog.models import Environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.gitops.git import require_git
from deployments.executors.port import PermanentError
from deployments.rendering import Rendering, parse_manifests
from deployments.runner.dry_run import dry_run, record_example_diff
from devkit.demo import reports
from devkit.demo.pipeline import IMAGE_REGISTRY
from devkit.demo.service import DemoService, SharedSetup
from devkit.demo.users import create_developer_team
from releases.actions.submit import submit
from releases.models import ChangeRequest

_IMAGE: Final = f"{IMAGE_REGISTRY}/loyalty/loyalty"
_MANIFESTS: Final = f"""\
# Gatehouse sets the images. Change everything else by hand.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loyalty
spec:
  replicas: 2
  selector:
    matchLabels: {{app: loyalty}}
  template:
    metadata:
      labels: {{app: loyalty}}
    spec:
      containers:
        - name: app
          image: {_IMAGE}:2.3.0
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: expire-points
spec:
  schedule: "0 3 * * *"  # after the nightly export
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: app
              image: {_IMAGE}:2.3.0
              args: [expire-points]
"""
"""Plain manifests, so that the demo needs neither Helm nor Kustomize."""


def _get_repository() -> Path:
    return Path(settings.GITOPS_LOCAL_ROOT) / "loyalty.git"


class _GitOpsService(DemoService):
    def set_target(self, environment: Environment) -> None:
        spec = TargetSpec(
            executor="gitops",
            repository_url=f"file://{_get_repository()}",
            manifest_format="manifests",
            manifest_path=environment.name,
            branch=environment.name,  # a shared branch would let staging change production
        )
        set_target(environment, spec, by=self.shared.users["admin"])


def get_loyalty_steps(
    get_shared: Callable[[], SharedSetup],
) -> Iterator[tuple[str, timedelta, Callable[[], object]]]:
    """Yield the step's title, age and function."""
    yield "GitOps project", timedelta(minutes=10), lambda: request_loyalty_release(get_shared())


def request_loyalty_release(shared: SharedSetup) -> ChangeRequest:
    """Create the project, and request a release in production."""
    service = _GitOpsService(
        shared,
        "loyalty",
        create_developer_team("marketing", shared.users),
        description="Awards points for purchases. Deployed by commits to a Git repository.",
    )
    protect_production(service.ci.project, by=shared.users["admin"])
    image = service.ci.build("loyalty", "2.4.0", shared.users["tom"])
    service.ci.upload_reports(image, {"junit": reports.build_junit("loyalty.unit")})
    release = service.ci.create_release("2.4.0", image)
    request = submit(release, service.regions[0], by=service.ci.account)
    try:
        require_git()
    except PermanentError:
        edited = _MANIFESTS.replace(":2.3.0", f":2.4.0@{image.digest}")
        record_example_diff(
            request, Rendering(parse_manifests(_MANIFESTS), parse_manifests(edited))
        )
        # The next dry run would fail, so postpone it until the request has expired.
        ChangeRequest.objects.filter(pk=request.pk).update(dry_run_due_at=F("expires_at"))
    else:
        _create_repository(_get_repository())
        dry_run(request.number)
    return request


def _create_repository(path: Path) -> None:
    """Create a bare repository with a branch for each environment, in the format of git-fast-import(1)."""
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    lines = []
    for name in ("staging", "production"):
        lines += [f"commit refs/heads/{name}", "committer Tom <tom@demo.example> now"]
        lines += ["data <<END", "Add the loyalty service", "END"]
        lines += [f"M 100644 inline {name}/loyalty.yaml", f"data {len(_MANIFESTS)}", _MANIFESTS]
    for arguments, stdin in (
        (["init", "--bare", "--template=", "--initial-branch=production"], ""),
        (["fast-import", "--date-format=now"], "\n".join(lines)),
    ):
        subprocess.run(  # noqa: S603 -- fixed arguments
            ["git", "--git-dir", str(path), *arguments],  # noqa: S607 -- from PATH
            input=stdin.encode(),
            env={"PATH": os.environ.get("PATH", os.defpath)},
            capture_output=True,
            check=True,
        )
