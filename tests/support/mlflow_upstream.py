"""The open source MLflow server, real or fake, that holds the data of a simulated managed service."""

import json
import threading

from werkzeug.serving import make_server
from werkzeug.wrappers import Request, Response

from tests.support.aws import QuietHandler
from tests.support.mlflow_writer import MlflowWriter

HOSTED = "mlflow-artifacts:/"
_FILES = "/api/2.0/mlflow-artifacts/artifacts"


def json_response(document, status=200, **headers):
    return Response(json.dumps(document), status, headers, content_type="application/json")


class Upstream:
    def __init__(self, url):
        self.http = MlflowWriter(url).http

    def forward(self, request):
        target = f"{request.path}?{request.query_string.decode()}"
        headers = {"Content-Type": "application/json"}
        answer = self.http.request(request.method, target, content=request.data, headers=headers)
        return Response(answer.content, answer.status_code, content_type="application/json")

    def list_folder(self, folder):
        return self.http.get(_FILES, params={"path": folder}).json().get("files", [])

    def read(self, path):
        """Return a file's content, or None if there is no such file."""
        answer = self.http.get(f"{_FILES}/{path}")
        return answer.content if answer.is_success else None

    def read_folder(self, folder):
        """Return the content of every file below a folder, by its full path."""
        files = {}
        for row in self.list_folder(folder):
            path = f"{folder}/{row['path']}"
            files |= self.read_folder(path) if row.get("is_dir") else {path: self.read(path)}
        return files


class LoopbackServer:
    """Serves a function from requests to responses, and keeps the requests."""

    def __init__(self, respond):
        self.seen = []

        @Request.application
        def application(request):
            request.get_data()
            self.seen.append(request)
            return respond(request)

        self._server = make_server(
            "127.0.0.1", 0, application, threaded=True, request_handler=QuietHandler
        )
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        self._thread = threading.Thread(
            target=self._server.serve_forever, args=(0.02,), daemon=True
        )
        self._thread.start()

    def stop(self):
        self._server.shutdown()
        self._thread.join()
        self._server.server_close()
