"""What every other wing may use. Nothing here imports another wing.

errors, program                 the errors of the product, and the command lines that their remedies suggest
libraries                       what Capstan and its extras need, and the commands that install it
config                          what a cluster consists of
initial_logs                    reads the logs with which the store's members can begin
timers, timer_support           the timers that a user can set, and which components can follow them
addresses, address_plan         its addresses on loopback, and those of its pods on either pod network
cluster_names, name_ranges      the names of a federation's hosts, and ranges of names such as `worker-0..9`
units, quantiles, backoff       durations and sizes as people write them; percentiles; pauses between retries
prefixes                        the length of the beginning that sequences share
ticks                           lets the periodic work of several processes fall together
oom                             chooses the container that the kernel kills on a full node
documents                       reads and writes YAML and JSON, with the place of each value
printable, spreadsheet          keep users' text from acting on a terminal, and in a CSV file
wording                         puts numbers and lists into sentences, and rows into tables
secret_notes                    collects the secret values that a command learns, for its terminal
protobuf                        writes the wire format of Protocol Buffers
durable, trees                  write files, and sync whole trees, so that they survive a loss of power
overwriting                     the rule for every place that a command writes to
listing                         lists folders without the files that macOS leaves in them
expendable_thread, lifeline     a thread that can be left behind when it blocks; ends a worker with its command
user_sources                    remembers which versions of the user's files a process has run
user_modules, memory_folders    execute the user's files as modules; hold such files where none may be opened
forbidden_calls                 the calls that no seed repeats, for own hosts and for labs
framing, spool                  records with checksums; sequences too long for memory
state_folder, formats           makes and guards `.capstan`; checks the version of what is stored
state_search                    finds a cluster and its images from a subfolder
windows                         refuses native Windows at every import of the product
compiled                        builds and finds the compiled cores
"""
