"""Start either simulated MLflow service, and describe the registry that connects to it."""

from contextlib import contextmanager
from typing import NamedTuple

from tests.support import aws, fake_databricks, fake_sagemaker_mlflow

SERVICES = ("databricks", "sagemaker")


class Connection(NamedTuple):
    server: object
    tracking_url: str
    secret: str


@contextmanager
def simulate(service, upstream_url):
    if service == "databricks":
        server = fake_databricks.FakeDatabricks(upstream_url)
        connection = Connection(server, fake_databricks.WORKSPACE, fake_databricks.OAUTH_SECRET)
    else:
        is_app = service == "sagemaker app"
        arn = fake_sagemaker_mlflow.APP_ARN if is_app else fake_sagemaker_mlflow.SERVER_ARN
        server = fake_sagemaker_mlflow.FakeSageMakerMlflow(upstream_url, arn)
        connection = Connection(server, arn, aws.SECRET)
    try:
        yield connection
    finally:
        server.stop()
