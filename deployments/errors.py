"""Domain errors for targets and deployments."""

from catalog.errors import InvalidInput, InvalidState, NotPermitted


class InvalidTarget(InvalidInput):
    """The target, binding or cluster is invalid."""

    code = "target_refused"


class DeploymentInProgress(InvalidState):
    """The action must wait until the environment's deployment has ended."""

    code = "being_carried_out"


class NotAwaitingResult(InvalidState):
    """The deployment is not waiting for a result, or has already received one."""

    code = "not_waiting"


class RequestEnded(InvalidState):
    """A job tried to deploy a change request that has ended."""

    code = "request_ended"


class EnvironmentEnforced(InvalidState):
    """A job tried to deploy without clearance to an environment that is not report-only."""

    code = "environment_enforced"


class InvalidCallbackToken(NotPermitted):
    """The callback token does not belong to this deployment."""

    code = "callback_refused"


class ImportRefused(InvalidState):
    """The live state cannot be imported."""

    code = "import_refused"


class LiveStateNotRead(ImportRefused):
    """No worker has read the live state yet. A retry may succeed."""

    code = "live_state_pending"
