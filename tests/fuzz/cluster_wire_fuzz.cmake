# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(cluster_wire_fuzz DEPS sluice::core_node)
