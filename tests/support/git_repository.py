"""A GitOps repository for tests, written and read with the real Git."""

import os
import subprocess
from pathlib import Path

IMAGE = "registry.example.com/payments-api"
DEPLOYMENT = f"""\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 1
  selector:
    matchLabels: {{app: api}}
  template:
    metadata:
      labels: {{app: api}}
    spec:
      containers:
        - name: app
          image: "{IMAGE}:0.9"  # set by Gatehouse
"""
KUSTOMIZATION = f"""\
# Staging
resources:
  - ../base
images:
  - name: {IMAGE}
    newTag: "0.9"  # set by Gatehouse
"""
FILES = {
    "README.md": "Manifests\n",
    "plain/api.yaml": DEPLOYMENT,
    "base/api.yaml": DEPLOYMENT,
    "base/kustomization.yaml": "resources: [api.yaml]\n",
    "staging/kustomization.yaml": KUSTOMIZATION,
    "chart/Chart.yaml": "apiVersion: v2\nname: api\nversion: 1.0.0\n",
    "chart/values.yaml": f"replicas: 1\nimage:\n  repository: {IMAGE}\n  tag: latest\n",
    "chart/templates/api.yaml": DEPLOYMENT.replace(
        f"{IMAGE}:0.9", "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
    ).replace("replicas: 1", "replicas: {{ .Values.replicas }}"),
    "values/staging.yaml": "# Staging\nreplicas: 2  # enough\nimage:\n  tag: '0.9'\n",
}


class Link(str):
    """The target of a symbolic link, in place of a file's content."""

    __slots__ = ()


class GitRepository:
    """A bare repository with the files on branch main."""

    def __init__(self, path: Path, files=FILES):
        self.path = path
        path.mkdir(parents=True)
        self.git("init", "--bare", "--template=", "--initial-branch=main")
        self.commit(files, parent=None)

    def git(self, *arguments: str, stdin: str = "") -> str:
        identity = ["-c", "user.name=Dana", "-c", "user.email=dana@example.com"]
        result = subprocess.run(
            ["git", "--git-dir", self.path, *identity, *arguments],
            input=stdin.encode(),
            capture_output=True,
            env={"PATH": os.environ["PATH"]},
            check=False,
        )
        assert result.returncode == 0, result.stderr
        return result.stdout.decode()

    def commit(self, files, branch="main", parent="") -> str:
        """Commit the files on top of the branch, or of ``parent``, and return the commit."""
        lines = [
            f"commit refs/heads/{branch}",
            "committer Dana <dana@example.com> now",
            "data 4",
            "Edit",
        ]
        if parent is not None:
            lines.append(f"from {parent or self.tip(branch)}")
        for name, text in files.items():
            mode = 120000 if isinstance(text, Link) else 100644
            lines += [f"M {mode} inline {name}", f"data {len(text.encode())}", text]
        self.git("fast-import", "--force", "--date-format=now", stdin="\n".join([*lines, ""]))
        return self.tip(branch)

    def replace(self, name: str, old: str, new: str, branch="main") -> str:
        text = self.read(name, branch)
        assert old in text
        return self.commit({name: text.replace(old, new)}, branch)

    def tip(self, branch="main") -> str:
        return self.git("rev-parse", branch).strip()

    def read(self, name: str, revision="main") -> str:
        return self.git("show", f"{revision}:{name}")

    def subjects(self) -> list[str]:
        """Return the subjects of Gatehouse's commits on main, newest first."""
        return self.git("log", "--author=Gatehouse", "--format=%s", "main").splitlines()
