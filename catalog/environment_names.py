"""A name means one environment of a project, also after that one was renamed."""

from catalog.errors import AlreadyExists
from catalog.models import Environment


def check_name_is_free(environment: Environment) -> None:
    """Refuse a name that another one answers to. The project is locked.

    Raises:
        AlreadyExists: says which.
    """
    project, name = environment.project, environment.name
    others = project.environments.exclude(pk=environment.pk)
    other = others.filter(name__now_or_formerly=name).first()
    if other is None:
        return
    sentence = f"{project.slug} has an environment {name!r} already."
    if other.name != name:
        sentence = (
            f"{other.name} was called {name!r}, and its history goes by that name. Choose another."
        )
    raise AlreadyExists(sentence, fields={"name": [sentence]})
