"""Installs and starts the app in the current directory. A declared command goes before a guess."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import app_plans as plans
from app_plans import OWN, PREPARED, VIRTUAL_ENVIRONMENT, Plan, Step
from app_site import read
from app_status import fail, report, show, warn

PYTHON_SERVERS = re.compile(r"\b(gunicorn|uvicorn|hypercorn|daphne|waitress|flask)\b")
USES_PYTHON = re.compile(rf"\bpython3?\b|\.py\b|{PYTHON_SERVERS.pattern}")
# Beside a Python app, a start script with one of these only watches the assets.
ASSET_TOOLS = re.compile(r"\b(webpack|vite|parcel|gulp|grunt|sass|tailwindcss|react-scripts|watch)")
# The files with a start command for another platform, and the pattern of that command.
OTHER_PLATFORMS = {
    "Dockerfile": r"(?m)^(?:CMD|ENTRYPOINT)\s+(.+)",
    "render.yaml": r"startCommand:\s*(.+)",
    "app.yaml": r"(?m)^entrypoint:\s*(.+)",
}
# The lines in which pip and npm say why they failed, the most telling kind first.
CAUSES = [
    r"ERROR: .*(requires a different Python.*)",
    r"ERROR: (No matching distribution.*|Cannot install.*)",
    r"npm (?:error|ERR!) (?:notarget|network|404|403|gyp ERR! stack) +(.+)",
    r"(.*(?i:error): .+|.*: (?:command )?not found)",
    r"npm (?:error|ERR!) (code .+)",
]


def read_procfile() -> dict[str, str]:
    text = read(Path("Procfile")) if Path("Procfile").is_file() else ""
    return dict(re.findall(r"(?m)^[ \t]*([\w-]+)[ \t]*:[ \t]*(\S.*?)\s*$", text))


def django_steps(declared: str) -> list[Step]:
    """Adapts Django to the app's address, and returns what the declared commands leave undone."""
    text = read(Path("manage.py")) if Path("manage.py").is_file() else ""
    if not (module := re.search(r"""DJANGO_SETTINGS_MODULE["'],\s*["']([\w.]+)""", text)):
        return []
    os.environ["GAVEL_DJANGO_SETTINGS"] = os.environ.get("DJANGO_SETTINGS_MODULE", module[1])
    os.environ["DJANGO_SETTINGS_MODULE"] = "app_django_settings"
    os.environ["PYTHONPATH"] = f"{os.environ.get('PYTHONPATH', '.')}:{OWN}"
    return [
        Step(f"Running {it}", ["python3", "manage.py", it, "--noinput"], f"{it} failed", True)
        for it in ("migrate", "collectstatic")
        if it not in declared
    ]


def flask_steps(declared: str) -> list[Step]:
    """Returns Flask-Migrate's step, unless the declared commands have it."""
    if not Path("migrations/alembic.ini").is_file() or "upgrade" in declared:
        return []
    # Without the name of a script or of `module:app`, Flask finds the app by itself.
    app = re.search(r"[\w.]+:[A-Za-z_]\w*(\(\))?|[\w/]+\.py$", declared)
    return [plans.flask_upgrade(app[0] if app else None, is_optional=True)]


def python_steps(declared: str) -> list[Step]:
    requirements = plans.declared_requirements()
    if not requirements and not USES_PYTHON.search(declared):
        return []
    requirements += {it for it in PYTHON_SERVERS.findall(declared) if not shutil.which(it)}
    port = os.environ["PORT"]
    os.environ.update(FLASK_RUN_PORT=port, UVICORN_PORT=port, FLASK_DEBUG="0")
    return plans.pip_steps(requirements) + django_steps(declared) + flask_steps(declared)


def procfile_plan(web: str, release: str) -> Plan:
    # Flask and FastAPI get the port and lose their debugger here too.
    script = re.search(r"\bpython3? ([\w/]+\.py)$", web)
    text = read(Path(script[1])) if script and os.path.isfile(script[1]) else ""
    if script and re.search(r"\b(Flask|FastAPI|create_app)\(", text) and ".run(" in text:
        web = f"{web[: script.start(1)]}{OWN}/app_python.py {script[1]}"
    steps = plans.npm_steps() + python_steps(f"{release}; {web}")
    # With -e, a failed migration in `a; b` does not go unnoticed.
    return Plan("Procfile", ["bash", "-ec", web], steps)


def guess(scripts: dict[str, str]) -> Plan:
    for name, pattern in OTHER_PLATFORMS.items():
        if os.path.isfile(name) and (found := re.findall(pattern, read(Path(name)))):
            warn(f"the command in {name} is not used; a Procfile can name it: {found[-1]}")
    plan = plans.python_plan() if Path("app.py").is_file() else plans.django_plan("manage.py")
    if not plan and (node := plans.node_plan()):
        return node
    plan = plan or plans.python_plan() or plans.django_plan("[!.]*/manage.py")
    plan = plan or Plan("static", ["python3", str(OWN / "app_static.py")])
    for name in sorted(scripts.keys() & {"start", "dev", "serve"}):
        warn(f"the {name} script in package.json is not used; a Procfile can name it")
    # The project may have its built assets already.
    for step in plans.npm_steps() if "build" in scripts else []:
        step.is_optional = True
        plan.steps.append(step)
    return plan


def detect() -> Plan:
    processes, scripts = read_procfile(), plans.section(plans.read_package(), "scripts")
    web, release = processes.pop("web", ""), processes.pop("release", "")
    start = scripts.get("start", "")
    has_python_app = any(map(os.path.isfile, ["app.py", "manage.py"]))
    is_for_assets = has_python_app and ASSET_TOOLS.search(start) and not USES_PYTHON.search(start)
    if web and not (start and re.fullmatch(r"npm( run)? start", web)):
        plan = procfile_plan(web, release)
    elif start and (web or not is_for_assets) and (node := plans.node_plan()):
        plan = node
        plan.steps += python_steps(start) if USES_PYTHON.search(start) or has_python_app else []
    else:
        plan = guess(scripts)
    if release and "GAVEL_RELEASED" not in os.environ:
        failure = "the release command of the Procfile failed"
        plan.steps.append(Step("Running the release command", ["bash", "-ec", release], failure))
    if processes:
        warn(f"these processes of the Procfile are not started: {', '.join(processes)}")
    return plan


def begin(title: str, command: list[str]) -> None:
    report(title)
    print(f"\033[1m$ {shlex.join(command)}\033[0m", flush=True)
    if not shutil.which(command[0]):
        fail(f"{command[0]} is not installed on the server; install it or set workspaces.tools")


def run(step: Step) -> str | None:
    """Returns the message of a step that fails, with the cause that its command printed."""
    begin(step.title, step.command)
    tail = ""
    with subprocess.Popen(step.command, stderr=subprocess.PIPE) as process:
        assert process.stderr
        while text := process.stderr.readline(4096).decode(errors="replace"):
            show(text)
            tail = f"{tail[-20_000:]}{text[:300].rstrip()}\n"
    if process.returncode == 0:
        return None
    causes = (found[1] for it in CAUSES if (found := re.search(f"(?m)^(?:{it})", tail)))
    what, separator, advice = step.failure.partition("; ")
    cause = next(causes, f"exit code {process.returncode}")
    if "require a different python version" in tail:
        cause += f"; some versions need another Python than {sys.version.split()[0]}"
    return f"{what} ({cause[:200]}){separator}{advice}"


def prepare(plan: Plan) -> str | None:
    """Runs the steps, unless they have succeeded before. Returns the first failure."""
    first = None
    for step in [] if PREPARED.exists() else plan.steps:
        if failure := run(step):
            first = first or failure
            if not step.is_optional:
                fail(first)
            warn(failure)
    if first is None:
        PREPARED.touch()
    return first


def main() -> None:
    os.environ.setdefault("npm_config_update_notifier", "false")
    plan = detect()
    os.environ["PATH"] = f"{VIRTUAL_ENVIRONMENT}/bin:{os.environ['PATH']}:/work/node_modules/.bin"
    failure = prepare(plan)
    begin(f"Starting the {plan.kind} app", plan.command)
    if failure is None:
        os.execvp(plan.command[0], plan.command)
    if subprocess.call(plan.command) != 0:
        fail(failure)


if __name__ == "__main__":
    main()
