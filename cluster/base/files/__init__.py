"""Files: durable writes, the folder `.capstan`, the versions of stored data, and what may be overwritten.

durable, trees               write files, and sync whole trees, so that they survive a loss of power
state_folder, state_search   make and guard `.capstan`; find a cluster and its images from a subfolder
formats                      checks the version of what is stored
overwriting                  has the rule for every place that a command writes to
inputs                       reads each file of a scenario once
listing                      lists folders without the files that macOS leaves in them
spool                        keeps sequences that are too long for memory
spreadsheet                  writes CSV in which no text is taken for a formula
"""
