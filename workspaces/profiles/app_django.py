"""Migrates the Django project of the given manage.py, and serves it on $PORT.

The script is run as usual, because it chooses the settings. Its call of Django is replaced.
"""

import os
import runpy
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

from app_status import fail

management: Any = import_module("django.core.management")


def serve(*_: object, **__: object) -> None:
    settings = import_module("django.conf").settings
    # The proxy forwards only the app's own host name, and always sets this header.
    settings.ALLOWED_HOSTS = ["*"]
    settings.SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
    # Errors reach the terminal even without DEBUG.
    import_module("django.utils.log").DEFAULT_LOGGING["handlers"]["console"]["filters"] = []
    # Routes for uploads exist only with DEBUG. Without MEDIA_ROOT, they would serve the sources.
    settings.DEBUG = settings.DEBUG and bool(settings.MEDIA_ROOT)
    import_module("django").setup()
    import_module(settings.ROOT_URLCONF)
    # The debug pages would show sources and settings to every visitor.
    settings.DEBUG = False
    if not import_module("django.db").connection.settings_dict["ENGINE"].endswith(".dummy"):
        management.call_command("migrate", "--noinput", "--run-syncdb")
    options = ["--noreload", f"127.0.0.1:{os.environ['PORT']}"]
    if import_module("django.apps").apps.is_installed("django.contrib.staticfiles"):
        options.append("--insecure")  # This serves static files without DEBUG.
        if settings.STATIC_ROOT:
            management.call_command("collectstatic", "--noinput")
    management.call_command("runserver", *options)
    sys.exit()


def main() -> None:
    script = Path(sys.argv[1]).resolve()
    os.chdir(script.parent)
    sys.argv, sys.path[0] = [str(script), "runserver"], str(script.parent)
    management.execute_from_command_line = serve
    runpy.run_path(str(script), run_name="__main__")
    fail("manage.py does not call Django's execute_from_command_line; add a start.sh")


if __name__ == "__main__":
    main()
