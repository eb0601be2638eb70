# The image of docs/start/container.md. It takes the programs that make package has left in dist/:
#   docker build -f internal/packaging/Dockerfile -t requeen .
ARG BASE=debian:trixie-slim

FROM $BASE AS archive
ARG TARGETARCH
ADD dist/requeen_*_linux_$TARGETARCH.tar.gz /archive/

FROM $BASE
ARG PACKAGES="ca-certificates libnss-wrapper openssh-client restic tini tzdata"
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $PACKAGES && \
    rm -rf /var/lib/apt/lists/*
# requeen, and beside it the programs for hosts.
COPY --from=archive /archive/*/requeen* /usr/local/bin/
COPY --from=archive /archive/*/LICENSE /usr/share/doc/requeen/
COPY internal/packaging/entrypoint.sh /usr/local/bin/requeen-entrypoint
ENV RQ_CONTAINER=1 SSH_AUTH_SOCK=/agent
WORKDIR /work
# tini passes signals on and reaps orphans, also below the init of docker run --init (-s).
ENTRYPOINT ["tini", "-s", "--", "requeen-entrypoint"]
