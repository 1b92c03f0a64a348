# SPDX-License-Identifier: Apache-2.0
# Adds mirror_template to Sluice's image. Both images must come from the same version of Sluice.
ARG SLUICE_IMAGE=sluice
ARG SLUICE_SDK_IMAGE=sluice-sdk

FROM ${SLUICE_SDK_IMAGE} AS build
# Install your back end's libraries here: RUN apt-get update && apt-get install -y libhiredis-dev
COPY . .
RUN cmake -S . -B build -DCMAKE_BUILD_TYPE=Release -DBUILD_TESTING=OFF \
    && cmake --build build --parallel "$(nproc)" \
    && cpack --config build/CPackConfig.cmake -B /packages

FROM ${SLUICE_IMAGE}
USER root
# The package depends on the shared libraries that the plugin links, so apt installs them too.
RUN --mount=type=bind,from=build,source=/packages,target=/packages \
    apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /packages/*.deb \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
USER 10001:10001
# A plugin that does not load fails the build.
RUN sluice plugin inspect mirror_template
