"""Notes which units a process uses. It is copied into the instrumented clone, where every process imports it.

All processes map one file, a table with a byte for each unit in each line. A probe sets its byte in the current line.
Nothing is written at the end, so a process that is killed loses no mark.

- Each worker of pytest has a line, which all processes that descend from it share. They know it from the soft limit
  RLIMIT_RSS. The kernel ignores that limit, and unlike a variable of the environment no daemon or pod drops it.
- Each module and each cached function has a line too, for the time in which it is imported or called. That work is
  done only once, but later tests depend on it as well.

For example, the first test calls the cached `schema()`, which runs `parse()`. The second test gets the cached value.
Both tests' lines have `schema`, and the line of `schema` has `parse`. So a change of `parse` leads to both tests.

This file imports little, because some tests check what a command has imported.
"""

import marshal
import mmap
import os
import resource
import sys
from _thread import get_ident

del sys.modules["resource"]  # a test shows that the simulator does without it

_NO_WORKER = 1 << 50
_FOLDER = os.path.dirname(os.path.abspath(__file__))
_SHOWING = ("linecache.py", "compileall.py", "_pytest")
_COPYING = ("shutil.py", "zipfile", "tarfile.py")
"""These read Python files to show or copy them, so what is in our source matters to them only if it runs."""
_PATH_EVENTS = {"open", "os.listdir", "os.scandir", "cpython.run_file"}
_ARGUMENT_EVENTS = {"subprocess.Popen", "os.exec", "os.posix_spawn"}

with open(os.path.join(_FOLDER, "layout"), "rb") as _file:
    ROOT, WIDTH, WORKERS, _FILES, _DIGESTING = marshal.loads(_file.read())
try:
    with open(os.path.join(_FOLDER, "marks"), "r+b") as _file:
        _table = memoryview(mmap.mmap(_file.fileno(), 0))
except OSError:  # an interpreter that starts inside a container cannot write the file, so its marks are lost
    _table = memoryview(mmap.mmap(-1, os.path.getsize(os.path.join(_FOLDER, "marks"))))


def line_at(number):
    return _table[number * WIDTH : (number + 1) * WIDTH]


def _inherited_worker():
    number = resource.getrlimit(resource.RLIMIT_RSS)[0] - _NO_WORKER
    return number if 0 <= number < WORKERS else 0


line = line_at(_inherited_worker())
"""The probes write into this line."""
_lines = [line]


def become_worker(number):
    """Gives this process, and all that it starts from now on, the line of that worker."""
    global line
    resource.setrlimit(resource.RLIMIT_RSS, (_NO_WORKER + number, resource.getrlimit(resource.RLIMIT_RSS)[1]))
    line = _lines[0] = line_at(number)


class _SharedLine:
    """Takes the marks while a module is imported or a cached function runs. Other threads have no part in that."""

    __slots__ = ("number", "outer", "thread")

    def __init__(self, number, outer):
        self.number, self.outer, self.thread = number, outer, get_ident()

    def __setitem__(self, unit, mark):
        if self.thread == get_ident():
            _table[self.number * WIDTH + unit] = mark
        else:
            self.outer[unit] = mark


def enter(unit, own_line):
    """Marks a module or a cached function, and sends all further marks to its line. Returns what `leave` needs."""
    global line
    line[unit] = 1
    entered = line = _SharedLine(own_line, line)
    _lines.append(entered)
    return entered


def leave(entered):
    """Threads may leave in another order than they have entered."""
    global line
    if entered is not None:  # a module that runs as a program has not entered
        _lines.remove(entered)
        line = _lines[-1]


def cached(unit, own_line):
    """Returns a decorator for a cached function, which marks it also when the cache answers."""
    from functools import wraps

    def decorate(function):
        @wraps(function)
        def probed(*arguments, **keywords):
            entered = enter(unit, own_line)
            try:
                return function(*arguments, **keywords)
            finally:
                leave(entered)

        for name in ("cache_clear", "cache_info", "cache_parameters", "__wrapped__"):
            setattr(probed, name, getattr(function, name))
        return probed

    return decorate


def _on_event(event, arguments):
    if event in _PATH_EVENTS:
        _mark(arguments[0], "/" if event.startswith("os.") else "")
    elif event in _ARGUMENT_EVENTS:
        folder = arguments[2] if event == "subprocess.Popen" else None
        for word in arguments[1] if isinstance(arguments[1], list | tuple) else ():
            _mark_argument(word, folder)


def _relative(path, folder):
    """Returns the path below the clone's root, or "" if it lies elsewhere."""
    try:
        whole = os.path.abspath(os.path.join(os.fsdecode(folder or ""), os.fsdecode(path)))
    except OSError, TypeError:  # it is a descriptor, or the current folder is gone
        return ""
    return whole[len(ROOT) :] if whole.startswith(ROOT) else ""


def _mark(path, suffix):
    name = _relative(path, None) + suffix
    if name in _FILES and not _is_incidental(name):
        line[_FILES[name]] = 1


def _mark_argument(word, folder):
    """A program such as kubectl may read every file below a folder that it is given."""
    name = _relative(word, folder)
    if name in _FILES:
        line[_FILES[name]] = 1
    elif f"{name}/" in _FILES and "/" in os.fsdecode(word):
        for below, unit in _FILES.items():
            if below.startswith(f"{name}/"):
                line[unit] = 1


def _is_incidental(name):
    """Says whether a module or a folder is only read to be imported, copied or summed up in a digest."""
    if not name.endswith((".py", "/")):
        return False
    is_source = not name.startswith(("labs/", "scenarios/", "tests/"))
    frame = sys._getframe(2).f_back
    while frame:
        file = frame.f_code.co_filename
        if file.startswith(ROOT) and "site-packages" not in file:
            return is_source and file[len(ROOT) :].startswith(_DIGESTING)
        if any(word in file for word in _SHOWING):
            return True
        if "importlib" in file:
            return is_source or name.endswith("/")
        if any(word in file for word in _COPYING):
            return is_source
        frame = frame.f_back
    return False


sys.addaudithook(_on_event)
