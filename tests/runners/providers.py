"""A simulated GitHub and GitLab that run each push and dispatch in a real runner, in a fresh clone."""

import json
import os
import re
import subprocess
from concurrent.futures import Future, ThreadPoolExecutor
from itertools import count
from pathlib import Path
from urllib.parse import quote

from tests.support.fake_training_tools import GitHub, GitLab
from tests.support.oidc_issuer import Issuer
from tests.support.programs import find_program

SERVER, REPOSITORY = "https://git.example.com", "acme/orders"


class Provider:
    """`variables` are the repository's CI settings. `dispatched` has the runs that Gatehouse started."""

    other_files = ()

    def __init__(self, source: Path, audience: str) -> None:
        self.source, self.audience, self.issuer = source, audience, Issuer()
        self.api = self.api_class().for_deployments()
        self.api.path, self.api.on_start = self.api_path, self._dispatch
        self.pool, self.numbers = ThreadPoolExecutor(4), count(1000)
        self.variables, self.dispatched = {}, []

    def close(self) -> None:
        self.api.stop()
        self.pool.shutdown()
        self.issuer.close()

    def push(self, ref: str, run_id=None, **variables) -> Future:
        """Start the pipeline. A rerun has the ID of the first run."""
        return self.pool.submit(self._run, ref, run_id or next(self.numbers), {}, variables, "push")

    def run_schedule(self, ref="refs/heads/main") -> Future:
        return self.pool.submit(self._run, ref, next(self.numbers), {}, {}, "schedule")

    def list_jobs(self, run: Future) -> set[str]:
        """Wait for a run, and return the jobs that it started."""
        return set(re.findall(self.job_pattern, run.result().stdout, re.MULTILINE))

    def run_manually(self, run_id=None, **inputs) -> Future:
        return self.pool.submit(
            self._run,
            "refs/heads/main",
            run_id or next(self.numbers),
            inputs,
            {},
            self.manual_event,
        )

    def _dispatch(self, run, inputs) -> None:
        future = self.run_manually(run["id"], **inputs)
        future.add_done_callback(
            lambda _: run.update(self.describe_end(future.result().returncode))
        )
        self.dispatched.append((inputs["request"], future))

    def _run(self, ref, run_id, inputs, variables, event):
        home = self.source.parent / "runs" / str(next(self.numbers))
        clone, name = home / "orders", ref.split("/", 2)[2]
        for arguments in (
            ["clone", "--branch", name, self.source, clone],
            ["-C", clone, "remote", "set-url", "origin", f"{SERVER}/{REPOSITORY}.git"],
        ):
            subprocess.run(["git", *arguments], check=True, capture_output=True)
        command = self.build_command(home, ref, run_id, inputs, variables, event)
        path = os.pathsep.join([str(Path(command[0]).parent), "/usr/local/bin:/usr/bin:/bin"])
        result = subprocess.run(
            command, cwd=clone, env={"PATH": path, "HOME": str(home), "ACT_DISABLE_VERSION_CHECK": "1"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            check=False, timeout=300,
        )  # fmt: skip
        print(f"--- {ref} {inputs}: {result.returncode}\n{result.stdout}", flush=True)  # noqa: T201 -- shown on failure
        return result


def _options(flag: str, values: dict) -> list[str]:
    return [word for name, value in values.items() for word in (flag, f"{name}={value}")]


class Act(Provider):
    title, file_name = "GitHub Actions", ".github/workflows/release.yml"
    api_class, api_path = GitHub, f"/api/v3/repos/{REPOSITORY}/actions/workflows/release.yml"
    id_labels = ("Repository ID", "Owner ID")
    manual_event, job_pattern = "workflow_dispatch", r"^\[(.+?) *\] ⭐ Run Set up job"

    def describe_end(self, status):
        return {"status": "completed", "conclusion": "failure" if status else "success"}

    def use_file(self, name: str) -> None:
        self.file_name = f".github/workflows/{name}"
        self.api.path = self.api_path.replace("release.yml", name)

    def build_command(self, home, ref, run_id, inputs, variables, event):
        """A dispatch names its workflow. Other events go to all of them."""
        (home / "event.json").write_text(json.dumps({"ref": ref, "inputs": inputs}))
        claims = {"repository_id": "7", "repository_owner_id": "7", "ref": ref, "event_name": event}
        environment = variables | {
            "GITHUB_SERVER_URL": SERVER,
            "GITHUB_REPOSITORY": REPOSITORY,
            "GITHUB_RUN_ID": run_id,
            "ACTIONS_ID_TOKEN_REQUEST_URL": f"{self.issuer.url}/mint?job={quote(json.dumps(claims))}",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": str(home),
        }
        return [
            find_program("act"), event, "-P", "ubuntu-latest=-self-hosted", "-e", home / "event.json",
            "--no-cache-server", "--container-daemon-socket", "-", "-s", "GITHUB_TOKEN=unused",
            *(["-W", self.file_name] if inputs else []),
            *_options("--env", environment), *_options("--var", self.variables),
            *_options("-s", {name: value for name, value in self.variables.items() if "TOKEN" in name}),
        ]  # fmt: skip


class GitLabCiLocal(Provider):
    title, file_name = "GitLab CI", ".gitlab-ci.yml"
    other_files = (".gitlab/ci/gatehouse-workflow.yml",)
    api_class, api_path = GitLab, f"/api/v4/projects/{quote(REPOSITORY, safe='')}"
    id_labels = ("GitLab project ID", "Group ID")
    manual_event, job_pattern = "api", r"^(.+?) +starting shell"

    def describe_end(self, status):
        return {"status": "failed" if status else "success"}

    def build_command(self, home, ref, run_id, inputs, variables, event):
        _, kind, name = ref.split("/", 2)
        claims = {
            "project_id": "7",
            "namespace_id": "7",
            "ref_path": ref,
            "pipeline_source": event,
        }
        variables = (
            {"CI_COMMIT_BRANCH": "", "CI_COMMIT_REF_NAME": name}
            | self.variables
            | variables
            | {
                "CI_COMMIT_TAG" if kind == "tags" else "CI_COMMIT_BRANCH": name,
                "CI_PIPELINE_ID": run_id,
                "CI_PIPELINE_SOURCE": event,
                "GATEHOUSE_ID_TOKEN": self.issuer.token(**claims, aud=self.audience),
            }
        )
        return [
            find_program("gitlab-ci-local"), "--force-shell-executor", "--shell-isolation", "--no-color",
            *_options("--variable", variables), *_options("--input", inputs),
        ]  # fmt: skip
