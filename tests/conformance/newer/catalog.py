"""Lists the tests under Kubernetes' names, and runs one."""

import importlib
import pkgutil
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.conformance.newer.client import Api


@dataclass(frozen=True)
class Test:
    name: str
    body: Callable
    kubelet: bool
    """Whether it needs nodes, and so cannot run against a bare control plane."""
    alone: bool

    def run(self, kubeconfig):
        """Runs the test in a namespace of its own. Returns why it failed, or "" if it passed."""
        try:
            with Api(Path(kubeconfig)) as api:
                self.body(api)
        except Exception:
            return traceback.format_exc()
        return ""


_TESTS = []


def subject(prefix, *, kubelet=False):
    """Returns a decorator for tests whose names begin with `prefix`. Its further arguments are passed to the test."""

    def named(title, *arguments, kubelet=kubelet, alone=False):
        def register(body):
            name = f"{prefix} {title} [Conformance]"
            _TESTS.append(Test(name, lambda api: body(api, *arguments), kubelet, alone or "[Serial]" in name))
            return body

        return register

    return named


def all_tests():
    for module in pkgutil.iter_modules([str(Path(__file__).parent)]):
        if module.name.startswith("sig_"):
            importlib.import_module(f"{__package__}.{module.name}")
    return sorted(_TESTS, key=lambda test: test.name)
