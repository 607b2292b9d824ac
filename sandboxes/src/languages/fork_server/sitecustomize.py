"""The fork server for CPython. runner/src/fork_server/parent.rs describes its protocol.

The interpreter imports this module while it starts. Only forked children return from the import.
The interpreter itself then runs the program, so its stack, tracebacks and exit are the usual ones.
The parent exits if it cannot promise the results of a plain start.
"""

import os
import sys

LOADED_BEFORE = set(sys.modules)

import _socket  # noqa: E402
import _thread  # noqa: E402
import _weakref  # noqa: E402
import atexit  # noqa: E402
import gc  # noqa: E402

# Importing these has no effect outside the process, and `refresh` renews their random state.
LIBRARIES = """
__future__ abc array ast base64 binascii bisect builtins calendar cmath codecs collections
collections.abc contextlib copy csv dataclasses datetime decimal difflib enum fractions functools
gc graphlib hashlib heapq inspect io itertools json math numbers operator os os.path pathlib pickle
pprint queue random re resource signal statistics string struct sys textwrap threading time
traceback types typing unicodedata unittest warnings zlib
numpy numpy.fft numpy.linalg numpy.random pandas scipy scipy.linalg scipy.optimize scipy.sparse
scipy.sparse.csgraph scipy.special sortedcontainers sympy
"""

# With these, a program would see that it was forked.
INTROSPECTION = b"""
process_time thread_time CPUTIME getrusage os.times psutil RLIMIT_CPU /proc/self sys.flags PYTHON
gc.get_ gc.freeze __del__ atexit._ settrace setprofile addaudithook sys.monitoring
"""

# The tests compare forked and plain runs on each of these.
OLDEST_VERSION, NEWEST_VERSION = (3, 10), (3, 14)

# With more memory blocks than this, looking for finalisers costs more than it saves.
MAX_BLOCKS_TO_INSPECT = 20_000


class ImportRecorder:
    """A finder that records the top-level modules that are searched for, even missing ones."""

    def __init__(self) -> None:
        self.names: set[str] = set()

    def find_spec(self, name: str, path: object, target: object = None) -> None:
        if path is None:
            self.names.add(name)


def require(condition: object) -> None:
    if not condition:
        os._exit(1)


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def leading_imports(source: str) -> list[str]:
    """Returns the libraries that the source imports before it does anything else."""
    allowed = set(LIBRARIES.split())
    found: list[str] = []
    lines = iter(source.lstrip("\ufeff").replace("\r", "\n").split("\n"))
    for line in lines:
        if line.startswith(('"""', "'''")):
            quotes, line = line[:3], line[3:]
            while quotes not in line:
                line = next(lines, quotes)
            line = line.partition(quotes)[2]
        line = line.partition("#")[0]
        while line.startswith("from ") and "(" in line and ")" not in line:
            line += " " + next(lines, ")").partition("#")[0]
        for statement in filter(str.strip, line.replace("import*", "import *").split(";")):
            head, keyword, tail = f" {statement}".partition(" import ")
            names = [name.split()[0] for name in tail.strip("() ").split(",") if name.strip()]
            if head.split()[:-1] == ["from"]:
                package = head.split()[1]
                submodules = [f"{package}.{name}" for name in names]
                names = [package] + [name for name in submodules if name in allowed]
            elif head.strip() or not keyword:
                return found
            for name in names:
                if name not in allowed:
                    return found
                found.append(name)
    return found


def repair_stack_limit() -> None:
    """Makes children look up the size of their stack. The parent has no /proc/self for that."""
    ffi = __import__("_ctypes")
    pointer = type("Pointer", (ffi._SimpleCData,), {"_type_": "P"})
    flags = ffi.FUNCFLAG_CDECL | ffi.FUNCFLAG_PYTHONAPI
    function = type("Function", (ffi.CFuncPtr,), {"_flags_": flags, "_restype_": pointer})
    interpreter = ffi.dlopen(None)
    thread = pointer(function(ffi.dlsym(interpreter, "PyThreadState_Get"))())
    look_up = function(ffi.dlsym(interpreter, "_Py_InitializeRecursionLimits"))
    # The program's own children, which may be forked from other threads, are left alone.
    pending = [thread]
    os.register_at_fork(after_in_child=lambda: pending and look_up(pending.pop()))


def restore_startup() -> ImportError | None:
    """Hides this module and imports the real `sitecustomize`. Returns the error if it is absent."""
    directory = os.environ.pop("PYTHONPATH")
    require({name for name in os.environ if name.startswith("PYTHON")} <= {"PYTHONHASHSEED"})
    sys.path.remove(directory)
    sys.path_importer_cache.pop(directory, None)
    for name in set(sys.modules) - LOADED_BEFORE | {__name__}:
        del sys.modules[name]
    try:
        __import__(__name__)
    except ImportError as error:
        require(error.name == __name__)
        return error
    return None


def preload(entry: str) -> set[str]:
    """Imports the leading libraries. Returns the names that the program's files must not have."""
    for directory, _, files in os.walk(os.path.dirname(entry)):
        for name in files:
            if name.endswith(".py") or name == os.path.basename(entry):
                source = read(f"{directory}/{name}")
                require(not any(word in source for word in INTROSPECTION.split()))
    recorder = ImportRecorder()
    sys.meta_path.insert(0, recorder)
    for name in leading_imports(read(entry)[: 16 << 10].decode(errors="replace")):
        __import__(name)
    sys.meta_path.remove(recorder)
    return recorder.names


def refresh() -> None:
    """Renews the state that differs between processes. `random` reseeds itself after a fork."""
    if module := sys.modules.get("numpy.random"):
        module.seed(memoryview(os.urandom(16)).cast("I").tolist())
    if module := sys.modules.get("sympy.core.random"):
        module.seed()
    if module := sys.modules.get("threading"):
        module.main_thread()._set_native_id()


def has_finalisers() -> bool:
    """Whether freeing the objects created since the fork could have a visible effect."""
    objects = gc.get_objects()
    kinds = set(map(type, objects))
    proxies = _weakref.ProxyType, _weakref.CallableProxyType
    if any(hasattr(kind, "__del__") or kind in proxies for kind in kinds):
        return True
    references = {kind for kind in kinds if issubclass(kind, _weakref.ref)}
    callbacks = [item.__callback__ for item in objects if type(item) in references]
    # `_destroy` only updates the caches of `abc`.
    return any(call and "built-in method _destroy " not in repr(call) for call in callbacks)


class Exit:
    """The last exit handler. Freeing the libraries would copy most of the parent's pages."""

    def __init__(self) -> None:
        self.is_last = atexit._ncallbacks() == 0
        self.streams = id(sys.stdout), id(sys.stderr)
        self.blocks = 0

    def may_keep_modules(self) -> bool:
        try:
            return (
                self.is_last
                and self.streams == (id(sys.stdout), id(sys.stderr))
                and _thread._count() == 0
                and sys.getallocatedblocks() - self.blocks < MAX_BLOCKS_TO_INSPECT
                and not has_finalisers()
            )
        except Exception:
            return False

    def __call__(self) -> None:
        if not self.may_keep_modules():
            gc.unfreeze()
            return
        # The interpreter never frees a frozen cycle.
        kept: list[object] = [sys.modules.copy()]
        kept.append(kept)
        sys.modules.clear()
        sys.modules["sys"] = sys
        gc.freeze()


def receive(worker: _socket.socket) -> list[int]:
    _, [(_, _, descriptors)], _, _ = worker.recvmsg(1, 64)
    return memoryview(descriptors).cast("i").tolist()


def enter_run(worker: _socket.socket, imported: set[str]) -> None:
    """Turns a new child into the first process of a run."""
    cgroup, directory = receive(worker)
    os.write(cgroup, b"0")
    os.setpgid(0, 0)
    os.fchdir(directory)
    for name in os.listdir(os.path.dirname(sys.argv[0])):
        stem, _, extension = name.partition(".")
        require(stem not in imported or extension.split(".")[-1] not in ("", "py", "pyc", "so"))
    refresh()
    worker.send(b"c")
    streams = receive(worker)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    for descriptor in (cgroup, directory, *streams):
        os.close(descriptor)
    worker.close()


def serve() -> ImportError | None:
    """Returns only in a child."""
    require(sys.implementation.name == "cpython")
    require(OLDEST_VERSION <= sys.version_info[:2] <= NEWEST_VERSION)
    worker = _socket.socket(fileno=3)
    worker.send(b"h")
    require(worker.recv(1))
    if sys.version_info >= (3, 14):
        repair_stack_limit()
    absent = restore_startup()
    handler = Exit()
    atexit.register(handler)
    imported = preload(sys.argv[0])
    for stream in sys.stdout, sys.stderr:
        stream.flush()
        os.dup2(0, stream.fileno())
    gc.freeze()
    handler.blocks = sys.getallocatedblocks()
    worker.send(b"r")
    while True:
        request = worker.recv(1)
        # A child that is killed at once leaves its streams unread. `recv` has closed them.
        if request == b"s":
            continue
        require(request == b"f")
        if os.fork() == 0:
            enter_run(worker, imported)
            return absent
        worker.send(os.wait()[1].to_bytes(4, "little"))


try:
    ABSENT = serve()
except BaseException:
    os._exit(1)
if ABSENT:
    raise ABSENT
