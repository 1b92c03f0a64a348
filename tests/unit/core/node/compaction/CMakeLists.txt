# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(core/node/compaction sluice::core_node)
