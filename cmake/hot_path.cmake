# SPDX-License-Identifier: Apache-2.0
# Optimises the few files that touch every byte of a log file, in a build that is otherwise unoptimised. See docs/adr/0054-build-time.md.
# The daemon has none: lines pass through it in row blocks, which libraries compress and checksum.

# A precompiled header that was made without optimisation is invalid with it.
set_source_files_properties(sdk/src/blocks/block.cpp sdk/src/blocks/builder.cpp sdk/src/pure/line_decoder.cpp sdk/src/pure/utf8.cpp
  TARGET_DIRECTORY sluice_sdk_pure PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
