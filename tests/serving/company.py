"""What the projects of a journey share: Gatehouse, MLflow, the cluster and a chart repository.

Alice is an engineer and administers Gatehouse, Dana trains models, and Rita reviews them.
"""

import json
import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from tests.cluster.conftest import KUBECONFIG
from tests.cluster.documented_roles import read_role_rules, use_account
from tests.journeys.model_tutorial import PYTHON, run_mlflow, use_mlflow_python
from tests.journeys.team import create_first_account
from tests.serving.workload import DEPLOYMENT
from tests.support.fake_forge import FakeForge
from tests.support.manual_reader import Reader, open_reader

CLUSTER = "main"
CHART_VERSIONS = {"staging": "1.1.0", "production": "1.0.0"}
RULES = [*read_role_rules("kubernetes.md"), *read_role_rules("helm.md")]


@dataclass
class Company:
    """A running installation, and its one browser.

    Attributes:
        forms: the paths of the forms that Alice has submitted. A preview is not a submission.
    """

    reader: Reader
    kubectl: object
    mlflow: str
    charts: str
    account_namespace: str
    cleanup: ExitStack
    user: str = "alice"
    forms: list[str] = field(default_factory=list)
    trainer_token: str = ""

    @property
    def url(self) -> str:
        return f"http://localhost:{self.reader.port}"

    def sign_in(self, name: str) -> None:
        if name != self.user:
            self.reader.open(self.url)
            self.reader.sign_in(name)
        self.user = name

    def count_form(self, response) -> None:
        path = response.url.removeprefix(self.url)
        is_form = response.request.method == "POST" and response.status != 200
        if is_form and self.user == "alice" and "/login/" not in path:
            self.forms.append(path)

    def get(self, path: str) -> dict:
        """Read the API as the user who is signed in."""
        response = self.reader.page.request.get(f"{self.url}/api/v1/{path}")
        assert response.ok, response.text()
        return response.json()

    def start_mlflow_client(self) -> None:
        answers, writer = os.pipe()
        self._client = subprocess.Popen(
            [PYTHON, Path(__file__).with_name("mlflow_client.py"), str(writer)],
            stdin=subprocess.PIPE, text=True, pass_fds=[writer], cwd=self.reader.directory,
            env=self.reader.environment | {"MLFLOW_TRACKING_URI": self.mlflow},
        )  # fmt: skip
        os.close(writer)
        self._answers = self.cleanup.enter_context(os.fdopen(answers))
        self.cleanup.enter_context(self._client)

    def call_mlflow(self, function: str, **arguments):
        """Call a function of ``mlflow_client.py``."""
        print(json.dumps([function, arguments]), file=self._client.stdin, flush=True)
        answer = json.loads(self._answers.readline())
        assert "error" not in answer, answer["error"]
        return answer["result"]

    def create_namespace(self, name: str) -> None:
        """Gatehouse's account gets only the Roles in the manual."""
        self.kubectl("create", "namespace", name)
        self.cleanup.callback(self.kubectl, "delete", "namespace", name, "--wait=false")
        role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "rules": RULES}
        role["metadata"] = {"name": "gatehouse"}
        self.kubectl(
            "create",
            "-n",
            name,
            "-f-",
            stdin=json.dumps(role),
        )
        account = f"--serviceaccount={self.account_namespace}:gatehouse"
        self.kubectl("create", "rolebinding", "gatehouse", "-n", name, "--role=gatehouse", account)

    def create_trainer_token(self) -> None:
        self.sign_in("dana")
        self.reader.follow("""
            Open <http://localhost:8123/account/tokens/>, and enter `Training` in **Token name**.
            Check **Read**, check **Register artifact versions and add evidence**,
            and check **Create releases**.
            Select **Create token**, and select **Copy**.
        """)
        self.trainer_token = self.reader.paste()


def publish_charts(reader: Reader, forge: FakeForge) -> str:
    """Return the URL of a repository with each version of the chart `api`."""
    chart, url = reader.directory / "api", f"http://127.0.0.1:{forge.port}"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: api\nversion: 1.0.0\n")
    placeholders = {key: f"{{{{ .Values.{key} }}}}" for key in ("image", "model", "mlflow")}
    (chart / "templates/api.yaml").write_text(DEPLOYMENT.format(**placeholders))
    for version in CHART_VERSIONS.values():
        reader.run(f"helm package {chart} --version {version} --destination ~/charts\n")
    reader.run(f"helm repo index ~/charts --url {url}\n")
    forge.files = {f"/{path.name}": path.read_bytes() for path in reader.directory.glob("charts/*")}
    return url


@contextmanager
def start_company(browser, kubectl, namespace: str, directory: Path):
    """Start an installation whose only account is Alice's."""
    with ExitStack() as stack:
        mlflow = stack.enter_context(run_mlflow(directory))
        forge = stack.enter_context(FakeForge(directory))
        reader = stack.enter_context(open_reader(browser))
        reader.environment |= {
            "PATH": os.pathsep.join(filter(None, map(os.getenv, ("PATH", "KUBERNETES_BIN")))),
            "OUTGOING_ALLOWED_HOSTS": "127.0.0.1",
            "CARRY_OUT_STEADY_SECONDS": "1",
            "CARRY_OUT_PATIENCE_SECONDS": "10",
        }
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        reader.environment["KUBECONFIG"] = KUBECONFIG
        use_mlflow_python(reader)
        company = Company(reader, kubectl, mlflow, publish_charts(reader, forge), namespace, stack)
        company.start_mlflow_client()
        shutil.copy(KUBECONFIG, reader.layout.clusters / CLUSTER)
        use_account(kubectl, reader.layout.clusters / CLUSTER, namespace, RULES)
        create_first_account(reader)
        reader.page.on("response", company.count_form)
        yield company
