# Run Gatehouse in containers:  docker/make-secrets.sh && docker compose up --build
# Then:  docker compose exec web python manage.py create_admin USERNAME
# Put your settings in .env. See docs/administration/configuration.md.
name: gatehouse

x-logging: &logging
  driver: json-file
  options: {max-size: 20m, max-file: "5"}

x-hardened: &hardened
  logging: *logging
  # After a crash, the engine stops the containers that it finds, and `unless-stopped` would leave them so.
  restart: always
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges=true"]
  # /tmp is in memory, so its size is limited. Uploads are buffered here.
  tmpfs: ["/tmp:size=1g,mode=1777"]

# The process updates LIVENESS_FILE for as long as its work loop does not hang.
x-alive: &alive
  test: ["CMD-SHELL", "find /tmp/alive -mmin -3 | grep -q ."]
  interval: 60s
  timeout: 5s
  retries: 3
  start_period: 60s

x-gatehouse: &gatehouse
  <<: *hardened
  image: gatehouse:local
  pull_policy: never
  user: "10001:10001"
  # Every setting in .env applies. Keys and connection URLs are the files in secrets/.
  env_file: [{path: .env, required: false}]
  environment: &environment
    DJANGO_SETTINGS_MODULE: portal.settings.production
    # MLflow sends webhooks to the host name `web`.
    ALLOWED_HOSTS: "${ALLOWED_HOSTS:-${GATEHOUSE_HOST:-localhost}},localhost,127.0.0.1,web"
    CSRF_TRUSTED_ORIGINS: "${CSRF_TRUSTED_ORIGINS:-${GATEHOUSE_URL:-${PUBLIC_URL:-http://localhost:${GATEHOUSE_PORT:-8000}}}}"
    PUBLIC_URL: &public_url "${GATEHOUSE_URL:-${PUBLIC_URL:-http://localhost:${GATEHOUSE_PORT:-8000}}}"
    # Set SECURE_SSL_REDIRECT to True behind a proxy that terminates TLS and sends X-Forwarded-Proto.
    # TRUSTED_PROXIES is the number of proxies that append to X-Forwarded-For.
    SECURE_SSL_REDIRECT: "${SECURE_SSL_REDIRECT:-False}"
    TRUSTED_PROXIES: "${TRUSTED_PROXIES:-0}"
    SECRET_KEY_FILE: /run/secrets/secret_key
    PRIVACY_KEY_FILE: /run/secrets/privacy_key
    DATABASE_URL_FILE: /run/secrets/database_url
    REDIS_URL_FILE: /run/secrets/redis_url
    CACHE_URL_FILE: /run/secrets/cache_url
    # Internal hosts that Gatehouse may connect to. Public hosts need no entry.
    OUTGOING_ALLOWED_HOSTS: "${OUTGOING_ALLOWED_HOSTS:-mlflow}"
    # For example /etc/gatehouse/witnesses/policy. See docs/administration/witnesses.md for the file formats.
    WITNESS_POLICY_FILE: "${WITNESS_POLICY_FILE:-}"
    TIMESTAMP_ROOTS_FILE: "${TIMESTAMP_ROOTS_FILE:-}"
    DEFAULT_FROM_EMAIL: "${DEFAULT_FROM_EMAIL:-gatehouse@localhost}"
    EMAIL_HOST: "${EMAIL_HOST:-localhost}"
    EMAIL_PORT: "${EMAIL_PORT:-25}"
    EMAIL_USE_TLS: "${EMAIL_USE_TLS:-False}"
    EMAIL_HOST_USER: "${EMAIL_HOST_USER:-}"
    EMAIL_HOST_PASSWORD_FILE: "${EMAIL_HOST_PASSWORD_FILE:-}"
  secrets: [secret_key, privacy_key, database_url, redis_url, cache_url]
  # Only the signer writes the published audit log, so it is mounted read-only here.
  volumes:
    - evidence:/var/lib/gatehouse/evidence
    - packs:/var/lib/gatehouse/packs
    - log:/var/lib/gatehouse/log:ro
    - ./docker/witnesses:/etc/gatehouse/witnesses:ro
    # Files that settings name, such as the mail password and CA certificates. Every service needs them.
    - &shared ./secrets/shared:/etc/gatehouse/shared:ro
  depends_on: &needs
    migrate: {condition: service_completed_successfully}
    valkey: {condition: service_healthy}

services:
  postgres:
    image: postgres:18-bookworm
    logging: *logging
    restart: always
    security_opt: ["no-new-privileges=true"]
    environment:
      POSTGRES_USER: postgres
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres_password
      POSTGRES_INITDB_ARGS: "--encoding=UTF8 --locale=C.UTF-8"
      # Since version 18, the image requires a subdirectory of the volume's mount point.
      PGDATA: /var/lib/postgresql/18/docker
    secrets:
      - postgres_password
      - owner_password
      - app_password
      - sequencer_password
      - signer_password
      - mlflow_password
    volumes:
      - postgres:/var/lib/postgresql
      - ./docker/postgres-init.sh:/docker-entrypoint-initdb.d/gatehouse.sh:ro
      - ./audit/sql/roles.sql:/gatehouse/roles.sql:ro
    shm_size: 256mb
    stop_grace_period: 60s
    healthcheck:
      # Check over TCP, because the server listens only on its Unix socket while the init scripts run.
      test: ["CMD", "pg_isready", "--host=127.0.0.1", "--username=postgres", "--dbname=gatehouse"]
      interval: 5s
      timeout: 5s
      retries: 12
      start_period: 30s

  valkey:
    <<: *hardened
    image: valkey/valkey:9-trixie
    user: "999:999"
    # Write the configuration to a file in memory to keep the password off the command line.
    command:
      - sh
      - -c
      - >-
        umask 077;
        printf 'dir /data\nappendonly yes\nmaxmemory-policy noeviction\nrequirepass %s\n'
        "$$(cat /run/secrets/valkey_password)" >/tmp/valkey.conf;
        exec valkey-server /tmp/valkey.conf
    secrets: [valkey_password]
    volumes: ["valkey:/data"]
    healthcheck:
      test:
        - CMD-SHELL
        - REDISCLI_AUTH="$$(cat /run/secrets/valkey_password)" valkey-cli ping | grep -q PONG
      interval: 5s
      timeout: 5s
      retries: 12

  migrate:
    <<: *gatehouse
    # The only service that builds the image. Parallel builds of one tag can fail.
    build:
      context: .
      target: gatehouse
    restart: "no"
    command: ["python", "manage.py", "migrate", "--no-input"]
    environment:
      <<: *environment
      GATEHOUSE_DB_ROLE: owner
      DATABASE_OWNER_URL_FILE: /run/secrets/database_owner_url
    secrets: [secret_key, privacy_key, database_url, database_owner_url, redis_url, cache_url]
    healthcheck: {disable: true}
    depends_on:
      postgres: {condition: service_healthy}

  web:
    <<: *gatehouse
    command: >-
      gunicorn portal.wsgi --bind 0.0.0.0:8000 --workers 2
      --worker-class portal.server.worker.LongPollWorker
      --threads ${WEB_THREADS:-8} --preload --worker-tmp-dir /dev/shm --no-control-socket
    environment:
      <<: *environment
      METRICS_TOKEN_FILE: /run/secrets/metrics_token
    secrets: [secret_key, privacy_key, database_url, redis_url, cache_url, metrics_token]
    # Includes the secrets that authenticate MLflow webhooks and requests from CI systems.
    volumes:
      - evidence:/var/lib/gatehouse/evidence
      - packs:/var/lib/gatehouse/packs
      - log:/var/lib/gatehouse/log:ro
      - *shared
      - ./docker/witnesses:/etc/gatehouse/witnesses:ro
      - ./docker/credentials/models:/etc/gatehouse/credentials/models:ro
      - ./docker/gates:/etc/gatehouse/gates:ro
    ports: ["127.0.0.1:${GATEHOUSE_PORT:-8000}:8000"]
    stop_grace_period: 35s
    healthcheck:
      test:
        - CMD
        - python
        - -c
        - import urllib.request as u; u.urlopen('http://127.0.0.1:8000/livez', timeout=4)
      interval: 15s
      timeout: 5s
      retries: 3
      start_period: 30s

  worker:
    <<: *gatehouse
    command:
      - celery
      - --app=portal
      - worker
      - --queues=default,carry_out
      - --concurrency=4
      - --loglevel=INFO
    environment:
      <<: *environment
      # A worker that is shutting down requeues its unfinished tasks.
      REMAP_SIGTERM: SIGQUIT
      # Where to store checkpoints, such as s3://bucket/prefix (docs/administration/witnesses.md). Put credentials and
      # certificates in docker/checkpoints, which is mounted at /etc/gatehouse/checkpoints.
      CHECKPOINT_STORE: "${CHECKPOINT_STORE:-audit.fallbacks.locked_bucket.LockedBucket}"
      CHECKPOINT_STORE_PLACE: "${CHECKPOINT_STORE_PLACE:-}"
      CHECKPOINT_S3_ENDPOINT: "${CHECKPOINT_S3_ENDPOINT:-}"
      CHECKPOINT_S3_REGION: "${CHECKPOINT_S3_REGION:-us-east-1}"
      CHECKPOINT_S3_CREDENTIALS_FILE: "${CHECKPOINT_S3_CREDENTIALS_FILE:-/etc/gatehouse/checkpoints/credentials}"
      CHECKPOINT_S3_CA_FILE: "${CHECKPOINT_S3_CA_FILE:-}"
      CHECKPOINT_S3_LOCK_MODE: "${CHECKPOINT_S3_LOCK_MODE:-COMPLIANCE}"
      CHECKPOINT_S3_LOCK_DAYS: "${CHECKPOINT_S3_LOCK_DAYS:-400}"
      # A Git working copy under /var/lib/gatehouse/checkpoints. Each checkpoint is committed to it.
      CHECKPOINT_GIT_DIRECTORY: "${CHECKPOINT_GIT_DIRECTORY:-}"
      # Recipients of checkpoint emails.
      CHECKPOINT_MAIL_TO: "${CHECKPOINT_MAIL_TO:-}"
    # Only workers have the key that signs evidence packs, and the full set of credentials for
    # clusters, executors and training tools.
    volumes:
      - evidence:/var/lib/gatehouse/evidence
      - packs:/var/lib/gatehouse/packs
      - pack-key:/var/lib/gatehouse/pack-key
      - log:/var/lib/gatehouse/log:ro
      - *shared
      - ./docker/witnesses:/etc/gatehouse/witnesses:ro
      - ./docker/checkpoints:/etc/gatehouse/checkpoints:ro
      - checkpoints:/var/lib/gatehouse/checkpoints
      - ./docker/credentials:/etc/gatehouse/credentials:ro
    stop_grace_period: 30s
    healthcheck:
      test: ["CMD-SHELL", "celery --app portal inspect ping --destination celery@$$HOSTNAME --timeout 5"]
      interval: 60s
      timeout: 20s
      retries: 3
      start_period: 60s

  # Appends committed events to the audit log's Merkle tree. Needs neither Django nor the broker.
  sequencer:
    <<: *gatehouse
    command: ["python", "-m", "audit.sequencer"]
    environment:
      PUBLIC_URL: *public_url
      LOG_ORIGIN: "${LOG_ORIGIN:-${GATEHOUSE_HOST:-localhost}/gatehouse}"
      LIVENESS_FILE: /tmp/alive
      DATABASE_SEQUENCER_URL_FILE: /run/secrets/database_sequencer_url
    secrets: [database_sequencer_url]
    volumes: ["log:/var/lib/gatehouse/log:ro", *shared]
    depends_on: &migrated
      migrate: {condition: service_completed_successfully}
    healthcheck: *alive

  # Signs and publishes the log. Only the signer has the key, and its state is kept outside the database.
  signer:
    <<: *gatehouse
    command: ["python", "-m", "audit.signer"]
    environment:
      LIVENESS_FILE: /tmp/alive
      SIGNER_KEY_FILE: /run/secrets/signer_key
      SIGNER_STATE_FILE: &signer_state "${SIGNER_STATE_FILE:-/var/lib/gatehouse/signer/state.json}"
      DATABASE_SIGNER_URL_FILE: /run/secrets/database_signer_url
    secrets: [database_signer_url, signer_key]
    volumes: ["log:/var/lib/gatehouse/log", "signer:/var/lib/gatehouse/signer", *shared]
    depends_on: *migrated
    healthcheck: *alive

  # Runs beat, the watcher, the notifier, the streamer and the courier. Has no signing key.
  background: &background
    <<: *gatehouse
    command: ["python", "manage.py", "background"]
    environment:
      <<: *environment
      DATABASE_SIGNER_URL_FILE: /run/secrets/database_signer_url
      TIMESTAMP_URL: "${TIMESTAMP_URL:-}"
      LIVENESS_FILE: /tmp/alive
    secrets: [secret_key, privacy_key, database_url, database_signer_url, redis_url, cache_url]
    volumes:
      - log:/var/lib/gatehouse/log:ro
      - stream:/var/lib/gatehouse/stream
      - *shared
      - ./docker/witnesses:/etc/gatehouse/witnesses:ro
      - ./docker/credentials/clusters:/etc/gatehouse/credentials/clusters:ro
      - ./docker/notifications:/etc/gatehouse/notifications:ro
      - ./docker/streaming:/etc/gatehouse/streaming:ro
    stop_grace_period: 30s
    healthcheck: *alive

  # The same five as separate containers, which start only when they are named.
  beat: &separate
    <<: *background
    profiles: [separate]
    command: ["celery", "--app=portal", "beat", "--schedule=/tmp/beat", "--pidfile="]
    healthcheck: {disable: true}
  watcher: {<<: *separate, command: ["python", "manage.py", "watcher"]}
  notifier: {<<: *separate, command: ["python", "manage.py", "notifier"]}
  streamer: {<<: *separate, command: ["python", "manage.py", "streamer"]}
  courier: {<<: *separate, command: ["python", "manage.py", "courier"]}

  # Runs `backup`, `restore` and `recover_log` on demand (docs/administration/backup.md).
  backup:
    <<: *gatehouse
    profiles: [tools]
    restart: "no"
    entrypoint: ["python", "manage.py"]
    command: ["backup", "-"]
    environment:
      <<: *environment
      GATEHOUSE_DB_ROLE: owner
      DATABASE_OWNER_URL_FILE: /run/secrets/database_owner_url
      SIGNER_KEY_FILE: /run/secrets/signer_key
      SIGNER_STATE_FILE: *signer_state
      # An archive on standard input is buffered here, because /tmp is in memory.
      TMPDIR: /var/lib/gatehouse/packs
    secrets:
      [secret_key, privacy_key, database_url, database_owner_url, redis_url, cache_url, signer_key]
    volumes:
      - evidence:/var/lib/gatehouse/evidence
      - packs:/var/lib/gatehouse/packs
      - pack-key:/var/lib/gatehouse/pack-key
      - log:/var/lib/gatehouse/log
      - signer:/var/lib/gatehouse/signer
      - *shared
      - ./docker/witnesses:/etc/gatehouse/witnesses:ro
    # Keep the archive on standard output out of the container's log.
    logging: {driver: none}
    healthcheck: {disable: true}
    depends_on:
      postgres: {condition: service_healthy}
      valkey: {condition: service_healthy}

  mlflow:
    <<: *hardened
    image: gatehouse-mlflow:local
    build:
      context: .
      target: mlflow
    user: "10001:10001"
    environment:
      MLFLOW_DISABLE_TELEMETRY: "true"
      GIT_PYTHON_REFRESH: quiet
      # MLflow rejects requests for any other host name.
      MLFLOW_SERVER_ALLOWED_HOSTS: "${MLFLOW_ALLOWED_HOSTS:-mlflow:5000,localhost:*,127.0.0.1:*}"
      # Model files are buffered here because they are too large for memory.
      TMPDIR: /var/lib/mlflow/tmp
      # Webhooks to Gatehouse stay inside this network:  http://web:8000/api/v1/mlflow-webhooks/…/
      MLFLOW_WEBHOOK_ALLOWED_SCHEMES: http,https
      MLFLOW_WEBHOOK_ALLOW_PRIVATE_IPS: "true"
    secrets: [mlflow_password, mlflow_webhook_key]
    volumes: ["mlflow:/var/lib/mlflow"]
    ports: ["127.0.0.1:${MLFLOW_PORT:-5000}:5000"]
    stop_grace_period: 30s
    depends_on:
      postgres: {condition: service_healthy}
    healthcheck:
      test:
        - CMD
        - python
        - -c
        - import urllib.request as u; u.urlopen('http://127.0.0.1:5000/health', timeout=4)
      interval: 15s
      timeout: 5s
      retries: 5
      start_period: 90s

volumes:
  postgres:
  valkey:
  evidence:
  packs:
  pack-key:
  log:
  signer:
  stream:
  checkpoints:
  mlflow:

secrets:
  secret_key: {file: ./secrets/secret_key}
  privacy_key: {file: ./secrets/privacy_key}
  postgres_password: {file: ./secrets/postgres_password}
  owner_password: {file: ./secrets/owner_password}
  app_password: {file: ./secrets/app_password}
  sequencer_password: {file: ./secrets/sequencer_password}
  signer_password: {file: ./secrets/signer_password}
  signer_key: {file: ./secrets/signer_key}
  mlflow_password: {file: ./secrets/mlflow_password}
  metrics_token: {file: ./secrets/metrics_token}
  mlflow_webhook_key: {file: ./secrets/mlflow_webhook_key}
  valkey_password: {file: ./secrets/valkey_password}
  database_url: {file: ./secrets/database_url}
  database_owner_url: {file: ./secrets/database_owner_url}
  database_sequencer_url: {file: ./secrets/database_sequencer_url}
  database_signer_url: {file: ./secrets/database_signer_url}
  redis_url: {file: ./secrets/redis_url}
  cache_url: {file: ./secrets/cache_url}
