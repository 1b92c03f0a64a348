# SPDX-License-Identifier: Apache-2.0
if(TARGET sluice_containers)
  sluice_fuzzer(xls_fuzz DEPS sluice_containers)
endif()
