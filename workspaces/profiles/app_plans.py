"""Works out how to install and start a Node.js or Python project in the current directory."""

from __future__ import annotations

import importlib.util
import json
import os
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

from app_site import EXAMPLES, project_files, read, refuse_servers
from app_status import fail, warn

OWN = Path(__file__).parent
# These are outside /work, so that they are neither served nor downloaded.
VIRTUAL_ENVIRONMENT = OWN / "app-venv"
PREPARED = OWN / "app-prepared"
# The package.json for which Gavel last installed packages. It is empty during an installation.
INSTALLED = Path("node_modules/.gavel/installed")
# npm appends options to a script, so Vite must be its last command.
ENDS_WITH_VITE = re.compile(r"(^|\s)vite(?! build)( [^&|;\"']*)?$")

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
    # Whether the app may work without it, for example if only a linter is missing.
    is_optional: bool = False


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


def vite_plan(scripts: dict[str, str]) -> Plan | None:
    """Returns a plan unless the start script runs something other than Vite."""
    is_alias = re.fullmatch(r"(npm|pnpm|yarn)( run)? dev", scripts.get("start", "npm run dev"))
    name = "dev" if is_alias else "start"
    command = ["npm", "run", name, "--"]
    if not ENDS_WITH_VITE.search(scripts.get(name, "")):
        if "start" in scripts:
            return None
        if name in scripts:
            warn(f"the dev script is not used, because it does not end with vite: {scripts[name]}")
        command = ["node", "node_modules/vite/bin/vite.js"]
    if not PREPARED.exists():
        refuse_servers(project_files())
    steps = npm_steps(builds="vite preview" in scripts.get(name, ""))
    return Plan("Vite", ["python3", str(OWN / "app_vite.py"), *command], steps)


def node_plan() -> Plan | None:
    package = read_package()
    scripts = section(package, "scripts")
    dependencies = section(package, "dependencies") | section(package, "devDependencies")
    kind = "Express" if "express" in dependencies else "Node.js"
    entries = [it for it in [str(package.get("main")), *NODE_ENTRIES] if os.path.isfile(it)]
    if "start" not in scripts and Path("server.js").is_file():
        command = ["npm", "start"] if "prestart" in scripts else ["node", "server.js"]
    elif "vite" in dependencies and (plan := vite_plan(scripts)):
        return plan
    elif "start" in scripts:
        command = ["npm", "start"]
    elif kind == "Express" and entries:
        command = ["node", entries[0]]
    elif kind == "Express" and not Path("index.html").exists():
        fail("package.json needs a start script, or a main file that exists")
    else:
        return None
    return Plan(kind, command, npm_steps())


def npm_steps(builds: bool = True) -> list[Step]:
    package, steps = read_package(), []
    needed, for_development = section(package, "dependencies"), section(package, "devDependencies")
    absent = {it for it in needed | for_development if not os.path.exists(f"node_modules/{it}")}
    is_stale = package and INSTALLED.exists() and read(INSTALLED) != read(Path("package.json"))
    has_hooks = "workspaces" in package or "postinstall" in section(package, "scripts")
    if absent or is_stale or (has_hooks and not Path("node_modules").exists()):
        install = "npm install --no-audit --no-fund --no-progress --include=dev"
        mark = f"mkdir -p {INSTALLED.parent} && cat >{INSTALLED}"
        script = f"{mark} /dev/null && {install} && {mark} package.json"
        title, failure = "Installing dependencies with npm", INSTALL_FAILED.format("npm", "npm")
        steps.append(Step(title, ["sh", "-c", script], failure, not (absent & needed.keys())))
    if builds and "build" in section(package, "scripts"):
        steps.append(Step("Building", ["npm", "run", "build"], "npm run build failed"))
    return steps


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
    if plan.kind == "Flask" and Path("migrations/alembic.ini").is_file():
        os.environ.setdefault("FLASK_APP", str(entries[0]))
        plan.steps.append(flask_upgrade())
    return with_requirements(plan, requirements)


def flask_upgrade(app: str | None = None, is_optional: bool = False) -> Step:
    command = ["python3", "-m", "flask", "db", "upgrade"]
    if app:
        command[:0] = ["env", f"FLASK_APP={app}"]
    return Step("Migrating the database", command, "flask db upgrade failed", is_optional)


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
        plan.steps[:0] = pip_steps(requirements)
    return plan


def pip_steps(requirements: list[str]) -> list[Step]:
    create = [sys.executable, "-m", "venv", "--system-site-packages", str(VIRTUAL_ENVIRONMENT)]
    if importlib.util.find_spec("pip"):
        create.append("--without-pip")  # This saves several seconds.
    install = ["python3", "-m", "pip", "install", "--disable-pip-version-check", "--no-input"]
    install += ["--no-cache-dir", "--no-compile", "--retries", "2", *requirements]
    steps = [Step("Creating a virtual environment", create, "the server needs python3-venv", True)]
    if requirements:
        failure = INSTALL_FAILED.format("pip", "pypi")
        steps.append(Step("Installing dependencies with pip", install, failure, True))
    return steps
