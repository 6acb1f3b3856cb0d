"""The checks of a federation as a whole. Each reads the hub's objects from `Run.events`, a member's from
`Run.members`, and the journal under the world's names."""
