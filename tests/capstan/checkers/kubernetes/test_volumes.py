"""Which containers count as two writers. tests/zoo has the runs of whole clusters."""

import pytest

from tests.capstan.checkers.runs import note, obj, run, run_check, seen


def writing(time, kubelet, uid, **changed):
    mount = {"uid": uid, "pod": f"default/{uid}", "volume": "v", "disk": "d", "once": True, "writers": ["main"]}
    return [
        note(time, kubelet, "mounted", mount | changed),
        note(time, kubelet, "container", {"id": f"{uid}/main/0", "state": "running"}),
    ]


def bound(name, revision):
    claim = obj("PersistentVolumeClaim", name, revision, spec={"volumeName": "v"})
    claim["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
    return seen(revision, "ADDED", claim)


FIRST = writing(1, "kubelet-1", "a")
LEFT = obj("PersistentVolume", "v", 1, spec={"claimRef": {"uid": "gone"}}, status={"phase": "Bound"})
WRONG = {
    "one-writer-per-volume": (run(records=FIRST + writing(5, "kubelet-2", "b")), "volume v had two writers"),
    "claims-keep-volumes": (run(events=[bound("a", 1), bound("b", 2)]), "default/b was bound to v at 2.000 s"),
    "volumes-settle": (run(events=[seen(1, "ADDED", LEFT)]), "still there and Bound, though its claim is gone"),
}


@pytest.mark.parametrize(
    "second",
    [
        writing(5, "kubelet-1", "b"),
        writing(5, "kubelet-2", "b", writers=[]),
        writing(5, "kubelet-2", "b", once=False),
        [
            note(4, "kubelet-1", "container", {"id": "a/main/0", "state": "exited", "code": 0}),
            *writing(5, "kubelet-2", "b"),
        ],
    ],
    ids=["same node", "read only", "ReadWriteMany", "afterwards"],
)
def test_this_is_no_second_writer(second):
    assert run_check("one-writer-per-volume", run(records=FIRST + second)).outcome == "ok"
