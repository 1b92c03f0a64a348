# SPDX-License-Identifier: Apache-2.0
# From the root of the source tree: docker build -f deploy/container/Dockerfile -t sluice .
FROM debian:12 AS build
WORKDIR /src
COPY . .
RUN scripts/setup.sh --build \
    && cmake --preset release \
    && cmake --build --preset release --target product \
    && env -C build/release cpack -G DEB \
    && rm build/release/packages/sluice-sdk_*.deb

FROM debian:12-slim
# A fixed user id keeps volumes usable across images.
RUN groupadd --gid 10001 sluice \
    && useradd --uid 10001 --gid sluice --no-log-init --home-dir /var/lib/sluice --shell /usr/sbin/nologin sluice
# Unpinned versions pick up Debian's security updates.
# hadolint ignore=DL3008
RUN --mount=type=bind,from=build,source=/src/build/release/packages,target=/packages \
    apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates /packages/*.deb \
    && rm -rf /var/lib/apt/lists/*
ENV SLUICE__HTTP__METRICS_ADDRESS=0.0.0.0:9464
USER 10001:10001
# Commands look for sluice.toml in the working directory.
WORKDIR /etc/sluice
VOLUME /var/lib/sluice
EXPOSE 9464
ENTRYPOINT ["sluice"]
CMD ["run"]
