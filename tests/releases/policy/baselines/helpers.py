from django.contrib.auth.models import Permission

from catalog.models import User
from releases.actions.activate_baseline import activate_baseline
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate

RISK = {"name": "risk", "roles": ["risk"], "required": 1}


def add_baseline(scene, name="org", *, scope=None, **document):
    version = scene.publish_policy(name, **{"gates": [], "approvals": [], **document})
    return activate_baseline(version, **(scope or {}), by=scene.admin)


def make_editor(username):
    user, _ = User.objects.get_or_create(username=username)
    user.user_permissions.add(Permission.objects.get(codename="edit_policies"))
    return user


def refreshed(scene, request):
    return reevaluate(request.number, by=scene.admin)


def approve_as(request, *people):
    for person in people:
        request.refresh_from_db()
        request = approve(request.number, statement_digest=request.statement.digest, by=person)
    return request


def rules_of(request):
    return {rule["name"]: rule["required"] for rule in request.rules}


def gates_of(request):
    return {gate.name: gate.outcome for gate in request.gate_results.all()}
