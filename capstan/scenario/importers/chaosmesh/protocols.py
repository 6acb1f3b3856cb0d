"""The resources of Chaos Mesh that speak DNS or HTTP, as entries of our timeline: DNSChaos, HTTPChaos, StatusCheck."""

import base64
import json
import re
from typing import Any

from capstan.scenario.application import OutsideError, has_endpoints, url_options
from capstan.scenario.conditions.condition import parse as condition
from capstan.scenario.importers.chaosmesh.faults import MeshConverter, number, only_pods
from capstan.scenario.importers.chaosmesh.selectors import FieldReader, pairs, read_words
from capstan.scenario.model import Step, Workload
from capstan.scenario.yaml_source import YamlPart
from cluster.base.errors import UsageError


def dns_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    found = only_pods(spec, mesh, "look up no names")
    action, lasting = given.text("action"), mesh.duration(given.optional("duration"))
    patterns = given.optional("patterns")
    if given.optional("containerNames") is not None:
        mesh.notes.append("a DNS fault acts on all containers of a pod, whatever containerNames says")
    given.reject_unread()
    if action not in ("error", "random"):
        mesh.problem(spec.fields().get("action", spec), f"action {action!r} is not known", "error or random")
        return []
    args = {"way": action, "names": tuple(read_words(patterns, mesh.reading))}
    return [mesh.entry(spec, "dns", {"targets": (found[0],), **args}, lasting)] if found else []


def http_chaos(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    given = mesh._fields(spec)
    found = only_pods(spec, mesh, "speak no plain HTTP")
    lasting, phase = mesh.duration(given.optional("duration")), given.text("target")
    args: dict[str, Any] = {
        "phase": phase.lower(),
        "side": "both",
        "port": number(given.required("port", "the container's port, such as 80"), 65535, mesh),
        "path": given.text("path"),
        "method": given.text("method"),
        "ifStatus": _status(given.optional("code"), mesh),
        "ifRequestHeaders": pairs(given.optional("request_headers"), mesh.reading),
        "ifResponseHeaders": pairs(given.optional("response_headers"), mesh.reading),
        "abort": given.flag("abort"),
        "by": mesh.duration(given.optional("delay")),
    }
    if (part := given.optional("replace")) is not None:
        args |= _replacements(FieldReader(part, mesh.reading), mesh)
    if (part := given.optional("patch")) is not None:
        args |= _patches(FieldReader(part, mesh.reading), mesh)
    if args["abort"] and args["by"]:
        mesh.notes.append("as in Chaos Mesh, an abort comes at once, whatever `delay` says")
        args["by"] = 0.0
    if args.get("mergeJson"):
        mesh.notes.append("a body that is no JSON is patched as an empty object, whereas Chaos Mesh aborts its request")
    given.reject_unread({"tls": "cannot be done: only plain HTTP is read; strike a port without TLS"})
    if phase not in ("Request", "Response"):
        mesh.problem(spec.fields().get("target", spec), f"target {phase!r} is not known", "Request or Response")
        return []
    return [mesh.entry(spec, "http", {"targets": (found[0],), **args}, lasting)] if found else []


def _status(part: YamlPart | None, mesh: MeshConverter) -> int:
    return 0 if part is None else number(part, 599, mesh, least=200)


def _replacements(given: FieldReader, mesh: MeshConverter) -> dict[str, Any]:
    found: dict[str, Any] = {
        "setPath": given.text("path"),
        "setMethod": given.text("method"),
        "status": _status(given.optional("code"), mesh),
        "setQuery": pairs(given.optional("queries"), mesh.reading),
        "setHeaders": pairs(given.optional("headers"), mesh.reading),
    }
    if (body := given.optional("body")) is not None:
        try:
            found["body"] = base64.b64decode("".join(given.text("body").split()), validate=True).decode()
        except ValueError:
            mesh.problem(body, "this is not a text in Base64", "Chaos Mesh reads it so; write e30= for {}")
    given.reject_unread()
    return found


def _patches(given: FieldReader, mesh: MeshConverter) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for name, ours in (("queries", "addQuery"), ("headers", "addHeaders")):
        if (part := given.optional(name)) is None:
            continue
        pairs = [read_words(item, mesh.reading) for item in part.items()]
        if not pairs or any(len(pair) != 2 for pair in pairs):
            mesh.problem(part, "this is a list of pairs", "such as [[name, value]]")
            continue
        found[ours] = {key: [value for other, value in pairs if other == key] for key, _ in pairs}
    if (part := given.optional("body")) is not None:
        body = FieldReader(part, mesh.reading)
        kind, value = body.text("type"), body.text("value")
        body.reject_unread()
        try:
            patch = json.loads(value)
        except ValueError, RecursionError:
            patch = None
        if kind == "JSON" and isinstance(patch, dict):
            found["mergeJson"] = patch
        else:
            mesh.problem(part, "this is no JSON merge patch", """type: JSON, with a value such as '{"a": 1}'""")
    given.reject_unread()
    return found


def status_check(spec: YamlPart, mesh: MeshConverter) -> list[Step]:
    """Adds a client that asks the URL all through the run, and returns the waits that judge its answers."""
    given = FieldReader(spec, mesh.reading)
    mode, http = given.text("mode", "Synchronous"), given.required("http", "the url and its criteria")
    defaults = {"timeoutSeconds": 1, "intervalSeconds": 10, "failureThreshold": 3, "successThreshold": 1}
    timeout, interval, failures, successes = (
        default if (part := given.optional(name)) is None else number(part, 3600, mesh)
        for name, default in defaults.items()
    )
    limit = min(filter(None, (mesh.duration(given.optional("duration")), mesh.deadline)), default=0.0)
    if given.optional("recordsHistoryLimit") is not None:
        mesh.notes.append("recordsHistoryLimit is ignored: the run's history has every request")
    if given.text("type", "HTTP") != "HTTP" or mode not in ("Synchronous", "Continuous"):
        mesh.problem(spec, "its type or mode is not known", "type: HTTP, with mode Synchronous or Continuous")
    given.reject_unread()
    if http is None or (options := _request(FieldReader(http, mesh.reading), mesh)) is None:
        return []
    mesh.steady += has_endpoints(options)
    name = f"status-check-{len(mesh.workloads) + 1}"
    mesh.workloads.append(Workload(spec.place, "http", name, 1, 1 / interval, timeout=timeout, options=options))

    def wait(text: str, within: float, expect: str = "yes") -> Step:
        args = {"condition": condition(f"operations of {name} {text}"), "expect": expect}
        return mesh.changed(mesh.entry(spec, "await", args), within=float(within))

    if mode == "Synchronous":
        enough = (failures + successes - 1) * interval + timeout
        return [wait(f"answering >= {successes}", min(limit or enough, enough))]
    lasts = limit or max(mesh.span, failures * interval + timeout)
    if lasts < failures * interval:
        mesh.notes.append(f"{failures} requests do not fit into {lasts:g} s, so {name} fails only if none is answered")
    waits = [wait(f"failing >= {failures}", lasts, "never"), wait("answering >= 1", max(lasts, interval + timeout))]
    return [mesh.nested(spec, "parallel", waits)]


def _request(given: FieldReader, mesh: MeshConverter) -> dict[str, Any] | None:
    """Returns the options of the workload `http`, or None after a problem with the URL."""
    url, criteria = given.required("url", "such as http://web/"), given.required("criteria", "{statusCode: '200'}")
    options: dict[str, Any] = {name: text for name in ("method", "body") if (text := given.text(name))}
    if (headers := given.optional("headers")) is not None:
        if not headers.is_mapping:
            mesh.problem(headers, f"{headers.describe_type()} where a mapping is meant", "such as {Accept: [text/css]}")
        options["headers"] = {key: ", ".join(read_words(part, mesh.reading)) for key, part in headers.fields().items()}
    given.reject_unread()
    if criteria is not None:
        fields = FieldReader(criteria, mesh.reading)
        if not re.fullmatch(r"[1-5]\d\d(-[1-5]\d\d)?", status := fields.text("statusCode"), re.ASCII):
            mesh.problem(criteria, f"{status!r} is no statusCode", "such as 200 or 200-299")
        fields.reject_unread()
        options["status"] = (status,)
    if url is None:
        return None
    try:
        try:
            known = bool(mesh.url and mesh.objects)  # then whatever the manifests lack is outside
            return url_options(url.text or "", mesh.namespace, mesh.objects, complete=known) | options
        except UsageError as error:
            if not known and not isinstance(error, OutsideError):
                raise
            if not mesh.url:
                raise UsageError(error.args[0], remedy=f"{error.remedy}, here or with `run --url`") from None
            mesh.notes.append(f"the StatusCheck asks {mesh.url} instead of {url.text}, which is not in the cluster")
            return url_options(mesh.url, "", mesh.objects) | options
    except UsageError as error:
        mesh.reading.problems.add_error(url, error)
        return None
