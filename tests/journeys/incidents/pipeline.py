"""A service whose pipeline copies a file to a host. A webhook starts its deployment jobs."""

import base64
import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

from tests.journeys.incidents.service import Service

SECRET = "whsec_" + base64.b64encode(b"only for the incident journey").decode()
SCRIPTS = {
    "build.sh": "#!/bin/sh -e\ncp code app.bin\ncp -r results reports\necho built >> ~/builds\n",
    "deploy.sh": """\
#!/bin/sh -e
[ ! -e ~/disk-full ]
mkdir -p ~/"$1"
cp settings app.bin ~/"$1"
case $(cat fault) in
  crash) exit 1 ;;
  hang) exec sleep 300 ;;
esac
""",
}


class TriggerHandler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        service = self.server.service
        request = event["change_request"]
        if service.is_ci_up and request not in service.jobs:
            service.start_job("main", request)
        self.send_response(204 if service.is_ci_up else 503)
        self.end_headers()


class PipelineService(Service):
    scripts = SCRIPTS
    build_output = "app.bin"

    def __init__(self, people, slug: str) -> None:
        super().__init__(people, slug)
        self.is_ci_up = True
        self.ci = HTTPServer(("127.0.0.1", 0), TriggerHandler)
        self.ci.service = self
        threading.Thread(target=self.ci.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.ci.shutdown()
        self.ci.server_close()
        super().close()

    def choose_target(self) -> None:
        self.reader.follow("Choose `Your pipeline (easiest)` in **Deployed by**.")

    def finish_setup(self) -> None:
        self.people.open("alice", f"/projects/{self.slug}/pipeline/trigger/")
        self.reader.follow(f"""
            Enter `http://127.0.0.1:{self.ci.server_port}/` in **URL**, and enter `{SECRET}` in **Token**.
        """)
        self.people.page.locator("main form .btn-primary").click()

    def start_release(self, version: str, **files: str) -> str:
        """A manual run saves the trigger's delay. Rollbacks and emergency changes use the trigger."""
        request = super().start_release(version, **files)
        if request not in self.jobs:
            self.start_job("main", request)
        return request

    def read_version(self, environment: str = "production") -> str:
        return (self.home / environment / "app.bin").read_text()

    @contextmanager
    def failing_deployments(self):
        (self.home / "disk-full").touch()
        yield
        (self.home / "disk-full").unlink()

    def fix_manually(self, version: str) -> str:
        (self.home / "production/app.bin").write_text(version)
        return "--digest sha256:$(sha256sum ~/production/app.bin | cut -c1-64)"
