# SPDX-License-Identifier: Apache-2.0
# From the root of the source tree:  docker build -f deploy/container/Dockerfile -t sluice .
# From a directory of .deb files:    docker build -f deploy/container/Dockerfile -t sluice --build-arg PACKAGES=prebuilt DIRECTORY
# Add --target sdk for the image that compiles C++ plugins.
ARG BASE=debian:12-slim
ARG PACKAGES

FROM ${BASE} AS build
WORKDIR /src
COPY . .
RUN scripts/setup.sh --build \
    && cmake --preset release \
    && cmake --build --preset release --target product \
    && env -C build/release cpack -G DEB \
    && scripts/build-parquet.sh --deb \
    && mkdir /packages \
    && mv build/release/packages/*.deb build/parquet/*.deb /packages \
    && rm -r build

FROM scratch AS compiled
COPY --from=build /packages/ /

FROM scratch AS prebuilt
COPY *.deb /

# The default is written here because buildah 1.28 ignores an ARG's default when it selects the stages to build.
FROM ${PACKAGES:-compiled} AS packages

FROM ${BASE} AS sdk
# Unpinned versions pick up Debian's security updates.
# hadolint ignore=DL3008
RUN --mount=type=bind,from=packages,target=/packages \
    apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates dpkg-dev file g++ make pkg-config /packages/sluice_*.deb /packages/sluice-sdk_*.deb \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /src

FROM ${BASE} AS runtime
# A fixed user id keeps volumes usable across images.
RUN groupadd --gid 10001 sluice \
    && useradd --uid 10001 --gid sluice --no-log-init --home-dir /var/lib/sluice --shell /usr/sbin/nologin sluice
# The Parquet package is named because it is built separately: without it, this step must fail.
# hadolint ignore=DL3008,SC2046
RUN --mount=type=bind,from=packages,target=/packages \
    apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates python3-venv \
        /packages/sluice-parquet_*.deb $(find /packages -name 'sluice*.deb' ! -name 'sluice-sdk_*' ! -name 'sluice-parquet_*') \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
# This interpreter runs the Python plugins and transforms that have no .venv of their own.
ENV PATH=/opt/sluice-python/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
RUN /usr/bin/python3 -m venv /opt/sluice-python \
    && pip install --no-cache-dir 'pyiceberg[pyarrow,pyiceberg-core]==0.12.*' 'boto3==1.*' 'httpx==0.28.*' \
    && XDG_CACHE_HOME=/tmp/cache sluice-librdkafka install \
    && rm -r /tmp/cache
ENV SLUICE__HTTP__METRICS_ADDRESS=0.0.0.0:9464
USER 10001:10001
# Commands look for sluice.toml in the working directory.
WORKDIR /etc/sluice
VOLUME /var/lib/sluice
# 8081, 8083 and 9092 serve clients once [registry_api], [connect_api] and [kafka_api] are configured; see deploy/compose.
EXPOSE 8081 8083 9092 9464
ENTRYPOINT ["sluice"]
CMD ["run"]
