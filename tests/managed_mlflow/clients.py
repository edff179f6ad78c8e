"""Run a maker's MLflow client against a simulation, with nothing from this machine's environment."""

import json
import os
import subprocess
from pathlib import Path

from tests.support import aws, fake_databricks


def read_with_makers_client(connection, name, home):
    server, address, _ = connection
    if address.startswith("arn:"):
        python = os.environ["SAGEMAKER_MLFLOW_PYTHON"]
        variables = {
            "MLFLOW_TRACKING_URI": address,
            "SAGEMAKER_MLFLOW_CUSTOM_ENDPOINT": server.url,
            "MLFLOW_S3_ENDPOINT_URL": server.url,
            "AWS_ACCESS_KEY_ID": aws.KEY_ID,
            "AWS_SECRET_ACCESS_KEY": aws.SECRET_KEY,
            "AWS_DEFAULT_REGION": aws.REGION,
            "AWS_EC2_METADATA_DISABLED": "true",
        }
    else:
        python = os.environ["MLFLOW_PYTHON"]
        variables = {
            "MLFLOW_TRACKING_URI": "databricks",
            "MLFLOW_REGISTRY_URI": "databricks-uc",
            "DATABRICKS_HOST": server.url,
            "DATABRICKS_CLIENT_ID": fake_databricks.CLIENT_ID,
            "DATABRICKS_CLIENT_SECRET": fake_databricks.CLIENT_SECRET,
            "DATABRICKS_AUTH_TYPE": "oauth-m2m",
        }
    home.mkdir(exist_ok=True)
    result = subprocess.run(
        [python, Path(__file__).with_name("makers_client.py"), name, home],
        env={
            "HOME": str(home),
            "MLFLOW_DISABLE_TELEMETRY": "true",
            "MLFLOW_HTTP_REQUEST_MAX_RETRIES": "0",
            **variables,
        },
        cwd=home,
        capture_output=True,
        text=True,
        timeout=180,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)
