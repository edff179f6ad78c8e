"""Load the signed-in user, which every page does first, without building a queryset."""

from typing import Any

from django.conf import settings
from django.contrib import auth
from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils.crypto import constant_time_compare

from catalog.models import User
from common.db.compiled_query import compiled_query


def get_session_user(request: HttpRequest) -> Any:
    """Return what ``auth.get_user`` returns. Django handles every session that is not plainly valid."""
    session = request.session
    if (
        auth.SESSION_KEY in session
        and session.get(auth.BACKEND_SESSION_KEY) in settings.AUTHENTICATION_BACKENDS
    ):
        session_hash = session.get(auth.HASH_SESSION_KEY) or ""
        for user in _load_active_user(int(session[auth.SESSION_KEY])):
            if constant_time_compare(session_hash, user.get_session_auth_hash()):
                return user
    return auth.get_user(request)


@compiled_query()
def _load_active_user(pk: int) -> QuerySet[User]:
    return User.objects.filter(pk=pk, is_active=True)
