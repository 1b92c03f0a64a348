# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(bus_handshake_fuzz DEPS sluice::core_bus)
