# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(bus_frame_fuzz DEPS sluice::core_bus)
