"""The build backend. It is that of setuptools, and asks for the compiler's packages only if it is to compile."""

import os
from typing import Any

from setuptools import build_meta

from cluster.base.compiled import COMPILED, COMPILER, VARIABLE


def get_requires_for_build_wheel(config_settings: Any = None) -> list[str]:
    compiler = COMPILER if os.environ.get(VARIABLE) == COMPILED else ()
    return [*build_meta.get_requires_for_build_wheel(config_settings), *compiler]


def __getattr__(hook: str) -> Any:
    return getattr(build_meta, hook)
