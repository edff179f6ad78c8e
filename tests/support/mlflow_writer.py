"""Create test data through the REST API of a fake or real MLflow server."""

import json
import ssl
import time

import httpx


class MlflowWriter:
    """Makes the MLflow calls that a data scientist's client would."""

    def __init__(self, url):
        self.url = url
        # The server speaks plain HTTP, and loading the CA bundle takes longer than most tests.
        no_authorities = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.http = httpx.Client(base_url=url, trust_env=False, verify=no_authorities, timeout=60)

    def close(self):
        self.http.close()

    def call(self, method, call, **body):
        options = {"params": body} if method == "GET" else {"json": body}
        response = self.http.request(method, f"/api/2.0/mlflow/{call}", **options)
        response.raise_for_status()
        return response.json()

    def model(self, name, **fields):
        return self.call("POST", "registered-models/create", name=name, **fields)

    def run(
        self, *, user="anna", tags=(), params=(), metrics=(), datasets=(), finished=True, **fields
    ):
        now = int(time.time() * 1000)
        run_tags = [{"key": "mlflow.user", "value": user}] if user else []
        run_tags += [{"key": key, "value": value} for key, value in dict(tags).items()]
        created = self.call(
            "POST",
            "runs/create",
            experiment_id=fields.pop("experiment_id", "0"),
            user_id=user,
            start_time=now,
            tags=run_tags,
            **fields,
        )
        run_id = created["run"]["info"]["run_id"]
        self.call(
            "POST",
            "runs/log-batch",
            run_id=run_id,
            params=[{"key": key, "value": str(value)} for key, value in dict(params).items()],
            metrics=[{"key": k, "value": v, "timestamp": now, "step": s} for k, v, s in metrics],
        )
        if datasets:
            self.call("POST", "runs/log-inputs", run_id=run_id, datasets=list(datasets))
        if finished:
            self.end(run_id)
        return run_id

    def logged_model(self, run_id, **params):
        """Create an MLflow 3 logged model, on which runs can log metrics."""
        pairs = [{"key": key, "value": value} for key, value in params.items()]
        created = self.call(
            "POST",
            "logged-models",
            experiment_id="0",
            name="model",
            source_run_id=run_id,
            params=pairs,
        )
        model_id = created["model"]["info"]["model_id"]
        if run_id:
            self.call(
                "POST", "runs/outputs", run_id=run_id, models=[{"model_id": model_id, "step": 0}]
            )
        return model_id

    def measure(self, run_id, model_id, *metrics, dataset=None):
        """Log (name, value, step) metrics on a logged model. ``dataset`` is (name, digest)."""
        time.sleep(0.002)  # MLflow orders values by the millisecond
        now = int(time.time() * 1000)
        data = dict(zip(("dataset_name", "dataset_digest"), dataset or (), strict=False))
        rows = [
            {"key": k, "value": v, "timestamp": now, "step": s, "model_id": model_id, **data}
            for k, v, s in metrics
        ]
        self.call("POST", "runs/log-batch", run_id=run_id, metrics=rows)

    def end(self, run_id):
        self.call(
            "POST",
            "runs/update",
            run_id=run_id,
            status="FINISHED",
            end_time=int(time.time() * 1000),
        )

    def version(self, name, *, source="s3://models/nothing", run_id="", **fields):
        body = {"name": name, "source": source, **fields}
        if run_id:
            body["run_id"] = run_id
        created = self.call("POST", "model-versions/create", **body)
        return int(created["model_version"]["version"])

    def prompt(self, name, template, *, is_new=True, **model_config):
        """Register a prompt version with the tags that ``mlflow.genai.register_prompt`` sets."""
        tags = {"mlflow.prompt.is_prompt": "true"}
        if is_new:
            self.model(name, tags=[{"key": key, "value": value} for key, value in tags.items()])
        is_text = isinstance(template, str)
        tags["mlflow.prompt.text"] = template if is_text else json.dumps(template)
        tags["_mlflow_prompt_type"] = "text" if is_text else "chat"
        if model_config:
            tags["_mlflow_prompt_model_config"] = json.dumps(model_config)
        pairs = [{"key": key, "value": value} for key, value in tags.items()]
        return self.version(name, source="dummy-source", tags=pairs)

    def file(self, path, content):
        response = self.http.put(f"/api/2.0/mlflow-artifacts/artifacts/{path}", content=content)
        response.raise_for_status()

    def alias(self, name, alias, version):
        self.call("POST", "registered-models/alias", name=name, alias=alias, version=str(version))

    def remove_alias(self, name, alias):
        self.call("DELETE", "registered-models/alias", name=name, alias=alias)

    def tag(self, name, version, key, value):
        self.call(
            "POST", "model-versions/set-tag", name=name, version=str(version), key=key, value=value
        )

    def stage(self, name, version, stage):
        self.call(
            "POST",
            "model-versions/transition-stage",
            name=name,
            version=str(version),
            stage=stage,
            archive_existing_versions=False,
        )

    def delete_version(self, name, version):
        self.call("DELETE", "model-versions/delete", name=name, version=str(version))

    def delete_model(self, name):
        self.call("DELETE", "registered-models/delete", name=name)

    def rename(self, name, new_name):
        self.call("POST", "registered-models/rename", name=name, new_name=new_name)
