"""Settings for deployments that a pipeline performs."""

from portal.settings.env import env_int

# How long a job that runs `gatehouse deploy` may stay silent before its deployment ends as errored.
PIPELINE_HEARTBEAT_TIMEOUT_SECONDS = env_int("PIPELINE_HEARTBEAT_TIMEOUT_SECONDS", default=300)
PIPELINE_START_TIMEOUT_SECONDS = env_int("PIPELINE_START_TIMEOUT_SECONDS", default=600)
PIPELINE_START_LEASE_SECONDS = env_int("PIPELINE_START_LEASE_SECONDS", default=60)
