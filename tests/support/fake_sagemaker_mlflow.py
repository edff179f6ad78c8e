"""A simulated SageMaker MLflow endpoint in front of an open source MLflow server, which holds the data.

It checks what sagemaker-mlflow 0.5.0 sends, serves no files itself, and copies them to moto's S3 on the
same address. No real server was compared: the error texts are assumptions.
"""

import hashlib
import re
import uuid

from werkzeug.wrappers import Response

from tests.support.aws import KEY_ID, REGION, SECRET_KEY, MotoServer
from tests.support.mlflow_upstream import HOSTED, Upstream, json_response
from tests.support.sigv4 import read_signed_headers

SERVER_ARN = f"arn:aws:sagemaker:{REGION}:123456789012:mlflow-tracking-server/risk"
APP_ARN = f"arn:aws:sagemaker:{REGION}:123456789012:mlflow-app/app-RISK12345678"
_API = "/api/2.0/mlflow/"
_ACTIONS = {
    "GET registered-models/search": "SearchRegisteredModels",
    "GET registered-models/get": "GetRegisteredModel",
    "GET registered-models/alias": "GetModelVersionByAlias",
    "POST registered-models/alias": "SetRegisteredModelAlias",
    "DELETE registered-models/alias": "DeleteRegisteredModelAlias",
    "GET model-versions/search": "SearchModelVersions",
    "GET model-versions/get": "GetModelVersion",
    "GET model-versions/get-download-uri": "GetDownloadURIForModelVersionArtifacts",
    "POST model-versions/set-tag": "SetModelVersionTag",
    "GET runs/get": "GetRun",
    "POST runs/search": "SearchRuns",
    "GET experiments/search": "SearchExperiments",
    "GET metrics/get-history": "GetMetricHistory",
    "GET logged-models/ID": "GetLoggedModel",
    "POST logged-models/search": "SearchLoggedModels",
}


class FakeSageMakerMlflow:
    """``revoked`` has IAM actions such as ``s3:GetObject``. ``rules`` replace responses."""

    def __init__(self, upstream_url, arn=SERVER_ARN):
        self.upstream, self.arn = Upstream(upstream_url), arn
        self.revoked, self.rules, self.session_token = set(), [], None
        self.aws, self.bucket = MotoServer(), f"mlflow-{uuid.uuid4().hex[:8]}"
        self.aws.client("s3").create_bucket(
            Bucket=self.bucket, CreateBucketConfiguration={"LocationConstraint": REGION}
        )
        self.aws.rules.append(self._respond)
        self.url, self.seen = self.aws.url, self.aws.seen

    def stop(self):
        self.aws.stop()
        self.upstream.http.close()

    def _respond(self, request):
        for rule in list(self.rules):
            if (response := rule(request)) is not None:
                return response
        if request.path.startswith(f"/{self.bucket}"):
            return self._prepare_s3(request)
        if cause := self._find_refusal(request):
            return json_response({"Message": cause}, 403)
        if not request.path.startswith(("/api/2.0/mlflow/", "/api/3.0/mlflow/")):
            return Response("Not found", 404)
        response = self.upstream.forward(request)
        response.data = response.data.replace(HOSTED.encode(), f"s3://{self.bucket}/".encode())
        return response

    def _find_refusal(self, request):
        is_app = ":mlflow-app/" in self.arn
        service = "sagemaker" if is_app else "sagemaker-mlflow"
        arn_header = "x-sm-mlflow-app-arn" if is_app else "x-mlflow-sm-tracking-server-arn"
        signed = read_signed_headers(
            request, key_id=KEY_ID, secret_key=SECRET_KEY, region=REGION, service=service
        )
        is_complete = (
            {"host", "x-amz-content-sha256", arn_header} <= set(signed or ())
            and "connection" not in signed
            and request.headers["X-Amz-Content-SHA256"] == hashlib.sha256(request.data).hexdigest()
        )
        if not is_complete:
            return "The request signature we calculated does not match the signature you provided."
        if request.headers.get("X-Amz-Security-Token") != self.session_token:
            return "The security token included in the request is expired"
        call = re.sub(r"/m-\w+$", "/ID", f"{request.method} {request.path.removeprefix(_API)}")
        action = "sagemaker:CallMlflowAppApi" if is_app else f"{service}:{_ACTIONS.get(call)}"
        if action in self.revoked or request.headers[arn_header] != self.arn:
            return f"User: gatehouse is not authorized to perform: {action} on resource: {self.arn}"
        return ""

    def _prepare_s3(self, request):
        """Copy the requested files from the upstream, and leave the response to moto."""
        from moto.s3.models import s3_backends  # noqa: PLC0415 -- slow to load

        key = request.path.removeprefix(f"/{self.bucket}").strip("/")
        if ("s3:GetObject" if key else "s3:ListBucket") in self.revoked:
            return Response("<Error><Code>AccessDenied</Code></Error>", 403)
        if folder := request.args.get("prefix", "").strip("/"):
            backend = s3_backends["123456789012"]["aws"]
            for path, content in self.upstream.read_folder(folder).items():
                backend.put_object(self.bucket, path, content)
        return None
