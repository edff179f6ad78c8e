"""Run rendered pods as local processes, in place of a kubelet and a container engine.

Each pod gets the image's and the chart's environment and nothing else. Container paths move below a
private directory, so pods share no files except through a claim.
"""

import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

import httpx
from django.conf import settings
from django.core.management import call_command
from django.test import override_settings

from devkit.launcher.ports import free_port
from tests.support import plain_http
from tests.support.chart import CHECKOUT, get_environment
from tests.support.wait import wait_for

_CONTAINER_PATH = re.compile(r"(?:^|(?<==))(?=/(?:tmp\b|(?:etc|run|var/lib)/gatehouse))")


def read_image_environment() -> dict[str, str]:
    stage = (CHECKOUT / "Dockerfile").read_text().partition("FROM runtime AS gatehouse")[2]
    lines = re.findall(r"^ENV (.*)", stage.replace("\\\n", " "), re.MULTILINE)
    return dict(pair.split("=", 1) for pair in " ".join(lines).split())


def collect_static_files(directory: Path) -> Path:
    """Like the image's build, but without the slow compression."""
    backend = {"BACKEND": "django.contrib.staticfiles.storage.ManifestStaticFilesStorage"}
    storages = settings.STORAGES | {"staticfiles": backend}
    with override_settings(STATIC_ROOT=directory, STORAGES=storages):
        call_command("collectstatic", interactive=False, verbosity=0)
    return directory


@dataclass
class Node:
    """Holds the Secrets and claims, and stops its pods on `close()`."""

    home: Path
    secrets: dict[str, dict[str, str]]
    """The data of each Secret and ConfigMap."""
    pods: list[Pod] = field(default_factory=list)

    @cached_property
    def static_root(self) -> Path:
        return collect_static_files(self.home / "static")

    def start(self, name: str, spec: dict) -> Pod:
        pod = Pod(self, f"{name}-{len(self.pods)}", spec)
        self.pods.append(pod)
        return pod

    def run_job(self, name: str, spec: dict) -> str:
        """Run the pod to completion and return its log."""
        pod = self.start(name, spec)
        assert pod.process.wait(timeout=600) == 0, pod.log
        return pod.log

    def claim(self, name: str) -> Path:
        path = self.home / "claims" / name
        path.mkdir(parents=True, exist_ok=True)
        return path

    def close(self) -> None:
        for pod in self.pods:
            pod.kill()


class Pod:
    def __init__(self, node: Node, name: str, spec: dict) -> None:
        self.node, self.name, self.root, self.port = node, name, node.home / name, free_port()
        [self.container] = spec["containers"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        self.mounts = [
            self._mount(volumes[mount["name"]], Path(f"{self.root}{mount['mountPath']}"))
            for mount in self.container["volumeMounts"]
        ]
        variables = read_image_environment() | get_environment(spec) | {"TMPDIR": "/tmp"}  # noqa: S108 -- in the pod
        self.environment = {name: self._localize(value) for name, value in variables.items()} | {
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "HOME": str(self.root / "nonexistent"),
            "STATIC_ROOT": str(node.static_root),
            "PYTHONUNBUFFERED": "1",
        }
        with (node.home / f"{name}.log").open("wb") as log:
            self.process = subprocess.Popen(
                [self._localize(argument) for argument in self.container["command"]],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=CHECKOUT,
                env=self.environment, start_new_session=True,
            )  # fmt: skip
        self._is_killed = False

    def _localize(self, text: str) -> str:
        text = text.replace("0.0.0.0:8000", f"127.0.0.1:{self.port}")
        return _CONTAINER_PATH.sub(str(self.root), text)

    def _mount(self, volume: dict, path: Path) -> Path:
        path.parent.mkdir(parents=True, exist_ok=True)
        if claim := volume.get("persistentVolumeClaim"):
            path.symlink_to(self.node.claim(claim["claimName"]))
            return path
        path.mkdir()
        for parent in volume.get("projected", {"sources": [volume]})["sources"]:
            if source := parent.get("secret") or parent.get("configMap"):
                data = self.node.secrets[source.get("name") or source["secretName"]]
                items = source.get("items") or [{"key": key, "path": key} for key in data]
                # Like the kubelet, publish each file as a link into a hidden directory.
                (path / "..data").mkdir(exist_ok=True)
                for item in items:
                    (path / "..data" / item["path"]).write_text(data[item["key"]])
                    (path / "..data" / item["path"]).chmod(0o440)
                    (path / item["path"]).symlink_to(f"..data/{item['path']}")
        return path

    @property
    def log(self) -> str:
        return (self.node.home / f"{self.name}.log").read_text(errors="replace")

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def find_writes_to_root(self) -> list[Path]:
        """Return the files and directories that a read-only root file system would have refused."""
        return [
            path
            for path in self.root.rglob("*")
            if not any(path.is_relative_to(m) or m.is_relative_to(path) for m in self.mounts)
        ]

    def execute(self, *command: str, stdin: str = "") -> subprocess.CompletedProcess:
        """Like `kubectl exec`."""
        return subprocess.run(
            command, input=stdin, cwd=CHECKOUT, env=self.environment,
            capture_output=True, text=True, check=False,
        )  # fmt: skip

    def passes(self, kind: str, timeout: float | None = None) -> bool:
        """Run the startup, readiness or liveness probe once."""
        assert self.process.poll() is None, f"{self.name} exited:\n{self.log}"
        probe = self.container[f"{kind}Probe"]
        if "exec" in probe:
            return self.execute(*probe["exec"]["command"]).returncode == 0
        url = self.url + probe["httpGet"]["path"]
        try:
            return plain_http.get(url, timeout=timeout or probe["timeoutSeconds"]).is_success
        except httpx.TransportError:
            return False

    def wait_until_ready(self) -> None:
        for kind in ("startup", "readiness"):
            if f"{kind}Probe" in self.container:
                wait_for(lambda kind=kind: self.passes(kind), seconds=180, every=0.5)

    def send_signal(self, number: int) -> None:
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        if not self._is_killed:
            with suppress(ProcessLookupError):
                self.send_signal(signal.SIGKILL)
            self._is_killed = True
            self.process.wait()
