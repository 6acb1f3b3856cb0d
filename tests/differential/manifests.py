"""Cases that create published manifests, in a dry run."""

import json
import re
from functools import cache

import yaml

from tests.differential.cases import ABSENT, Case, Fixture, Step, edited
from tests.differential.generated import DRY, collection_of, load, namespace_steps

NAMESPACE = "published"
DIALLING = ("APIService", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")


def manifests(schemas, folder, skipped):
    """Yields a case for each object below the folder. What is left out is counted in `skipped`, by the reason."""
    for path in sorted(path for path in folder.rglob("*") if path.suffix in (".yaml", ".yml", ".json")):
        try:
            documents = json.loads(json.dumps(load(path), default=str))
        except yaml.YAMLError, ValueError, TypeError:
            skipped["files that are not YAML"] += 1
            continue
        for obj in (each for document in documents if isinstance(document, dict) for each in _objects(document)):
            if (str(obj.get("apiVersion")), str(obj.get("kind"))) not in schemas.resources:
                skipped["objects of a kind or version that Kubernetes does not serve"] += 1
            elif obj["kind"] in DIALLING or '"strategy": "Webhook"' in json.dumps(obj):
                skipped["objects that name a server to call"] += 1
            else:
                yield _case(schemas, obj, path.relative_to(folder).as_posix())


def _objects(document):
    is_list = str(document.get("kind")).endswith("List")
    return [each for each in document.get("items") or () if isinstance(each, dict)] if is_list else [document]


def _case(schemas, obj, origin):
    if isinstance(obj.get("metadata"), dict):
        obj = edited(obj, (("metadata", "namespace"), ABSENT))
    account = re.search(r'"serviceAccount(?:Name)?": "([\w.-]+)"', json.dumps(obj)) if obj["kind"] == "Pod" else None
    step = Step("POST", collection_of(schemas, obj, NAMESPACE) + DRY, obj)
    return Case("manifest", obj["kind"], "", "unchanged", (step,), _fixture(account and account[1]), origin)


@cache
def _fixture(account):
    return Fixture(namespace_steps(NAMESPACE, account or "builder"))
