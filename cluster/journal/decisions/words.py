"""A decision as a sentence whose grammatical subject is the host, as in "evicted web-0, which tolerates no taint"."""

from cluster.journal.decisions import conflicts, controller_words, leader_words, overload, own_words, pod_words
from cluster.journal.decisions.values import Decision

SENTENCES = {
    **conflicts.SENTENCES,
    **controller_words.SENTENCES,
    **leader_words.SENTENCES,
    **overload.SENTENCES,
    **pod_words.SENTENCES,
}
"""A format or a function for each rule. It gets the facts, and the subject's last part as `name`."""


def sentence(decision: Decision) -> str:
    if own_words.is_own(decision):
        return own_words.sentence(decision)
    words = SENTENCES[decision.rule]
    facts = {"name": decision.subject.rpartition("/")[2], **decision.facts}
    return words.format_map(facts) if isinstance(words, str) else words(facts)
