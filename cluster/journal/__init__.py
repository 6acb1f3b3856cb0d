"""The journal: the records of messages, events, shown states and decisions that each host writes.

records, text               the format and the order of records, and their form as text
decisions/                  the form in which a component records why it has acted
reasons                     lists all events that explain something
raft_summary                what a journal keeps of Raft's messages
timer_notes                 notes the timers that the map draws
shown_states, state_words   the form in which hosts show their states, and those states in words
"""
