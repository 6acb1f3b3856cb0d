# orjson has no wheel for the glibc of Debian 12 (bookworm).
FROM python:3.15-trixie
# `ui --static` and `make check` need Node.js.
COPY --from=node:26-trixie-slim /usr/local /usr/local
