"""A POSIX shell script, for any other CI system or none."""

from collections.abc import Iterator
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import CiSystem, list_variables


def _write(plan: PipelinePlan, **_options: bool) -> Iterator[str]:
    yield "#!/bin/sh\n# Run this in a clone with the full history and its tags.\nset -e"
    yield list_variables(plan, 0, "export {}='{}'")
    yield "tag=$(git -c versionsort.suffix=- tag --points-at HEAD --sort=-v:refname |"
    yield '  sed "s/[^A-Za-z0-9.+_-]/-/g;q")'
    yield 'export GATEHOUSE_VERSION="${GATEHOUSE_VERSION:-$tag}"  # without a tag, the commit'
    jobs = build_jobs(plan, timeout="2h", tag="", is_given_environment=False)
    names = [
        "--build",
        *("CR-*" if job.is_manual else job.name.removeprefix("deploy-") for job in jobs[1:]),
    ]
    usage = f'echo "Usage: $0 [{"|".join(names)}]" >&2; exit 2'
    yield "# With an argument, only that job runs."
    yield f"""case "$*" in ""|{"|".join(names)}) ;; *) {usage} ;; esac"""
    for name, job in zip(names, jobs, strict=True):
        is_build = job is jobs[0]
        yield f"\n# {job.name}"
        if job.is_manual:
            yield 'if [ "${1#CR-}" != "$1" ]; then'
            yield "  GATEHOUSE_REQUEST=$1 head=$(git symbolic-ref -q --short HEAD || git rev-parse HEAD)"
            yield """  trap 'git checkout -q "$head"' EXIT; ("""
        else:
            yield f'if [ -z "$1" ] || [ "$1" = {name} ]; then ('
        yield f"{indent(job.script, '  ')}\n) {'fi' if is_build else '<&3 & wait $!; fi'}"
        if is_build:
            yield "\n# The next jobs run in the background, so that the shell can stop them when interrupted."
            yield "trap 'kill $!; wait; exit 130' INT\nexec 3<&0"


SYSTEM: Final = CiSystem(
    title="Shell script",
    write=_write,
    is_script=True,
    file_name="release.sh",
    has_fixed_file_name=True,
    token_location="the environment variable GATEHOUSE_TOKEN",
    manual_run="run the script with its number, such as “sh release.sh CR-12”",
)
