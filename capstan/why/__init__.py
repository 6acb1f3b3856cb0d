"""Answers why something has happened, or has not, from the decisions that components have recorded.

gathering/                      collects the evidence from a cluster or a run, and asks the question
evidence, loading, standing     what a run or a running cluster has recorded
explainer, subjects             take a question, and find the subject that it means
indexes/                        the changes, decisions and processes of that record, indexed once
obstacles                       what has kept one host from hearing another
differences/                    how each object differs from what it wants, which is where answers begin
states/                         what holds for an object, a host or an operation, and what it waits for
anomalies                       which reads were stale and which writes lost
precedents                      what came before a step for which the user's own hosts have named no cause
causes                          follows a write or a decision one step back
unattended_ends                 why a container has ended, and stayed down, while its kubelet knew no pod
chain, conclusion               collect these links into an `answer`, and find its roots
dropped_records                 keeps an answer from claiming more than a record with gaps can show
words, formats                  word its headline; give it as text, data or Mermaid
replay/, situation              verify it by replays; how a subject is, as values that a replay can be compared with
main_chain, suggestions         choose the questions that are worth asking
change_times                    the times at which an answer may change
failed_conditions               chooses the answers that say why a condition does not hold
"""
