"""The page dates an election by the record in the leader's journal."""

from capstan.ui.connection import elected_at
from cluster.journal.records import frame
from cluster.proc.layout import Layout


def test_an_election_has_the_time_of_its_record(tmp_path):
    layout = Layout(tmp_path)
    assert elected_at(layout, "store-0", 3) is None
    layout.journal("store-0", 0).parent.mkdir(exist_ok=True)
    for member, boot, roles in (
        ("store-0", 0, [(10.0, "leader", 1)]),
        ("store-0", 1, [(20.0, "candidate", 3), (21.0, "leader", 3), (30.0, "follower", 4)]),
        ("store-1", 2, [(29.0, "leader", 4)]),
    ):
        records = [(time, 1, member, boot, "role", {"role": role, "term": term}) for time, role, term in roles]
        layout.journal(member, boot).write_bytes(b"".join(map(frame, records)))
    assert [elected_at(layout, "store-0", term) for term in (3, 4)] == [21.0, None]
    assert elected_at(layout, "store-1", 4) == 29.0
