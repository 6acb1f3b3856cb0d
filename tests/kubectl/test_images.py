"""Images and their lessons on a real cluster, and the built-in servers with their real clients."""

import re
import shlex
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pymysql
import pytest

from nodes.network.ports import local_port
from tests.kubectl.kubectl import cluster, minor_of
from tests.kubectl.row import row, until
from tests.proc.harness import shows
from tests.subnets import OTHER_SUBNET

pytestmark = pytest.mark.proc
ROOT = Path(__file__).resolve().parents[2]

TYPO = (
    row("create deployment lesson --image=nginx:1.14.2 --replicas=3"),
    row("rollout status deployment/lesson"),
    row("set image deployment/lesson nginx=nginx:1.161"),
    until("get pods", "0/1 +ImagePullBackOff"),
    until("get deployment lesson", "^lesson +3/3 +1 +3 "),
    # Since 1.36, kubectl shows the Events of several objects only when it is asked to.
    until("describe pods --show-events", r"nginx:1.161: not found \(the versions", "Error: ErrImagePull"),
    row("rollout undo deployment/lesson"),
    row("rollout status deployment/lesson", "successfully rolled out"),
)
BY_REQUESTS = """{"spec": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}}, "metrics": [{"type": "Pods",
"pods": {"metric": {"name": "http_requests_per_second"},
"target": {"type": "AverageValue", "averageValue": "50m"}}}]}}"""
AUTOSCALING = (
    row("apply -f scenarios/manifests/deployment-busy.yaml"),
    row("autoscale deployment busy --cpu=50% --min=1 --max=4"),
    until("get hpa busy", r"\d%/50% "),
    row("run load --image=busybox -- sh -c 'while sleep 0.2; do curl -s $BUSY_SERVICE_HOST:8080; done'"),
    until("get hpa busy", r"\d%/50% +1 +4 +4 "),
    until("logs load", "^pod: busy-", "^node: worker-0", "^image: hpa-example"),
    row(f"patch hpa.v2.autoscaling busy -p '{BY_REQUESTS}'"),
    until("get hpa busy", r" [1-9]\d*m?/50m +1 +4 +4 "),
    row("delete pod load"),
    until("get hpa busy", " 0/50m +1 +4 +1 "),
)


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("images"), "--strict-images") as one:
        yield one


@pytest.fixture
def fast(tmp_path):
    """Yields a cluster for the autoscaler, which looks only every 15 s in the profile `kubernetes`.

    The other tests cannot use it: its node is tainted when the kubelet stalls for 2 s, and `container run` then fails.
    """
    (tmp_path / "scenarios").symlink_to(ROOT / "scenarios")
    with cluster(tmp_path, "--profile", "fast", "--strict-images", "--subnet", OTHER_SUBNET) as one:
        yield one


@pytest.fixture
def capstan(kubectl, monkeypatch):
    monkeypatch.chdir(kubectl.folder)
    return lambda line, status=0: kubectl.shell.run(*shlex.split(line), status=status)


@pytest.fixture
def server(kubectl, capstan):
    def start(image, options=""):
        capstan(f"container run -d --name {image} {options} {image}")
        return re.search(r" on ([\d.]+):", kubectl.check(until(f"logs {image}", r" on [\d.]+:")))[1]

    return start


def test_the_page_shows_these_commands():
    lessons = (ROOT / "docs/course/networking-lessons.md").read_text().partition("## A mistyped image\n")[2]
    shown = re.findall("^kubectl (.*?)(?:  +#.*)?$", lessons, re.M)
    commands = iter(each.command for each in (*TYPO, *AUTOSCALING))
    assert shown
    assert all(command in commands for command in shown)


@pytest.mark.soak(name="autoscaling")
@pytest.mark.parametrize(("name", "rows"), [("typo", TYPO), ("autoscaling", AUTOSCALING)])
def test_walk_through(request, name, rows):
    kubectl = request.getfixturevalue("fast" if rows is AUTOSCALING else "kubectl")
    inside = kubectl.inside(name)
    for each in rows:
        if minor_of(kubectl.path) < 34:
            each = replace(each, command=each.command.replace("--cpu=50%", "--cpu-percent=50"))
        inside.check(each)


def test_a_pod_waits_for_its_image_and_the_node_keeps_its_copy(kubectl, capstan):
    kubectl.check(row("run early --image=shop:1 --restart=Never"))
    kubectl.check(until("get pod early", "ImagePull"))
    Path("Dockerfile").write_text(
        'FROM python\nWORKDIR /a\nCOPY a.py .\nLABEL capstan.start=1ms\nCMD ["python", "a.py"]'
    )
    Path("a.py").write_text("print('first')")
    capstan("image build -t shop:1 .")
    kubectl.check(until("logs early", "^first$"))
    Path("a.py").write_text("print('second'); exit(3)")
    capstan("image build -t shop:1 .")
    kubectl.check(row("run late --image=shop:1 --restart=Never"))
    kubectl.check(until("logs late", "^first$"))
    assert capstan("container run --rm shop:1", 3) == "second\n"


def test_dockers_words(capstan, server):
    Path("Dockerfile").write_text("FROM httpd\nCOPY Dockerfile /usr/local/apache2/htdocs/\nLABEL capstan.start=1ms")
    capstan("image build -t site .")
    ip = server("site", "-p 8080:80")
    assert re.fullmatch(r"80/tcp -> 127\.[\d.]+:8080\n", capstan("container port site"))
    assert capstan(f"container exec site curl -s {ip}:{local_port(80)}/Dockerfile").startswith("FROM httpd")
    shows("GET /Dockerfile", lambda: capstan("container logs site"))
    assert re.search(r"site +site +Up \d+s +worker-0", capstan("container ps"))
    assert "it is running" in capstan("container rm site", 1)
    assert "ErrImagePull" in capstan("container run --name site2 site:2", 125).replace(
        "ImagePullBackOff", "ErrImagePull"
    )
    capstan("container run --name site.3 -p 80 site", 1)  # no name for a Service
    capstan("container rm -f site")
    assert "site" not in capstan("container ps -a") + capstan("get services")


def test_redis_cli(capstan, server):
    ip = server("redis")
    assert capstan("container exec redis redis-cli incr visits") == "1\n"
    assert capstan(f"container run --rm redis redis-cli -h {ip} mget none visits") == "\n1\n"


def test_mysql(server):
    ip = server("mysql", "-e MYSQL_ROOT_PASSWORD=pw -e MYSQL_DATABASE=shop")
    with pytest.raises(pymysql.OperationalError, match="Access denied"):
        pymysql.connect(host=ip, user="root", password="other")
    text = "it's \\ grün" * 40
    with pymysql.connect(host=ip, user="root", password="pw", database="shop") as db, db.cursor() as cursor:
        cursor.execute("CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, a TEXT)")
        cursor.execute("INSERT INTO t (a) VALUES (%s), (NULL)", (text,))
        db.commit()
        assert cursor.execute("DELETE FROM t") == 2
        db.rollback()
        with pytest.raises(pymysql.ProgrammingError, match="attached"):
            cursor.execute("ATTACH 'other' AS other")
        cursor.execute("SELECT *, @@hostname FROM t")
        assert cursor.fetchall() == ((1, text, "mysql"), (2, None, "mysql"))


@pytest.mark.skipif(not shutil.which("psql"), reason="no psql (Debian: postgresql-client)")
def test_postgres(server):
    ip = server("postgres", "-e POSTGRES_PASSWORD=pw")

    def psql(password, sql):
        words = ["psql", f"postgresql://postgres:{password}@{ip}:5432?gssencmode=disable", "-XAtc", sql]
        return subprocess.run(words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    assert "password authentication failed" in psql("other", "SELECT 1")
    made = psql("pw", "CREATE TABLE t (id SERIAL PRIMARY KEY, a TEXT); INSERT INTO t (a) VALUES ('x;y'), (NULL);")
    assert made.endswith("INSERT 0 2\n")
    assert psql("pw", "SELECT * FROM t") == "1|x;y\n2|\n"
    assert "no such table: u" in psql("pw", "SELECT * FROM u")


@pytest.fixture
def lenient(tmp_path):
    """A cluster without --strict-images."""
    with cluster(tmp_path, "--subnet", OTHER_SUBNET) as one:
        yield one


def test_nothing_is_accepted_in_silence(lenient, monkeypatch):
    kubectl = lenient
    monkeypatch.chdir(kubectl.folder)
    two = '[{"name": "a", "image": "acme/shop"}, {"name": "b", "image": "acme/job", "command": ["sleep", "99"]}]'
    spec = f'{{"spec": {{"terminationGracePeriodSeconds": 0, "runtimeClassName": "gvisor", "containers": {two}}}}}'
    gvisor = "{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: gvisor}, handler: runsc}"
    kubectl.check(row("create -f -", stdin=f"---\n{gvisor}"))
    kubectl.check(row(f"run silent --image=acme/shop --overrides='{spec}'"))
    kubectl.check(until("get pod silent", "2/2 +Running +0"))
    assert "Running:Placeholder" in kubectl.shell.run("get", "pod", "silent")
    events = ("FieldsNotApplied.*spec.runtimeClassName", "PlaceholderImage.*acme/shop", "ImageAbsent.*acme/job")
    kubectl.check(until("get events --field-selector involvedObject.name=silent", *events))
    kubectl.check(row("run cache --image=redis:7"))
    kubectl.check(until("get events --field-selector involvedObject.name=cache", "Warning +Imitation", "NotPulled"))
    kubectl.shell.shows("Running:Imitation", "get", "pod", "cache")
    kubectl.check(row("get events --field-selector reason=Pulled", hides="pod/"))
    kubectl.check(row("run lost --image=acme/zoo --command -- start-zoo"))
    kubectl.check(until("describe pod lost", 'not found in .PATH: image "acme/zoo" is absent'))
    kubectl.check(row("delete pod silent lost cache --wait=false"))
