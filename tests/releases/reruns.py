"""A team's pipeline that names each release after its version, so that it can be rerun."""

from releases.actions.create_release import create_release
from releases.actions.submit import submit
from tests import factories


def request_build(team, version, *, by=None, **fields):
    contents = {"version": version.version.partition("+")[0], "artifact_versions": [version.pk]}
    release = create_release(team.project, **contents, rebuild=True, by=team.ci)
    return submit(release, team.production, by=by or team.ci, **fields)


def request_rebuild(team, request, **fields):
    """Rerun the pipeline, which gives another digest."""
    old, digest = request.release.artifact_versions.get(), factories.digest(request.label)
    source = {"commit": old.commit, "authors": old.authors, "digest": digest, "rebuild": True}
    version = factories.version(team.project, old.artifact.name, old.version, by=team.ci, **source)
    team.upload(version)
    return request_build(team, version, **fields)
