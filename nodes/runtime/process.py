"""The runtime `process`: each container is a plain process of the machine, in a folder of its own.

Landlock confines it to that folder, its volumes and the machine's system. `container_files.py` explains volumes.

One allocation far beyond a container's memory limit fails (RLIMIT_DATA). A container has no core dumps, and 1024 open
files. Its environment has Capstan's own variables and those of its image and its manifest, but none of the user's.
"""

import asyncio
import os
import pty
import resource
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from cluster.proc.network import seccomp
from cluster.proc.network.interceptor import Origin
from cluster.proc.sandbox import landlock
from cluster.proc.sandbox.spec import SYSTEM, Confinement
from cluster.supervisor.containers.protocol import StartRequest
from cluster.supervisor.containers.strays import MARK
from nodes.images.registry import StoredImage
from nodes.runtime import accounting
from nodes.runtime.container_files import is_read_only
from nodes.runtime.exit_messages import confinement_hint, failure_hint
from nodes.runtime.forked import RESOLVER, ForkedRuntime, Plan, console_words
from nodes.runtime.image_pull import unpack
from nodes.runtime.images import ImageProgram, built_program, id_of_running, program
from nodes.runtime.interface import Container, ContainerKey, ContainerSpec, Mount, RuntimeFailure
from nodes.runtime.kept import HEADROOM, Kept
from nodes.runtime.mount_guard import refuse_machine_paths, with_own_tmp
from nodes.runtime.volume_folders import path_inside

SHIM = "nodes.runtime.programs.shim:main"
"""The first process of a container with input."""
TERMINALS = ("/dev/ptmx", "/dev/pts")


class ProcessRuntime(ForkedRuntime):
    """Implements `nodes.runtime.interface.Runtime` with processes that have no namespaces."""

    async def _plan(self, spec: ContainerSpec, built: StoredImage | None) -> Plan:
        home, name_server = self._files.home(spec.key), spec.env.get("CAPSTAN_NAMESERVER", "")
        if name := next((volume.name for volume in spec.volumes if volume.image), ""):
            raise _needs_containers(f'the image volume "{name}"')
        chosen, spec = self._program(spec, built)
        prepared = self._files.prepare(spec)
        if built is not None:
            await asyncio.to_thread(unpack, built.files, home)
        argv, builtin, env = list(self._words(spec.key, chosen.argv)), chosen.builtin, self._environment(spec)
        if not builtin and (spec.stdin or spec.tty):
            argv, builtin = [str(self._files.of(spec.key)), *console_words(spec), *argv], SHIM
        id = id_of_running(spec.image, built, chosen)
        kept = Kept.of(spec, id, env, spec.working_dir if built else "", builtin=builtin)
        request = StartRequest(
            spec.key.id,
            self._machine,
            argv,
            builtin,
            env={**env, "PWD": str(prepared.work)},
            cwd=str(prepared.work),
            log=str(self._files.log(spec.key)),
            rlimits=_rlimits(spec.limits),
            origin=Origin(spec.ip, self._machine, self._pod_in_world(spec), name_server) if spec.ip else None,
            memory=kept.memory(spec.limits),
            room=kept.room,
            mounts={mount.path: str(path_inside(home, mount.path)) for mount in spec.mounts},
            volumes=self._files.on_disks(spec, prepared.sources),
            confinement=None if landlock.unavailable() else self._confinement(spec, prepared.sources),
        )
        return Plan(chosen, request, kept)

    @cached_property
    def _shown(self) -> tuple[str, ...]:
        """Landlock follows links by itself."""
        shown = (path for path in self._machine_files.shown if not os.path.islink(path))
        return tuple(sorted({*shown, *map(os.path.realpath, filter(os.path.exists, SYSTEM))}))

    def _confinement(self, spec: ContainerSpec, sources: list[tuple[Mount, Path]]) -> Confinement:
        folder = self._files.of(spec.key) if spec.stdin or spec.tty else self._files.home(spec.key)  # for the shim
        writable = [path for mount, path in sources if not is_read_only(spec, mount)]
        return Confinement(
            self._shown,
            self._machine_files.hidden,
            self._machine_files.secrets,
            ("/etc/resolv.conf", str(self._tools), *(str(path) for _, path in sources)),
            (*map(os.path.realpath, (folder, *writable)), *(TERMINALS if spec.tty else ())),
        )

    def _program(self, spec: ContainerSpec, built: StoredImage | None) -> tuple[ImageProgram, ContainerSpec]:
        """Returns what runs, and the spec with the environment and the working directory of its image."""
        if built is None:
            chosen = program(spec.image, spec.command, spec.args)
            refuse_machine_paths(spec, chosen.argv, spec.env)
            return chosen, spec
        if built.layers:
            raise _needs_containers(f'image "{spec.image}"')
        home = self._files.home(spec.key)
        chosen = built_program(built, spec.command, spec.args, home)
        given = [word for word in chosen.argv if not word.startswith(f"{home}/")]  # those are the image's files
        refuse_machine_paths(spec, given, {**built.config.env, **spec.env})
        env = {"PATH": f"{home}/usr/local/bin:{self._path}", **built.config.env, **spec.env}
        return chosen, replace(spec, env=env, working_dir=spec.working_dir or built.config.working_dir)

    def _environment(self, spec: ContainerSpec) -> dict[str, str]:
        own = self._own_variables(spec)
        own["TMPDIR"] = f"{own['HOME']}/tmp"
        if "CAPSTAN_NAMESERVER" not in spec.env or not seccomp.unavailable():  # or the machine's server would be asked
            own |= {name: spec.env[ours] for name, ours in RESOLVER.items() if ours in spec.env}
        given = dict(zip(spec.env, self._words(spec.key, spec.env.values()), strict=True))
        return {**own, **given, "CAPSTAN_POD_IP": spec.ip, MARK: str(self._files.of(spec.key))}

    def _words(self, key: ContainerKey, words: Iterable[str]) -> tuple[str, ...]:
        return tuple(self._with_own_tmp(key, word) if "/tmp" in word else word for word in words)

    def _with_own_tmp(self, key: ContainerKey, word: str) -> str:
        kept = (str(self._files.root), *(path for path in self._machine_files.shown if path != "/tmp"))
        return with_own_tmp(word, self._files.home(key) / "tmp", kept)

    async def update(self, key: ContainerKey, limits: Mapping[str, int]) -> None:
        await super().update(key, limits)
        data = _rlimits(limits).get(resource.RLIMIT_DATA)
        if data is None or not (leader := await self._table.pid_of(key)):
            return
        for pid in await asyncio.to_thread(accounting.processes_of, leader):
            try:
                resource.prlimit(pid, resource.RLIMIT_DATA, data)
            except ProcessLookupError:
                continue
            except (OSError, ValueError, OverflowError) as error:
                raise RuntimeFailure("Error", f"cannot set the memory limit of {key.name}: {error}") from error

    async def _terminal(self, key: ContainerKey) -> tuple[int, int]:
        return pty.openpty()

    def _working_dir(self, key: ContainerKey, kept: Kept) -> Path:
        return self._files.home(key) / kept.work.lstrip("/")

    def _exit_message(self, container: Container) -> str:
        return failure_hint(self._files, container) or confinement_hint(self._files, container)


def _needs_containers(what: str) -> RuntimeFailure:
    text = f"{what} needs the runtime `container`, and this cluster has `process`"
    return RuntimeFailure("CreateContainerError", f"{text}; `capstan doctor` says why, and what to do")


def _rlimits(limits: Mapping[str, int]) -> dict[int, tuple[int, int]]:
    rlimits = {resource.RLIMIT_CORE: (0, 0), resource.RLIMIT_NOFILE: (1024, 1024)}
    if limits.get("memory"):
        hard = resource.getrlimit(resource.RLIMIT_DATA)[1]  # only root could raise it again
        rlimits[resource.RLIMIT_DATA] = (limits["memory"] + HEADROOM, hard)
    return rlimits
