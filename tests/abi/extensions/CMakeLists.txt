# SPDX-License-Identifier: Apache-2.0
# One SDK-built source that uses the optional extensions, run in process, isolated and under --check-plugins.
sluice_add_connector(table_source)
sluice_test(abi_extensions LABELS abi DEPS sluice::runtime_contract sluice::runtime_isolation sluice::runtime_plugin)
add_dependencies(abi_extensions table_source frozen_1_1 sluice-plugin-host)
target_compile_definitions(abi_extensions PRIVATE SLUICE_TABLE_SOURCE="$<TARGET_FILE:table_source>"
  SLUICE_BROKEN_PLUGINS="$<TARGET_FILE_DIR:frozen_1_1>" SLUICE_PROBE_PROGRAM="$<TARGET_FILE:sluice-plugin-host>")
