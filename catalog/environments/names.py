"""Keep environment names unique within a project, including former names."""

from catalog.errors import AlreadyExists
from catalog.models import Environment


def check_name_available(environment: Environment) -> None:
    """Raise ``AlreadyExists`` if another environment has or had this name. The project must be locked."""
    project, name = environment.project, environment.name
    others = project.environments.exclude(pk=environment.pk)
    other = others.filter(name__now_or_formerly=name).first()
    if other is None:
        return
    message = f"{project.slug} already has an environment named {name!r}."
    if other.name != name:
        message = (
            f"{name!r} is a former name of {other.name} and is reserved for its history. Choose "
            "another name."
        )
    elif other.retired_at:
        message = (
            f"{project.slug} has a retired environment named {name!r}. Restore it in its settings, or "
            "choose another name."
        )
    raise AlreadyExists(message, fields={"name": [message]})
