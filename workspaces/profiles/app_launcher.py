"""Detects the kind of app in the current directory, installs its dependencies and starts it."""

from __future__ import annotations

import importlib.util
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from app_site import EXAMPLES, project_files, read, refuse_servers
from app_status import announce, fail, report

OWN = Path(__file__).parent
# These are outside /work, so that they are neither served nor downloaded.
VIRTUAL_ENVIRONMENT = OWN / "app-venv"
PREPARED = OWN / "app-prepared"

NODE_ENTRIES = ["index.js", "app.js", "server.mjs", "index.mjs", "src/index.js", "src/server.js"]
PYTHON_ENTRIES = ["main.py", "server.py", "run.py", "wsgi.py", "asgi.py", "*.py"]
NESTED_PYTHON_ENTRIES = ["*/main.py", "*/app.py", "*/__init__.py"]
FRAMEWORK_PACKAGES = {"Flask": ["flask"], "FastAPI": ["fastapi", "uvicorn"]}
INSTALL_FAILED = (
    "the dependencies could not be installed with {}; "
    "check their names, and that the server's workspaces.registries allows {}"
)


@dataclass
class Step:
    """A command that prepares the app, with the messages for its start and its failure."""

    title: str
    command: list[str]
    failure: str


@dataclass
class Plan:
    kind: str
    command: list[str]
    steps: list[Step] = field(default_factory=list)


def read_package() -> dict[str, object]:
    try:
        package = json.loads(read(Path("package.json")))
    except FileNotFoundError:
        return {}
    except (ValueError, RecursionError) as error:
        fail(f"package.json is not valid JSON in UTF-8: {error}")
    if not isinstance(package, dict):
        fail("package.json must contain an object")
    return package


def section(package: dict[str, object], name: str) -> dict[str, str]:
    found = package.get(name)
    return {key: str(value) for key, value in found.items()} if isinstance(found, dict) else {}


def vite_command(scripts: dict[str, str]) -> list[str]:
    options = ["--host", "127.0.0.1", "--port", os.environ["PORT"], "--strictPort"]
    options += ["--clearScreen", "false"]
    for name in "dev", "start":
        # npm appends the options to the script, so Vite must be its last command.
        if re.search(r"(^|\s)vite(?! build| preview)( [^&|;\"']*)?$", scripts.get(name, "")):
            return ["npm", "run", name, "--", *options]
    return ["node", "node_modules/vite/bin/vite.js", *options]


def node_plan() -> Plan | None:
    package = read_package()
    scripts = section(package, "scripts")
    dependencies = section(package, "dependencies") | section(package, "devDependencies")
    kind = "Express" if "express" in dependencies else "Node.js"
    entries = [it for it in [str(package.get("main")), *NODE_ENTRIES] if os.path.isfile(it)]
    if Path("server.js").is_file():
        plan = Plan(kind, ["node", "server.js"])
    elif "vite" in dependencies and re.search(
        r"\b(vite|run dev)( |$)", scripts.get("start", "vite")
    ):
        if not PREPARED.exists():
            refuse_servers(project_files())  # Vite serves every file of the project.
        plan = Plan("Vite", vite_command(scripts))
    elif "start" in scripts:
        plan = Plan(kind, ["npm", "start"])
    elif kind == "Express" and entries:
        plan = Plan(kind, ["node", entries[0]])
    elif kind == "Express" and not Path("index.html").exists():
        fail("package.json needs a start script, or a main file that exists")
    else:
        return None
    if not all(os.path.exists(f"node_modules/{name}") for name in dependencies):
        install = ["npm", "install", "--no-audit", "--no-fund", "--no-progress", "--include=dev"]
        failure = INSTALL_FAILED.format("npm", "npm")
        plan.steps.append(Step("Installing dependencies with npm", install, failure))
        if "build" in scripts and plan.kind != "Vite":
            plan.steps.append(Step("Building", ["npm", "run", "build"], "npm run build failed"))
    return plan


def declared_requirements(folder: Path = Path()) -> list[str]:
    """Returns the project's dependencies as arguments for pip."""
    if (folder / "requirements.txt").is_file():
        return ["-r", str(folder / "requirements.txt")]
    if not (folder / "pyproject.toml").is_file():
        return []
    if sys.version_info < (3, 11):
        return [str(folder.resolve())]
    import tomllib

    try:
        settings = tomllib.loads(read(folder / "pyproject.toml"))
    except ValueError as error:
        fail(f"pyproject.toml is not valid TOML in UTF-8: {error}")
    project = settings.get("project", {})
    if "dependencies" in project:
        return [str(it) for it in project["dependencies"]]
    return [str(folder.resolve())] if "build-system" in settings else []


def python_sources() -> dict[Path, str]:
    """Returns the files that may define a Python app, the most likely one first."""
    patterns = ["app.py", *PYTHON_ENTRIES, *NESTED_PYTHON_ENTRIES]
    paths = [path for pattern in patterns for path in sorted(Path().glob(pattern))[:100]]
    ignored = (".", "test", "conftest")
    return {it: read(it) for it in paths if it.is_file() and not str(it).startswith(ignored)}


def python_plan() -> Plan | None:
    sources = python_sources()
    framework = re.search(r"\b(Flask|FastAPI)\(", "\n".join(sources.values()))
    creates_app = re.compile(r"\b(Flask|FastAPI|create_app)\(|\b(app|uvicorn)\.run\(")
    entries = [
        path
        for path, text in sources.items()
        if path == Path("app.py") or (framework and creates_app.search(text))
    ]
    if not entries:
        return None
    requirements = declared_requirements()
    if entries[0].parent.name and Path("index.html").exists() and not requirements:
        return None  # This may be a static site with example code.
    plan = Plan("Python", ["python3", "app.py"])
    if framework:
        plan = Plan(framework[1], ["python3", str(OWN / "app_python.py"), str(entries[0])])
        packages = FRAMEWORK_PACKAGES[plan.kind]
        requirements += [it for it in packages if not importlib.util.find_spec(it)]
    return with_requirements(plan, requirements)


def django_plan(pattern: str) -> Plan | None:
    for script in sorted(Path().glob(pattern)):
        is_example = EXAMPLES.search(str(script)) and Path("index.html").exists()
        if script.is_file() and "django" in read(script) and not is_example:
            requirements = declared_requirements(script.parent) or declared_requirements()
            requirements += [] if importlib.util.find_spec("django") else ["django"]
            plan = Plan("Django", ["python3", str(OWN / "app_django.py"), str(script)])
            return with_requirements(plan, requirements)
    return None


def with_requirements(plan: Plan, requirements: list[str]) -> Plan:
    if requirements:
        plan.steps = pip_steps(requirements)
        os.environ["PATH"] = f"{VIRTUAL_ENVIRONMENT}/bin:{os.environ['PATH']}"
    return plan


def pip_steps(requirements: list[str]) -> list[Step]:
    create = [sys.executable, "-m", "venv", "--system-site-packages", str(VIRTUAL_ENVIRONMENT)]
    if importlib.util.find_spec("pip"):
        create.append("--without-pip")  # This saves several seconds.
    install = ["python3", "-m", "pip", "install", "--disable-pip-version-check", "--no-input"]
    install += ["--no-cache-dir", "--no-compile", "--retries", "2", *requirements]
    return [
        Step("Creating a virtual environment", create, "the server needs python3-venv"),
        Step("Installing dependencies with pip", install, INSTALL_FAILED.format("pip", "pypi")),
    ]


def detect() -> Plan:
    plan = python_plan() if Path("app.py").is_file() else django_plan("manage.py")
    plan = plan or node_plan() or python_plan() or django_plan("[!.]*/manage.py")
    return plan or Plan("static", ["python3", str(OWN / "app_static.py")])


def begin(title: str, command: list[str]) -> None:
    report(title)
    print(f"\033[1m$ {shlex.join(command)}\033[0m", flush=True)
    if not shutil.which(command[0]):
        fail(f"{command[0]} is not installed on the server; install it or set workspaces.tools")


def prepare(plan: Plan) -> str | None:
    """Runs the steps, except after a restart. Returns the message of the step that failed."""
    if not PREPARED.exists():
        PREPARED.touch()
        for step in plan.steps:
            begin(step.title, step.command)
            if subprocess.call(step.command) != 0:
                return step.failure
    return None


def main() -> None:
    os.environ.setdefault("npm_config_update_notifier", "false")
    plan = detect()
    failure = prepare(plan)
    if failure:
        announce(f"Warning: {failure}")
    begin(f"Starting the {plan.kind} app", plan.command)
    if failure is None:
        os.execvp(plan.command[0], plan.command)
    # The app may work anyway, for example if only a linter is missing.
    if subprocess.call(plan.command) != 0:
        fail(failure)


if __name__ == "__main__":
    main()
