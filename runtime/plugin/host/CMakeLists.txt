# SPDX-License-Identifier: Apache-2.0
add_executable(sluice-plugin-host main.cpp)
target_link_libraries(sluice-plugin-host PRIVATE sluice::runtime_plugin sluice::runtime_isolation)
sluice_use_pch(sluice-plugin-host sluice_pch)
