"""Sign-in through django-allauth."""
