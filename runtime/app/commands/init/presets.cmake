# SPDX-License-Identifier: Apache-2.0
# Embeds the starting values of `sluice init`: presets.toml and each bundled connector's config.example.toml.
include(${CMAKE_SOURCE_DIR}/cmake/embed_files.cmake)
file(GLOB examples CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/connectors/*/*/config.example.toml)
list(TRANSFORM examples REPLACE "^.*/([^/]+)/config.example.toml$" "\\1=\\0")
sluice_embed_files(sluice_runtime_app init_presets presets.toml=${CMAKE_CURRENT_LIST_DIR}/presets.toml ${examples})
