#!/bin/sh
# Start the MLflow server with PostgreSQL, reading its secrets from files.
set -eu
password=$(cat /run/secrets/mlflow_password)
# Without a fixed key, MLflow cannot decrypt its webhooks after a restart.
MLFLOW_WEBHOOK_SECRET_ENCRYPTION_KEY=$(cat /run/secrets/mlflow_webhook_key)
export MLFLOW_WEBHOOK_SECRET_ENCRYPTION_KEY
# Pass the URI in the environment to keep the password off the command line.
MLFLOW_BACKEND_STORE_URI="postgresql+psycopg://mlflow:${password}@postgres:5432/mlflow"
export MLFLOW_BACKEND_STORE_URI
mkdir -p /var/lib/mlflow/artifacts "${TMPDIR:-/tmp}"
# Earlier versions stored experiment artifacts one level higher.
for experiment in /var/lib/mlflow/[0-9]*; do
  [ ! -d "$experiment" ] || mv "$experiment" /var/lib/mlflow/artifacts/
done
exec mlflow server --host 0.0.0.0 --port 5000 --workers 1 \
  --artifacts-destination /var/lib/mlflow/artifacts --serve-artifacts
