"""Domain errors for targets and deployments."""

from catalog.errors import InvalidInput, NotPermitted, WrongMoment


class TargetRefused(InvalidInput):
    """The target, binding or cluster is invalid."""

    code = "target_refused"


class BeingCarriedOut(WrongMoment):
    """The target cannot change while a deployment is using it."""

    code = "being_carried_out"


class NotWaiting(WrongMoment):
    """The deployment is not waiting for a result, or has already received one."""

    code = "not_waiting"


class CallbackRefused(NotPermitted):
    """The callback token does not belong to this deployment."""

    code = "callback_refused"
