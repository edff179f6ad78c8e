# syntax=docker/dockerfile:1
# Builds two images: `gatehouse` (the default, used by all Gatehouse processes) and `mlflow`.

FROM python:3.14-slim-bookworm AS builder
ENV PYTHONDONTWRITEBYTECODE=1 UV_PYTHON_DOWNLOADS=never UV_LINK_MODE=copy
COPY requirements/bootstrap.lock /requirements/
RUN pip install --no-cache-dir --require-hashes --no-deps --only-binary :all: \
      -r /requirements/bootstrap.lock


FROM builder AS packages
COPY requirements/base.lock /requirements/
RUN python -m venv --without-pip /opt/gatehouse \
 && uv pip sync --no-cache --compile-bytecode --require-hashes --only-binary :all: \
      --python /opt/gatehouse/bin/python /requirements/base.lock


FROM builder AS mlflow-packages
COPY requirements/mlflow.lock /requirements/
RUN python -m venv --without-pip /opt/mlflow \
 && uv pip sync --no-cache --compile-bytecode --require-hashes --only-binary :all: \
      --python /opt/mlflow/bin/python /requirements/mlflow.lock


# Debian's package contains the signing key of the PostgreSQL project's package repository.
FROM python:3.14-slim-bookworm AS postgres-key
RUN apt-get update && apt-get install --yes --no-install-recommends postgresql-common


# The builds that the tests use. Neither needs a library from this environment.
FROM mambaorg/micromamba:2 AS renderers
ARG HELM_VERSION=4.2.0
ARG KUSTOMIZE_VERSION=5.8.1
RUN micromamba create --yes --prefix /tmp/renderers --channel conda-forge \
      "kubernetes-helm=$HELM_VERSION" "kustomize=$KUSTOMIZE_VERSION"


FROM python:3.14-slim-bookworm AS runtime
ENV PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1
RUN groupadd --gid 10001 gatehouse \
 && useradd --uid 10001 --gid gatehouse --no-create-home --home-dir /nonexistent \
      --shell /usr/sbin/nologin gatehouse


FROM runtime AS mlflow
ENV PATH=/opt/mlflow/bin:$PATH MLFLOW_SERVER_ENABLE_JOB_EXECUTION=false
COPY --from=mlflow-packages /opt/mlflow /opt/mlflow
COPY --chmod=0755 docker/mlflow.sh /usr/local/bin/serve-mlflow
RUN install -d -o gatehouse -g gatehouse /var/lib/mlflow
USER 10001:10001
EXPOSE 5000
HEALTHCHECK --interval=15s --timeout=5s --start-period=90s --retries=5 \
  CMD ["python", "-c", "import urllib.request as u; u.urlopen('http://127.0.0.1:5000/health', timeout=4)"]
CMD ["serve-mlflow"]


FROM runtime AS gatehouse
ENV PATH=/opt/gatehouse/bin:$PATH \
    DJANGO_SETTINGS_MODULE=portal.settings.production \
    STATIC_ROOT=/app/staticfiles \
    EVIDENCE_ROOT=/var/lib/gatehouse/evidence \
    LOG_ROOT=/var/lib/gatehouse/log \
    PACKS_ROOT=/var/lib/gatehouse/packs \
    PACK_KEY_FILE=/var/lib/gatehouse/pack-key/key \
    STREAMING_ROOT=/var/lib/gatehouse/stream \
    STREAMING_SECRETS_DIR=/etc/gatehouse/streaming \
    NOTIFICATION_SECRETS_DIR=/etc/gatehouse/notifications \
    GATE_SECRETS_DIR=/etc/gatehouse/gates \
    KUBERNETES_CREDENTIALS_DIR=/etc/gatehouse/credentials/clusters \
    WEBHOOK_SECRETS_DIR=/etc/gatehouse/credentials/webhooks \
    MLFLOW_CREDENTIALS_DIR=/etc/gatehouse/credentials/models \
    WEB_THREADS=8 \
    LOG_JSON=True
# Git pushes checkpoints to a repository, often over SSH. `backup` and `restore` need a PostgreSQL
# client that is at least as new as the server, which Debian's is not.
ARG POSTGRES_VERSION=18
ENV PATH=/usr/lib/postgresql/$POSTGRES_VERSION/bin:$PATH
COPY --from=postgres-key /usr/share/postgresql-common/pgdg/apt.postgresql.org.asc /usr/share/keyrings/
RUN echo "deb [signed-by=/usr/share/keyrings/apt.postgresql.org.asc]" \
      "https://apt.postgresql.org/pub/repos/apt bookworm-pgdg main" >/etc/apt/sources.list.d/pgdg.list \
 && apt-get update && apt-get install --yes --no-install-recommends git openssh-client \
      "postgresql-client-$POSTGRES_VERSION" \
 && rm -rf /var/lib/apt/lists/*
COPY --from=renderers --chown=0:0 --chmod=0755 \
     /tmp/renderers/bin/helm /tmp/renderers/bin/kustomize /usr/local/bin/
WORKDIR /app
COPY --from=packages /opt/gatehouse /opt/gatehouse
COPY . /app
# The files have the checkout's modes, and the application's user does not own them. Static files are
# collected at build time. The URLs are placeholders and are never contacted.
RUN find /app ! -type l ! -perm -0444 -exec chmod a+rX {} + \
 && SECRET_KEY=only-for-collectstatic PRIVACY_KEY=only-for-collectstatic ALLOWED_HOSTS=localhost \
    DATABASE_URL=postgresql://localhost/none REDIS_URL=redis://localhost/0 \
      python manage.py collectstatic --no-input --verbosity 0 \
 && install -d -o gatehouse -g gatehouse /var/lib/gatehouse /var/lib/gatehouse/evidence \
      /var/lib/gatehouse/log /var/lib/gatehouse/signer /var/lib/gatehouse/packs \
      /var/lib/gatehouse/pack-key /var/lib/gatehouse/stream /var/lib/gatehouse/checkpoints
USER 10001:10001
EXPOSE 8000
HEALTHCHECK --interval=15s --timeout=5s --start-period=30s --retries=3 \
  CMD ["python", "-c", "import urllib.request as u; u.urlopen('http://127.0.0.1:8000/livez', timeout=4)"]
CMD ["gunicorn", "portal.wsgi", "--bind", "0.0.0.0:8000", \
     "--worker-class", "portal.server.worker.LongPollWorker", \
     "--workers", "2", "--threads", "8", "--preload", "--worker-tmp-dir", "/dev/shm", "--no-control-socket"]
