"""Helpers that every other folder may use. They know nothing of a cluster's components.

documents/                      reads and writes YAML and JSON, with the place of each value
files/                          durable writes, the folder `.capstan`, and the versions of stored data
compiled/                       builds and finds the compiled cores
errors, program                 the errors of the product, and the command lines that their remedies suggest
installation, libraries         where Capstan is installed; what it and its extras need, and how to install that
units, quantiles, backoff       durations and sizes as people write them; percentiles; pauses between retries
chance, distributions           the random choices of a command or a click; draws of times such as latencies
prefixes                        the length of the beginning that sequences share
ticks                           lets the periodic work of several processes fall together
oom                             chooses the container that the kernel kills on a full node
printable                       keeps users' text from acting on a terminal
wording                         puts numbers and lists into sentences, and rows into tables
secret_notes                    collects the secret values that a command learns, for its terminal
protobuf, http1, http2          the wire formats of Protocol Buffers and HTTP
framing                         records with checksums
expendable_thread, lifeline     a thread that can be left behind when it blocks; ends a worker with its command
user_sources                    remembers which versions of the user's files a process has run
user_modules, memory_folders    execute the user's files as modules; hold such files where none may be opened
forbidden_calls                 the calls that no seed repeats, for own hosts and for labs
windows                         refuses native Windows at every import of the product
"""
