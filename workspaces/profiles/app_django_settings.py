"""The settings of a Django project that has its own start command, adapted to the app's address."""

import os
from importlib import import_module

original = vars(import_module(os.environ["GAVEL_DJANGO_SETTINGS"]))
globals().update({name: value for name, value in original.items() if name.isupper()})

# The proxy forwards only the app's own host name, and always sets this header.
ALLOWED_HOSTS = ["*"]
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
# Errors go to the terminal. The debug page would show sources and settings to every visitor.
DEBUG_PROPAGATE_EXCEPTIONS = True
