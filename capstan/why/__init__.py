"""Answers why something has happened, or has not, from the decisions that components have recorded.

evidence, loading, standing     what a run or a running cluster has recorded
explainer, subjects             take a question, and find the subject that it means
indexes                         built once: `change_index`, `decision_index`, `processes`, `ledger` and `obstacles`
ledger                          which loss or scaling has left room for a new pod
obstacles                       what has kept one host from hearing another
busy_machine                    whether the real machine's load explains a silence that nothing else does
objects, differences            the objects at a moment, and how each differs from what it wants, where answers begin
in_force                        the faults that touch an object without being a cause
*_states                        what holds for an object, a host or an operation, and what it waits for
lease_waits                     for how long a standby has to leave the Lease to its last holder
restores                        what a restore of the store has lost or brought back, and what caches miss after it
anomalies, service_requests     which reads were stale and which writes lost, and what fails a request to a Service
own_decisions                   what the user's own hosts have decided, by host and subject
own_messages, precedents        their messages, and what came before a step for which they have named no cause
causes                          follows a write or a decision one step back
chain, conclusion               collect these links into an `answer`, and find its roots
dropped_records                 keeps an answer from claiming more than a record with gaps can show
words, exhaustion               word its headline
shortages                       what a stress has ended, and what ran out before any fault
situation                       how a subject is, as values that a replay can be compared with
formats                         an answer as text, data or Mermaid
main_chain, suggestions         choose the questions that are worth asking
failed_conditions               chooses the answers that say why a condition does not hold
"""
